"""Arrange a figure from the points alone, so that figures can be checked before any run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.figures.tables.arrangement import Arrangement
from quorumlab.sim_core.figures.tables.controls import Controls, controls_of
from quorumlab.sim_core.figures.tables.roles import (
    Settings,
    arrangement_of,
    is_factor,
    panels_of,
    with_full_names,
)
from quorumlab.sim_core.inference.factors import PointResult
from quorumlab.sim_core.runs.points.slices import factor_names
from quorumlab.sim_core.settings.figures import STEP, Figure
from quorumlab.sim_core.text.messages import similar_names


def placed(
    figure: Figure, points: Sequence[PointResult], settings: Settings, *, x_is_factor: bool
) -> tuple[Arrangement, Controls | None]:
    """Return the cells of a figure with their roles, and their controls if it has any.

    Args:
        figure: The description of the figure.
        points: All points of the study.
        settings: The settings of each point, by label.
        x_is_factor: Whether `x` is a factor, rather than the step or a result.

    Raises:
        UserError: A factor or a value is unknown, a factor cannot have its role, or a control is missing.
    """
    layout, arrangement = arrangement_of(figure, points, settings, x_is_factor=x_is_factor)
    if not figure.relative_to:
        return arrangement, None
    return arrangement, controls_of(figure, layout, arrangement.cells.tolist(), points, settings)


def expect_drawable(
    figures: Mapping[str, Figure], points: Sequence[PointResult], settings: Settings
) -> None:
    """Check the factors of a study's figures. Only runs can show whether its results exist.

    Raises:
        ConfigurationError: A figure cannot be drawn from these points.
    """
    for name, declared in figures.items():
        figure = panels_of(with_full_names(declared, settings), settings)[0]
        x = STEP if figure.x is None or figure.is_over_steps else figure.x
        is_misspelt = x != STEP and bool(similar_names(x, factor_names(settings), likeness=0.8))
        needs_factor = figure.x is not None and figure.kind in ("box", "bar", "heatmap")
        if figure.x is None:  # the results choose x, and thus the averaged factors
            figure = figure.model_copy(update={"kind": None})
        try:
            is_over_factor = is_factor(x, settings) or is_misspelt or needs_factor
            placed(figure, points, settings, x_is_factor=is_over_factor)
        except UserError as error:
            raise ConfigurationError(error, key=f"figures.{name}", code=error.code) from error
