"""The points of a design."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from quorumlab.flows.config.derived_values import why_composed
from quorumlab.flows.config.overrides import choices_of, override_value
from quorumlab.flows.config.search_path import groups
from quorumlab.flows.config.tables import scenarios_of
from quorumlab.flows.config.variables import decides_the_process
from quorumlab.sim_core.analysis.designs import ends_of, listed_rows, make_design
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import NoDesign, OneAtATimeDesign, SampledDesign, TableDesign
from quorumlab.sim_core.config.factors import Factor
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.choice import planner_of
from quorumlab.sim_core.runs.plan import STEPS_ARE_NO_FACTOR, Point
from quorumlab.sim_core.runs.point_maker import KEEP, Compose, PointMaker, value_at
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.text.messages import shown

MAX_LABEL = 40


def design_points(
    config: ExperimentConfig,
    compose: Compose,
    base: ExperimentConfig | None = None,
    unresolved: Mapping[str, Any] | None = None,
) -> list[Point]:
    """Return the points of a configuration's design, each validated like any other point.

    Args:
        config: The configuration that defines the design.
        compose: Composes the configuration with additional overrides.
        base: Each point stores the settings that differ from this configuration. By default,
            `config`.
        unresolved: The composed values with unresolved interpolations. They show whether
            environment variables or resources depend on a factor.

    Raises:
        ConfigurationError: a factor or one of its values is invalid. The message names the factor
            and the problem.
    """
    design = config.design
    place = "design.factors"
    labels = list[str]()
    assert not isinstance(design, NoDesign)
    factors: Mapping[str, Factor]
    if isinstance(design, TableDesign):
        keys, rows, labels, _ = scenarios_of(design, config)
        columns = zip(keys, zip(*rows, strict=True), strict=True)
        factors = {key: [v for v in column if v is not KEEP] for key, column in columns}
        place = f"design.path={design.path}"
    elif isinstance(design, SampledDesign):
        factors = design.factors
        rows = list(make_design(design, config.experiment.seed).rows)
        labels = [f"p{number}" for number in range(1, len(rows) + 1)]
    elif isinstance(design, OneAtATimeDesign):
        factors = design.factors
        rows = _one_at_a_time(design, config.model_dump(mode="json"))
    else:
        factors = design.factors
        rows = listed_rows(design)
    labels = labels or _labels(list(factors), rows)
    planner_of(config).check_run_limit(len(rows))
    settings = config.model_dump(mode="json")
    composed = [
        key
        for key in factors
        if decides_the_process(key, unresolved or {})
        or (not is_group(key) and why_composed(settings, key))
    ]
    maker = checked_maker(base or config, factors, rows, compose, place, composed)
    return list(map(maker.point, labels, rows))


def _one_at_a_time(design: OneAtATimeDesign, base: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    """Return a row for the base configuration, then rows that each change a single factor."""
    rows = [(KEEP,) * len(design.factors)]
    for key, factor in design.factors.items():
        base_value = value_at(base, f"{key}.kind" if is_group(key) else key)
        other_values = (value for value in ends_of(factor) if value != base_value)
        rows += [tuple(v if k == key else KEEP for k in design.factors) for v in other_values]
    return rows


def _labels(keys: Sequence[str], rows: Sequence[Sequence[Any]]) -> list[str]:
    """Return a label for each row, made from the row's values.

    If any label is too long or not unique, the rows are numbered instead: `p1`, `p2` and so on.
    """
    labels = [
        "_".join(_label(k, v) for k, v in zip(keys, row, strict=True) if v is not KEEP) or "base"
        for row in rows
    ]
    if len(set(labels)) < len(rows) or max(map(len, labels)) > MAX_LABEL:
        return [f"p{number}" for number in range(1, len(rows) + 1)]
    return labels


def _label(key: str, value: Any) -> str:
    clean = re.sub(r"[^A-Za-z0-9_.-]+", "-", str(value)).rstrip("-")
    return clean if is_group(key) else f"{key.rpartition('.')[2].lstrip('_')}-{clean}"


def checked_maker(
    config: ExperimentConfig,
    factors: Mapping[str, Factor],
    rows: Sequence[Sequence[Any]],
    compose: Compose,
    place: str,
    composed: Sequence[str] = (),
) -> PointMaker:
    """Return a `PointMaker` for the factors, after checking the factors on the given rows.

    Args:
        config: The configuration that the points modify.
        factors: The factors, by dotted key.
        rows: The rows to check, each with one value per factor.
        compose: Composes the configuration with additional overrides.
        place: The setting that defines the factors, for error messages.
        composed: The factors whose values Hydra must compose, as it does for the options of a
            config group.

    Raises:
        ConfigurationError: a factor or one of its values is invalid. The message names the factor
            and the problem.
    """
    refuse_unfit(factors, place)

    def override(key: str, value: Any) -> str:
        return f"{key}={override_value(value) if key in composed else value}"

    through_hydra = {*filter(is_group, factors), *composed}
    maker = PointMaker(config, factors, through_hydra, compose, place, override)
    maker.check(rows)
    return maker


def is_group(key: str) -> bool:
    """Return whether a key names a Hydra config group, such as `executor`."""
    return key.isidentifier() and key in groups()


def refuse_unfit(factors: Mapping[str, Factor], place: str) -> None:
    """Check the factors, as far as that is possible without a configuration.

    Raises:
        ConfigurationError: a factor cannot affect results, or a factor is a config group and one of
            its values is not an option of that group.
    """
    for key, factor in factors.items():
        if key == "simulation.steps":
            raise ConfigurationError(STEPS_ARE_NO_FACTOR, key=place)
        top = key.split(".")[0]
        if top in ExperimentConfig.model_fields and top not in ModelSettings.model_fields:
            raise ConfigurationError(
                f"{key} never changes a result, or is the same for the whole experiment", key=place
            )
        names = choices_of(key) if is_group(key) else []
        invalid = [f for f in factor if f not in names] if isinstance(factor, list) else [factor]
        if names and invalid:
            raise ConfigurationError(
                f"{key} is a group and takes a list of its choices, not {shown(invalid[0])}. "
                f"Choose from {', '.join(names)}",
                key=place,
            )
