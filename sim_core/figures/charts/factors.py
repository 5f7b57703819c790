"""Choose the charts of metrics over factors that an experiment keeps as files."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from itertools import islice

from quorumlab.sim_core.figures.charts.sections import FigureChart
from quorumlab.sim_core.figures.charts.views import Views
from quorumlab.sim_core.inference.sweeps.effect import OUTCOMES, Sweep

MAX_METRICS = 4
MAX_CURVES = 8
MAX_LEVELS = 24


def factor_charts(
    views: Views, metrics: Sequence[str], sweep: Sweep | None
) -> dict[str, FigureChart]:
    """Return charts of the first metrics that vary, by name. Those of a sweep's answer come first."""
    kinds = list(_kinds(views))
    varying = islice(filter(views.varies, metrics if kinds else ()), MAX_METRICS)
    names = [f"{kind}_{metric}" for metric in varying for kind in kinds]
    charts = {}
    if sweep is not None:
        shown = [response for response in sweep.responses if response.shown]
        names[:0] = map(sweep.figure_of, shown[:2])
        if sweep.figure == OUTCOMES:
            from quorumlab.sim_core.figures.charts.outcomes import outcomes_chart

            charts[OUTCOMES] = outcomes_chart(views, sweep)
        else:
            names.insert(0, sweep.figure)
    return charts | {name: named_chart(views, name) for name in dict.fromkeys(names)}


def _kinds(views: Views) -> Iterator[str]:
    """Yield the kinds of chart: curves and a heat map for small grids, or else a panel for each factor."""
    factors = sorted(
        views.layout.factors,
        key=lambda factor: (factor.is_number, len(factor.levels)),
        reverse=True,
    )
    sizes = [len(factor.levels) for factor in factors]
    has_axis = bool(factors) and factors[0].is_number and sizes[0] > 2
    is_small = len(sizes) <= 2 and math.prod(sizes) < 2 * len(views.layout.labels)
    has_curves = is_small and has_axis and max(sizes[1:], default=0) <= MAX_CURVES
    has_map = is_small and len(sizes) == 2 and max(sizes) <= MAX_LEVELS and views.layout.is_grid
    if has_curves:
        yield "over"
    if has_map:
        yield "map"
    if not (has_curves or has_map) and (has_axis or len(sizes) > 1):
        yield "factors"


def named_chart(views: Views, name: str) -> FigureChart:
    """Return a chart such as `over_wait`, `map_wait` or `factors_wait`."""
    kind, metric = name.split("_", 1)
    if kind == "factors":
        return views.each_factor(metric)
    view = views.usual(metric)
    if kind == "map" and view.color is None:  # no other factor varies on the lines of the first
        view = view._replace(color=next(axis for axis in views.axes_of(metric) if axis != view.x))
    return views.chart(view._replace(kind="map" if kind == "map" else "curves"))
