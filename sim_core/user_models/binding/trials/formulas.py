"""Refuse, before the runs, a formula in which a name could be a parameter or something else.

In `tax * income` with `intervention.tax=0.3`, the name `tax` is ambiguous (`results/outcomes/named.py`),
unless the model reports a metric `tax`, which comes first. The same goes for a parameter `length` of a model
with steps. Only a run shows the metrics, so a formula with such a name costs a trial of a few steps. If the trial fails, the check of the first runs refuses the formula.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.runs.points.namesakes import (
    ambiguous_length,
    ambiguous_name,
    overwritten_by,
)
from quorumlab.sim_core.settings import figures, outcomes, thresholds
from quorumlab.sim_core.settings.metrics.arithmetic import FormulaError, parse_formula
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.settings.metrics.meanings import Definition
from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.sim_core.user_models.binding.trials.first_steps import with_factors
from quorumlab.sim_core.user_models.binding.trials.memory import Trials
from quorumlab.sim_core.user_models.binding.trials.reporters import short_run
from quorumlab.sim_core.user_models.process.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.process.request import binding_of
from quorumlab.sim_core.user_models.settings.external import ExternalSettings
from quorumlab.sim_core.user_models.settings.intervention import SECTION, STEP, factors_in

LOG = BothLoggers("quorumlab.experiment")


def expect_unambiguous(
    settings: ExternalSettings, loaded: LoadedModel, values: Mapping[str, Any], trials: Trials
) -> None:
    """Check the formulas of the outcomes, figures and thresholds among composed values.

    Raises:
        ConfigurationError: a name is no metric, but a parameter and also a value of the intervention
            or the number of steps.
    """
    for key, name in _operands(values):
        error = _second_meaning(settings, values, name, key)
        if error is None:
            continue
        trial = partial(_metrics, settings, loaded, values)
        metrics = trials.once(f"metrics {settings.frozen} {settings.program}", trial)
        if metrics is not None and name not in metrics:
            raise error


def _second_meaning(
    settings: ExternalSettings, values: Mapping[str, Any], name: str, key: str
) -> ConfigurationError | None:
    """Return the error for a name that means a parameter and something else, unless it is a metric."""
    if name == LENGTH and _has_two_lengths(settings, values):
        return ambiguous_length(key)
    if not settings.intervention:
        return None
    is_step_open = any(factor == f"{SECTION}.{STEP}" for _, factor, _ in factors_in(values))
    if settings.intervention[STEP] is None and not is_step_open:
        return None
    stored = {"parameters": settings.parameters, SECTION: settings.intervention}
    attribute = overwritten_by(stored, name)
    return None if attribute is None else ambiguous_name(name, attribute, key)


def _has_two_lengths(settings: ExternalSettings, values: Mapping[str, Any]) -> bool:
    parameter = with_factors(settings.parameters, values).get(LENGTH)
    return binding_of(settings).is_stepwise and isinstance(parameter, int | float)


def _operands(values: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the key of each formula with each operand that is no outcome. The values are not validated yet."""
    named = _section(values, outcomes.SECTION)
    texts = [(f"{outcomes.SECTION}.{name}", text) for name, text in named.items()]
    for section in (figures.SECTION, thresholds.SECTION):
        for name, described in _section(values, section).items():
            y = described.get("y") if isinstance(described, dict) else None
            texts += [(f"{section}.{name}", each) for each in (y if isinstance(y, list) else [y])]
    for key, text in texts:
        with suppress(FormulaError):  # the validation names it
            formula = parse_formula(Definition.of(text).formula) if isinstance(text, str) else None
            for operand in formula.operands if formula else ():
                if operand not in named or key == f"{outcomes.SECTION}.{operand}":
                    yield key, operand


def _section(values: Mapping[str, Any], name: str) -> dict[str, Any]:
    section = values.get(name)
    return section if isinstance(section, dict) else {}


def _metrics(
    settings: ExternalSettings, loaded: LoadedModel, values: Mapping[str, Any]
) -> list[str] | None:
    """Return the metrics after the first steps without the intervention, or None if they fail."""
    update = {"parameters": with_factors(settings.parameters, values), SECTION: {}}
    try:
        return short_run(settings.model_copy(update=update), loaded, "the formulas")
    except ModelFailed as error:
        LOG.info("the formulas are not checked ahead: %s", error)  # the runs say why they fail
        return None
