"""Choose the charts of metrics over factors that an experiment keeps as files."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, NamedTuple

import altair as alt

from quorumlab.sim_core.analysis.comparison.pairing import mean_of
from quorumlab.sim_core.analysis.comparison.sweeps.effect import OUTCOMES, Sweep
from quorumlab.sim_core.analysis.comparison.sweeps.lines import group_codes
from quorumlab.sim_core.findings.charts.outcomes import outcomes_chart
from quorumlab.sim_core.findings.charts.points import evenly
from quorumlab.sim_core.findings.charts.view_parts import colours_of, texts_of
from quorumlab.sim_core.findings.charts.views import Views

MAX_METRICS = 4
MAX_CURVES = 8
MAX_LEVELS = 24
MAX_COURSES = 10


def factor_charts(
    views: Views, metrics: Sequence[str], sweep: Sweep | None
) -> dict[str, alt.TopLevelMixin]:
    """Return charts of the first metrics that vary, by name. Those of a sweep's answer come first."""
    kinds = list(_kinds(views))
    varying = islice(filter(views.varies, metrics if kinds else ()), MAX_METRICS)
    names = [f"{kind}_{metric}" for metric in varying for kind in kinds]
    charts = {}
    if sweep is not None:
        # The report lets its reader draw any outcome alone. Files have metrics, as scripts expect.
        found = [each for each in (*sweep.responses, *sweep.further) if each.shown]
        plain = [each for each in found if not each.column.is_derived]
        names[:0] = map(sweep.figure_of, plain[:2])
        if sweep.figure == OUTCOMES:
            charts[OUTCOMES] = outcomes_chart(views, sweep)
        else:
            names.insert(0, sweep.figure)
    return charts | {name: named_chart(views, name) for name in dict.fromkeys(names)}


def _kinds(views: Views) -> Iterator[str]:
    """Yield the released kinds of chart: curves and a heat map for small grids, or else a panel for each factor."""
    factors = sorted(views.layout.factors, key=lambda f: (f.is_number, len(f.levels)), reverse=True)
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


def named_chart(views: Views, name: str) -> alt.TopLevelMixin:
    """Return a chart such as `over_wait`, `map_wait` or `factors_wait`."""
    kind, metric = name.split("_", 1)
    if kind == "factors":
        return views.each_factor(metric)
    return views.chart(views.usual(metric)._replace(kind="map" if kind == "map" else "curves"))


class Line(NamedTuple):
    """Points of a grid that differ in one factor, whose value gives them their colour."""

    names: Mapping[str, str]
    """That value as text, by label."""
    styles: dict[str, Any]
    note: str
    """The values of the other factors."""


def line_through(sweep: Sweep, preferred: str = "") -> Line:
    """Return points along the strongest factor, where it changes the leading outcome most.

    Factors whose names begin with `preferred` come first.
    """
    layout = sweep.layout
    first = sweep.lead
    axes = sweep.axes(first)
    finite = first.column.finite
    axis = next((k for k in axes if layout.factors[k].name.startswith(preferred)), axes[0])
    factor = layout.factors[axis]
    codes = layout.codes[:, axis]
    groups = group_codes(layout.codes, [axis])
    lines: dict[int, dict[str, int]] = {}
    for cell in (cell for cell in codes.argsort().tolist() if layout.labels[cell] in finite):
        lines.setdefault(groups[cell], {})[layout.labels[cell]] = cell

    def change(line: Mapping[str, int]) -> float:
        means = [mean_of(finite[label]) for label in line]
        return max(means) - min(means)

    cells = max(lines.values(), key=change)
    texts = texts_of(factor)
    names = {label: texts[codes[cells[label]]] for label in evenly([*cells], MAX_COURSES)}
    colours = colours_of(factor, [*names.values()], "value")
    cell = min(cells.values())
    others = ", ".join(
        f"{f.name} {f.text(f.values[cell])}" for f in layout.factors if f is not factor
    )
    styles = {"color": colours["color"], "strokeDash": colours["dash"]}
    return Line(names, styles, f"; at {others}" if others else "")
