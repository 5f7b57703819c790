"""Complete and check the configuration of a search."""

from __future__ import annotations

import itertools
import math
from typing import Any

from quorumlab.flows.config.derived_values import needed_interpolations, with_needed_interpolations
from quorumlab.flows.config.design_points import checked_maker, is_group
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.factors import Range
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.search.points import PLACE
from quorumlab.sim_core.runs.point_maker import Compose

MAX_COMBINATIONS = 200
"""Maximum number of combinations of config group options. Each combination is validated."""


def with_choices(config: ExperimentConfig, compose: Compose) -> ExperimentConfig:
    """Return a configuration with the validated settings of each searched config group option.

    Raises:
        ConfigurationError: a factor or a key is invalid. The message names it and the problem.
    """
    factors = config.optimise.factors
    if not factors:
        raise ConfigurationError(
            "name the settings to vary, for example "
            "'optimise.factors={adversary.share: {low: 0, high: 0.5}}'",
            key="optimise.factors",
        )
    if config.experiment.until is not None:
        raise ConfigurationError(
            "all points of an optimisation have the same number of replicates: "
            "set experiment.replicates",
            key="experiment.until",
        )
    rows = _combinations(factors)
    maker = checked_maker(config, factors, rows, compose, PLACE)
    config, _ = with_needed_interpolations(config, [])
    for row in rows:
        needed = needed_interpolations(maker.composed(row), [*factors, *config.drawn_keys])
        if needed.get("texts") != config.interpolations.get("texts"):
            raise ConfigurationError(
                "the options of a config group differ in their interpolations of searched or "
                "drawn keys. Move those interpolations into the study, or run one search for each "
                "option",
                key=PLACE,
            )
    choices = {
        group: {row[index]: maker.composed(row)[group] for row in rows}
        for index, group in enumerate(factors)
        if is_group(group)
    }
    optimise = config.optimise.model_copy(update={"choices": choices})
    return config.with_settings({"optimise": optimise.model_dump(mode="json")})


def _combinations(factors: dict[str, Any]) -> list[tuple[Any, ...]]:
    """Return a row for each combination of config group options.

    Factors that are not config groups get their first value.
    """
    parts = [
        names if is_group(key) else [names.low if isinstance(names, Range) else names[0]]
        for key, names in factors.items()
    ]
    n = math.prod(map(len, parts))
    if n > MAX_COMBINATIONS:
        raise ConfigurationError(
            f"{n:,} combinations of group choices exceed the limit of "
            f"{MAX_COMBINATIONS}. Use fewer choices",
            key="optimise.factors",
        )
    return list(itertools.product(*parts))
