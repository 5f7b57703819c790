"""Decide whether an experiment that an earlier release has stored goes on, or starts over.

`resume` reads an experiment's settings from the ledger. For a user's model, they may have an earlier
stamp (`sim_core/user_models/settings/stamp.py`). Today's runs may then differ from the stored ones, and one answer
must not mix the two. But to start over can cost days, and most models are unaffected by an upgrade. So:

| The stored experiment | What happens |
|---|---|
| is from a release before 0.8.0, or has no steps yet | It starts over. |
| has results | Its oldest run is repeated. It goes on if that is identical, and otherwise starts over. |
| has only checkpoints | It goes on. Each checkpoint checks itself, and its run starts over if that fails. |

The repeated run also decides on another version of Python, and on the libraries that the model has from
quorumlab's own environment. Their change may affect only some points, so a sample of the other points is
then repeated too. Other libraries in the model's own environment are refused.

An experiment that goes on keeps its settings and its keys, so no new experiment reuses its runs. One that
starts over gets today's binding, libraries and stamp, and `tasks/history/growth.py` then keeps the old one
under a dated name.
"""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.flows.slurm.job_choice import is_for_slurm
from quorumlab.flows.stored.lost_tables import runs_with_lost_tables
from quorumlab.flows.stored.plan import stored_plan
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.earlier.releases import is_before_0_8
from quorumlab.sim_core.ledger.run_queries import HAS_RESULT, each_run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_interface.binder import binder_of
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.model_interface.registry import load_model
from quorumlab.sim_core.runs.planning.plan import Point
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.text.early_warnings import note_early
from quorumlab.sim_core.text.escaping import for_terminal
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.stages.plan import renewed


def for_this_release(
    config: ExperimentConfig, points: Sequence[Point]
) -> tuple[ExperimentConfig, Sequence[Point]]:
    """Return the settings as they are, or renewed if their experiment must start over.

    Raises:
        UserError: the stored version of the model cannot be run any more.
    """
    if Project.of(load_model(config.model)).is_current(vars(config)) or _may_go_on(config):
        return config, points
    return renewed(config, points)


def _may_go_on(config: ExperimentConfig) -> bool:
    name = config.experiment.name
    if name is None or not Workspace(config.workspace.expanduser().absolute()).has_ledger:
        return False
    with opened(config.workspace) as (_, ledger):
        stored = ledger.experiment(name)
        if stored is None or is_before_0_8(stored.environment) or not ledger.has_steps(name):
            return False
        if Project.of(load_model(config.model)).is_current(stored.config):
            return False  # it has started over since these settings were read
        # A login node is no place for a run. The job comes here again.
        return is_for_slurm(config) or _repeats_its_oldest_run(ledger, stored)


def _repeats_its_oldest_run(ledger: Ledger, stored: Experiment) -> bool:
    """Return whether the oldest result is the same today, or True if there is no result."""
    from quorumlab.flows.archive.repeating import repeat, sample_of
    from quorumlab.sim_core.runs.same_run import Agreement

    damaged = {row.id for row in runs_with_lost_tables(ledger, stored.name)}
    rows = each_run(ledger, stored.name, HAS_RESULT)
    oldest = min(rows, key=lambda row: (row.id in damaged, row.id), default=None)
    if oldest is None:
        return True
    # A changed input would stop the experiment in any case, so no run is spent to learn that.
    spec = stored_plan(ledger, stored, [oldest]).runs[-1].spec
    binder_of(spec.model, experiment=stored.name).check(spec.resolved().config)
    note_early(f"{stored.name} is from an earlier release, so one of its runs is repeated first")
    first = repeat(ledger, stored, [oldest], lambda _: None)
    runs = first.runs
    if first.libraries and runs[0][0] == Agreement.IDENTICAL:
        others = {row.point: row for row in each_run(ledger, stored.name, HAS_RESULT)}
        if sample := sample_of([others[point] for point in sorted(others.keys() - {oldest.point})]):
            note_early(f"{listed(first.libraries)}, so runs of other points are repeated too")
            runs = repeat(ledger, stored, sample, lambda _: None).runs
    agreement, row, explanation = max(runs, key=lambda run: run[0])
    if agreement != Agreement.IDENTICAL:
        note_early(for_terminal(f"run {row.run_key[:12]} is not confirmed: {explanation}").plain)
    return agreement == Agreement.IDENTICAL
