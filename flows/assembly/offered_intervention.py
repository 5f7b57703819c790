"""Remove an intervention that is declared in a model's file but not requested by the user.

A form can set only the names that the model's file in `conf/model` declares, so that file has lines
such as

    intervention: {step: 5, tax: 0}

If these lines applied automatically, every run would set the tax to 0 at step 5, even in a sweep of
`parameters.tax`. They are therefore only defaults: the file *offers* the intervention. The defaults
take effect when something else sets a key of the section `intervention`. That can be an override
(from the command, a study's point, a form or Python), another file, a factor, or a column of a
table. A key also counts as set if its interpolation depends on a key that is set.

    model=market parameters.tax=0.1,0.2     no intervention, and the run keys of the plain model
    model=market intervention.tax=0,0.1     tax is set at step 5
    model=market intervention.step=10       tax is set to 0 at step 10

Once any key of the section is set, all its defaults apply. This is because the values may together
describe one policy, and a form shows all of them. `load_values` (`values.py`) decides separately
for each point whether the intervention applies, so a study's baseline can stay without one. Stored
settings contain only interventions that apply, so the decision is never repeated for stored
settings.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from quorumlab.flows.config.compose.derived_values import texts_in
from quorumlab.flows.config.compose.merge import unresolved
from quorumlab.flows.config.parse.sweeps import key_of
from quorumlab.sim_core.model_interface.planning_cache import current_planning_cache
from quorumlab.sim_core.model_interface.registry import experiment_config
from quorumlab.sim_core.model_process.protocol import APPLY
from quorumlab.sim_core.runs.planning.plan import Point
from quorumlab.sim_core.runs.points.derived import following, overlap
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.early_warnings import note_early
from quorumlab.sim_core.user_models.settings.intervention import (
    SECTION,
    STEP,
    factors_in,
    note_functions,
)

Values = dict[str, Any]


def without_offer(
    values: Values, config_name: str, overrides: Sequence[str], complete: Callable[[Values], Values]
) -> Values:
    """Return the composed values, without the intervention if only the model's file sets it.

    Args:
        values: The composed values.
        config_name: The name of the primary file in `conf/`.
        overrides: The overrides from which the values were composed.
        complete: Adds the model's parameters to the values. The parameters are needed to find the
            keys that the columns of a table set.
    """
    section = values.get(SECTION)
    if values["model"] != "external" or not isinstance(section, dict):
        return values
    if section.get(STEP) is None:  # no intervention, or a mistake that the schema reports
        return values
    composition = unresolved(config_name, overrides)
    keys = {key_of(word).lstrip("~") for word in overrides}
    keys.update(key for _, key, _ in factors_in(values))
    for file in composition.files:
        if not file.config_name.startswith("model/"):
            keys.update(file.values)
    if _has_table(values):
        tables = repr([values["program"], values["design"], values["uncertainty"]])
        find = partial(_keys_of_tables, values, complete)
        keys.update(current_planning_cache().once(f"keys of {tables}", find))
    keys.discard("")  # the key of an empty file
    if overlap([*keys, *following(texts_in(composition.values), keys)], [SECTION]):
        return values
    # Points with and without the intervention's function must share one project version.
    note_functions([section.get(APPLY)])
    _offered_steps().append(section[STEP])
    return {key: value for key, value in values.items() if key != SECTION}


def say_if_only_offered(config: ExperimentConfig, points: Sequence[Point] = ()) -> None:
    """Print a note if the model's file declares an intervention that no point uses.

    The user may have expected the intervention in the model's file to apply automatically.
    """
    steps = _offered_steps()
    is_used = getattr(config, SECTION, None) or any(point.settings.get(SECTION) for point in points)
    if steps and not is_used:
        text = f"the intervention in the model's file is not applied. To apply it, set {SECTION}.{STEP}={steps[0]}"
        note_early(text)


def _offered_steps() -> list[object]:
    """Return the steps of the interventions that were removed while composing this experiment."""
    return current_planning_cache().once("steps of offered interventions", list)


def _has_table(values: Values) -> bool:
    design = values.get("design") or {}
    uncertainty = values.get("uncertainty") or {}
    return design.get("kind") == "table" or uncertainty.get("table") is not None


def _keys_of_tables(values: Values, complete: Callable[[Values], Values]) -> list[str]:
    config = experiment_config(complete(values))
    from quorumlab.flows.assembly.tables.scenarios import keys_set_by_tables

    return keys_set_by_tables(config, current_planning_cache().workspace or config.workspace)
