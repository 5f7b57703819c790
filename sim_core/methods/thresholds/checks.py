"""Check a study's thresholds before the runs."""

from __future__ import annotations

from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.inference.factors import PointResult, points_from
from quorumlab.sim_core.methods.thresholds.lines import Lines, about, key_of, lines_of
from quorumlab.sim_core.methods.thresholds.points import added_point
from quorumlab.sim_core.methods.thresholds.reading import is_whole
from quorumlab.sim_core.model_interface.registry import expect_metrics
from quorumlab.sim_core.results.records.record import PointOrigin
from quorumlab.sim_core.runs.planning.plan import Plan, result_relevant
from quorumlab.sim_core.runs.points.slices import settings_of_point
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.settings.design import SampledDesign
from quorumlab.sim_core.settings.metric_settings import named_metrics
from quorumlab.sim_core.settings.thresholds import SECTION


def check_thresholds(config: ExperimentConfig, plan: Plan) -> None:
    """Check all that the points can show. Only runs show the results of a user's model.

    Raises:
        ConfigurationError: a threshold cannot be found in this study.
    """
    if not config.can_be_sliced:
        raise ConfigurationError(
            "thresholds need a sweep, and not a search, a calibration, a selection of the best "
            "point or a design for sensitivity. Remove this setting",
            key=SECTION,
        )
    for key, names in named_metrics(config.model_dump(mode="json")).items():
        if key.startswith(SECTION):
            expect_metrics(config, key, names)
    if config.searched_thresholds:
        with about(next(iter(config.searched_thresholds))):
            _check_replicates(config)
    if config.row_columns:  # only the runs show the values of those factors
        return
    origins = [PointOrigin(point.parts, point.derived, point.coordinates) for point in plan.points]
    points = points_from(plan.labels, plan.values, origins, [{}] * len(origins))
    settings = {
        point.label: settings_of_point(each.model_dump(mode="json"), point.parts, values)
        for point, each, values in zip(plan.points, plan.configs, plan.values, strict=True)
    }
    for name, asked in config.named_thresholds.items():
        with about(name):
            lines = lines_of(asked, config.comparison.where, points, settings)
            if asked.half_width is not None:
                _check_values(config, plan, points, lines, asked.half_width)


def _check_replicates(config: ExperimentConfig) -> None:
    obstacles = {
        "experiment.until": config.experiment.until is not None,
        "experiment.seeds": bool(config.experiment.seeds),
        "uncertainty.seeds above 1": config.uncertainty.seeds > 1,
        "within": bool(config.row_columns),
        "a sampled design": isinstance(config.design, SampledDesign),
    }
    for obstacle, applies in obstacles.items():
        if applies:
            raise UserError(
                f"half_width adds points and replicates, which is not possible with {obstacle}. "
                "Leave out one of them"
            )


def _check_values(
    config: ExperimentConfig, plan: Plan, points: list[PointResult], lines: Lines, half_width: float
) -> None:
    """Check that setting `x` alone moves a point along its curve, also between the user's values."""
    x = lines.x
    if x is None:
        return
    places = {label: place for place, label in enumerate(plan.labels)}
    for curve in (curve for line in lines.lines for curve in line.curves):
        (low, first), (high, second), *_ = curve.items()
        beside = plan.points[places[first]]
        key = key_of(x, points[places[first]])
        moved = config.with_settings(added_point(config, beside, key, high).settings).model_part()
        if result_relevant(moved) != result_relevant(plan.configs[places[second]]):
            raise UserError(
                f"the points {first} and {second} differ in more than {x.name}, so half_width cannot "
                f"add points between them. Derive the other settings from {key}, or leave out half_width"
            )
        if not is_whole(x, half_width):
            try:
                added_point(config, beside, key, low + (high - low) / 7.3)
            except ConfigurationError as error:
                advice = "For whole numbers, sweep integers, and set half_width to 0.5 or more"
                raise UserError(error, advice=advice) from error
