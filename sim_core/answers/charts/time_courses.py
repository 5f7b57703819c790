"""Choose the default charts over time: their points, their series and their colours.

Their numbers are tables of `figures/tables`, as if a study had described them with `x: step`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import altair as alt

from quorumlab.sim_core.answers.charts.points import evenly
from quorumlab.sim_core.figures.charts.assembly import as_chart
from quorumlab.sim_core.figures.charts.of_table import Placement
from quorumlab.sim_core.figures.charts.sections import Chart, FigureChart
from quorumlab.sim_core.figures.charts.theme import GREY, Colours
from quorumlab.sim_core.figures.charts.view_parts import NO_COLOUR, Spec, layer, named_colours
from quorumlab.sim_core.figures.tables.arrangement import arrange
from quorumlab.sim_core.figures.tables.over_steps import courses_of, series_names
from quorumlab.sim_core.figures.tables.roles import POINT
from quorumlab.sim_core.figures.tables.source import Source
from quorumlab.sim_core.figures.tables.table import FigureTable
from quorumlab.sim_core.inference.comparison import by_p_value
from quorumlab.sim_core.inference.factors import Factor, PointResult
from quorumlab.sim_core.inference.findings import Report
from quorumlab.sim_core.inference.pairing import mean_of
from quorumlab.sim_core.inference.sweeps.effect import Sweep
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.lines import group_codes
from quorumlab.sim_core.results.series.curves import series_behind
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.text.escaping import printable

MAX_SERIES = 4
MAX_POINTS = 8
MAX_ON_LINE = 10
LEAD_IN = 5
"""The chart of an intervention shows at least this many steps before the change."""
SIZE = {"width": 400, "height": 220}


class Curves(NamedTuple):
    """The points that get a curve."""

    labels: Sequence[str]
    color: Factor
    """The value in the legend for each point."""
    note: str


@dataclass(frozen=True)
class DefaultCourses:
    """Makes the charts over time of an experiment that describes no figures."""

    source: Source
    points: Sequence[PointResult]
    report: Report | None
    colours: Colours

    def means(self, choose: Callable[[Sequence[str]], Sequence[str]]) -> dict[str, Chart]:
        """Return a chart for each series that `choose` selects from the names of all series."""
        curves = self._curves()
        tables = self._tables(curves, choose(series_names(self.source, curves.labels)))
        return {f"curve_{name}": self._chart(table) for name, table in tables.items()}

    def with_bands(self) -> dict[str, Chart]:
        """Return the spread of the runs in a panel for each point, and the points' differences."""
        assert self.report is not None
        labels = list(self.report.distributions.bands[0].percentiles)
        layout = Layout(tuple(labels), (Factor(POINT, tuple(labels)),), True, True)
        names = [bands.metric for bands in self.report.distributions.bands]
        source = replace(self.source, has_bands=True)
        tables = courses_of(source, arrange(layout, None, panels=[0]), names)
        charts: dict[str, Chart] = {}
        from quorumlab.sim_core.answers.charts.uncertainty import difference_curves

        for bands in self.report.distributions.bands:
            if bands.metric in tables:
                table = tables[bands.metric]
                colours = self._of_points(labels, has_legend=False) | {"dash": NO_COLOUR["dash"]}
                chart = Placement(table, colours=colours if len(labels) > 1 else None).chart()
                charts[f"curve_{bands.metric}"] = FigureChart(chart, [table])
            if bands.differences:
                meaning = source.meanings.of(bands.metric)
                charts[f"difference_{bands.metric}"] = difference_curves(
                    bands, meaning, self.colours
                )
        return charts

    def parting(self, metrics: Sequence[str], changes: Sequence[int]) -> FigureChart | None:
        """Return the series behind some metrics, each in a panel with a line at each intervention.

        Most of the warm-up is left out. It is the same for all points, and its transient would set
        the scale.
        """
        source = self.source
        curves = self._curves("intervention.")
        series = series_names(source, curves.labels)
        metric_series = (
            series_behind(metric, series, has_cost=source.meanings.has_cost) for metric in metrics
        )
        names = [name for name in dict.fromkeys(metric_series) if name is not None][:MAX_SERIES]
        runs = (run for run in source.finished if run.label in curves.labels)
        end = max((run.details.get(LENGTH, run.horizon) for run in runs), default=0)
        begin = changes[0] - max(LEAD_IN, (end - changes[0]) // 2) if end > changes[0] else 0
        time = source.time
        until = f" to {time.at(changes[-1]):,g}" if len(changes) > 1 else ""
        note = f"the intervention begins at {time.unit} {time.at(changes[0]):,g}{until}"
        marked = changes if len(changes) <= MAX_POINTS else [changes[0], changes[-1]]
        rule = {"type": "rule", "color": GREY, "strokeWidth": 1, "strokeDash": [3, 3]}
        moments = {"values": [{"moment": time.at(step)} for step in marked]}
        x = {"field": "moment", "type": "quantitative", "title": printable(time.unit)}
        rules = layer(rule, x=x) | {"data": moments}
        tables = [
            replace(table, notes=(*table.notes, note))
            for table in self._tables(curves, names, begin).values()
        ]
        panels: list[Any] = [self._chart(table, rules).chart for table in tables]
        if not panels:
            return None
        return FigureChart(alt.concat(*panels, columns=2) if panels[1:] else panels[0], tables)

    def _curves(self, preferred: str = "") -> Curves:
        sweep = self.report.sweep if self.report and self.report.is_sweep else None
        if sweep is not None and sweep.layout.is_grid:
            return _line_through(sweep, preferred)
        labels = _clearest_points(self.points, self.report)
        n_points = len(self.points)
        note = f"{len(labels)} of {n_points} points" if len(labels) < n_points else ""
        return Curves(labels, Factor(POINT, tuple(labels)), note)

    def _tables(
        self, curves: Curves, names: Sequence[str], begin: int = 0
    ) -> dict[str, FigureTable]:
        if not curves.labels:
            return {}
        color = self.source.words.titled(curves.color)
        layout = Layout(tuple(curves.labels), (color,), True, True)
        arrangement = replace(arrange(layout, None, [0]), notes=(curves.note,))
        return courses_of(self.source, arrangement, names, begin)

    def _chart(self, table: FigureTable, *below: Spec) -> FigureChart:
        arrangement = table.arrangement
        is_by_point = (
            arrangement.color is not None and arrangement.color.values == arrangement.layout.labels
        )
        is_by_point = is_by_point and not arrangement.layout.factors[0].titles_of_values
        placed = Placement(
            table, colours=self._of_points(arrangement.layout.labels) if is_by_point else None
        )
        return FigureChart(as_chart(placed.specification(*below) | SIZE, placed.data), [table])

    def _of_points(self, labels: Sequence[str], *, has_legend: bool = True) -> Spec:
        """Return the encodings that give each point the colour that it has in the other charts."""
        encodings = named_colours(list(map(printable, labels)), "t0", None)
        for name, styles in zip(("color", "dash"), self.colours.styles(labels), strict=True):
            encodings[name] = encodings[name] | {
                "scale": encodings[name]["scale"] | {"range": styles}
            }
            if not has_legend:
                encodings[name]["legend"] = None
        return encodings


def _clearest_points(points: Sequence[PointResult], report: Report | None) -> list[str]:
    """Return the labels to plot: the baseline and the points with the smallest p-values."""
    labels = [
        point.label for point in points if any(interval.n for interval in point.intervals.values())
    ]
    if report is None or len(labels) <= MAX_POINTS:
        return labels[:MAX_POINTS]
    ranked = [
        report.verdicts.baseline,
        *(comparison.point for comparison in sorted(report.verdicts.comparisons, key=by_p_value)),
    ]
    chosen = list(dict.fromkeys(ranked))[:MAX_POINTS]
    return [label for label in labels if label in chosen]


def _line_through(sweep: Sweep, preferred: str) -> Curves:
    """Return points along the strongest factor, where it changes the leading outcome most.

    Factors whose names begin with `preferred` come first.
    """
    layout = sweep.layout
    first = sweep.lead
    axes = sweep.axes(first)
    finite = first.column.finite
    axis = next((axis for axis in axes if layout.factors[axis].name.startswith(preferred)), axes[0])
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
    labels = evenly([*cells], MAX_ON_LINE)
    cell = min(cells.values())
    others = ", ".join(
        f"{other.name} {other.text(other.values[cell])}"
        for other in layout.factors
        if other is not factor
    )
    color = Factor(factor.name, tuple(factor.values[cells[label]] for label in labels))
    return Curves(labels, color, f"at {others}" if others else "")
