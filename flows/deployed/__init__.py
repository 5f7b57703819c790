"""The flows that a form or a schedule starts in Prefect.

A *deployment* is a flow that is registered with Prefect's server (see
`flows/services/register.py`). Prefect makes a *form* from the flow's signature and docstring, and
may start the flow on a *schedule*. Prefect's worker then runs the flow, in the project's folder. A
user who may submit a form is not necessarily trusted with shell access, so form values are treated
as data: they cannot choose a program, and can choose only files that the project declares.
`flows/config/registered.py` enforces these rules.

    sweep.py          the forms `quickstart`, `sweep` and `compare`
    model_form.py     a form for each model in `conf/model`, with the model's parameters
    study_form.py     a form for each study in `conf/study`, with the values that it sweeps
    form_fields.py    what those two share; `forms.py` and `study_forms.py` are their entry points
    prefect_flow.py   the form `experiment`, which takes a whole configuration
    study.py          a scheduled study, whose experiments are compared with earlier ones
    maintenance.py    the flows `benchmark`, `canary`, `reconcile` and `clean`

For example, a user enters `[1, 2]` for `tills` in the form of `conf/model/shop.yaml`.
`model_form.py` builds the overrides `model=shop parameters.tills=1,2`. `experiment_steps.py`
composes the configuration from them, and `run_names.py` names the experiment. The experiment's
stages then run as tasks of the flow run that the form started.

The entry points are public, and their names omit this package: `quorumlab.flows.sweep.sweep` is the
flow `sweep` of `sweep.py` here. `MOVED_WHOLE` in `sim_core/compat/modules.py` maps the public
module names to the modules of this package.
"""

from typing import TYPE_CHECKING

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        """Look up a name in the module that had this import path in an earlier release."""
        from quorumlab.sim_core.compat.modules import moved_member

        return moved_member(__name__, name)
