"""Choose the default charts of a metric over factors, and give the report's explorer its parts.

A `View` says which factor has which role. For example, `View("wait", "curves", x=0, color=1)` draws `wait`
over the first factor, with a line for each value of the second. Its numbers are a table of
`figures/tables`, like those of a figure that a study describes.

The report lets its reader choose any view, without a server. A finished table for each choice would
make the page far too large, since the number of choices grows with the fourth power of the number
of factors. So `Views.for_page` gives the page the means of the individual points, the templates and
the encodings. `explorer.js` averages these means and fills the templates, as Python does. A browser
test compares the explorer's chart with the table.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

import altair as alt
import numpy as np

from quorumlab.sim_core.figures.charts import view_parts
from quorumlab.sim_core.figures.charts.assembly import layered
from quorumlab.sim_core.figures.charts.encodings import is_dot_drawn
from quorumlab.sim_core.figures.charts.layers import value_parts, value_tooltip
from quorumlab.sim_core.figures.charts.of_table import Placement
from quorumlab.sim_core.figures.charts.sections import FigureChart
from quorumlab.sim_core.figures.charts.theme import CONFIG, cycled_dashes
from quorumlab.sim_core.figures.charts.view_parts import Spec, columns_of, factor_parts
from quorumlab.sim_core.figures.colours import PALETTE, palette
from quorumlab.sim_core.figures.tables.arrangement import (
    MAX_PANELS,
    Arrangement,
    arrange,
    is_beside_lines,
)
from quorumlab.sim_core.figures.tables.axes import drawable
from quorumlab.sim_core.figures.tables.marks import Subject
from quorumlab.sim_core.figures.tables.over_factors import (
    MAX_DOTS,
    Display,
    display_of,
    effects_of,
    map_title,
    middles_of_bins,
    over_factors,
)
from quorumlab.sim_core.figures.tables.point_means import numbers_of
from quorumlab.sim_core.figures.tables.source import Source
from quorumlab.sim_core.figures.tables.table import Entry, FigureTable, Kind
from quorumlab.sim_core.figures.tables.wording import titled_layout
from quorumlab.sim_core.inference.sweeps.effect import MAX_CURVES
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.lines import varying_axes
from quorumlab.sim_core.results.records.record import metric_names
from quorumlab.sim_core.text.escaping import for_json, printable
from quorumlab.sim_core.text.math_titles import as_plain

MAX_ALL_PANELS = 16
MAX_SCATTERS = 9
MAX_VALUES = 400_000
"""The maximum number of values that the report's page holds for these charts."""
MAX_JOINED = 200
"""The number of colours that the page has for the curves of factors that cannot be averaged."""


class View(NamedTuple):
    """A metric and the roles of the factors in its chart. Factors are given by their indices."""

    metric: str
    kind: Kind
    """`curves`, `map` or `scatter`."""
    x: int
    color: int | None = None
    """In a heat map, the factor of the rows."""
    panels: tuple[int, ...] = ()


class Views:
    """Makes the charts of points over their factors."""

    def __init__(self, layout: Layout, source: Source) -> None:
        """If the source has a sweep, its findings decide on the usual metric and axes."""
        self.layout = titled_layout(layout, source.words)
        self.source = source
        self._displays: dict[str, Display] = {}

    @cached_property
    def metrics(self) -> list[str]:
        """The metrics that the explorer offers."""
        sweep = self.source.sweep
        if sweep is None:
            return self.source.meanings.told(metric_names(self.source.runs))
        return list(dict.fromkeys(response.metric for response in (sweep.lead, *sweep.responses)))

    def axes_of(self, metric: str) -> list[int]:
        """Return the factors, the strongest first."""
        return self.source.strongest_first(self.layout, metric)

    def usual(self, metric: str, axes: Sequence[int] = ()) -> View:
        """Return the view that shows a metric best. `axes` are the factors, the strongest first."""
        x, *others = axes or self.axes_of(metric)
        layout = self.layout
        if not layout.is_grid:
            return View(metric, "scatter", x)
        blocks = layout.blocks[x]
        partners = varying_axes(layout.codes[np.concatenate(blocks)] if blocks else layout.codes)
        others = [axis for axis in others if axis in partners]
        sizes = [len(factor.levels) for factor in layout.factors]
        panels = list[int]()
        for axis in (axis for axis in others[1:] if sizes[axis] <= MAX_PANELS):
            if (
                len(panels) < 2
                and math.prod(sizes[panel] for panel in (*panels, axis)) <= MAX_ALL_PANELS
            ):
                panels.append(axis)
        is_map = self._has_map and others and sizes[others[0]] > MAX_CURVES
        return View(
            metric, "map" if is_map else "curves", x, next(iter(others), None), tuple(panels)
        )

    @property
    def _has_map(self) -> bool:
        """Whether any heat map has only balanced means."""
        layout = self.layout
        return layout.is_grid and (len(layout.factors) == 2 or layout.is_complete)

    def best_chart(self, metric: str) -> FigureChart:
        """Return the chart that shows a metric best."""
        is_one = self.layout.is_grid and self.layout.has_all_lines(self.axes_of(metric)[0])
        return self.chart(self.usual(metric)) if is_one else self.each_factor(metric)

    def chart(self, view: View) -> FigureChart:
        """Return a view as an Altair chart."""
        table = self.table(view)
        return FigureChart(Placement(table).chart(), [table])

    def table(self, view: View, entries: Sequence[Entry] = ()) -> FigureTable:
        """Return the table of a view. `entries` replace its metric.

        Raises:
            UserError: A heat map would mix unbalanced points.
        """
        colors = [] if view.color is None else [view.color]
        kind = "heatmap" if view.kind == "map" else None
        arrangement = arrange(self.layout, view.x, colors, view.panels, kind)
        subject = Subject(
            self.source, arrangement, tuple(entries) or (Entry(view.metric, view.metric),)
        )
        is_known = not entries and arrangement.layout is self.layout
        return over_factors(subject, view.kind, self._display(view.metric) if is_known else None)

    def varies(self, metric: str) -> bool:
        """Return whether the means of a metric differ."""
        means = self.source.means_of_survivors(metric)
        return len({means[label].mean for label in self.layout.labels} - {None}) > 1

    def each_factor(self, metric: str) -> FigureChart:
        """Return a panel for each of the strongest factors: its curves, or else a dot for each point."""
        if not self.layout.is_grid or self.layout.is_complete:
            return self._scatters(metric)
        axes = self.axes_of(metric)
        colours = sorted(
            axes, key=lambda axis: self.layout.factors[axis].is_number
        )  # choices first
        swept = [axis for axis in axes if self.layout.blocks[axis]] or axes
        views = (
            self.usual(metric, [axis, *(other for other in colours if other != axis)])
            for axis in swept[:MAX_SCATTERS]
        )
        axis = self._display(metric).axis  # the panels share it
        tables = [self.table(view._replace(kind="curves", panels=())) for view in views]
        tables = [replace(table, y_axis=axis) for table in tables]
        notes = [table.notes[0].rpartition("; runs per")[0] for table in tables]
        panels = []
        for table, note in zip(tables, notes, strict=True):
            placed = Placement(table)
            spec = placed.specification() | {"width": 220, "height": 180, "data": placed.data}
            del spec["title"]
            if len(set(notes)) > 1:
                text = printable(note)
                spec["title"] = {"text": text, "fontSize": 11, "fontWeight": "normal", "limit": 300}
            panels.append(layered(spec))
        note = notes[0] if len(set(notes)) == 1 else "points that differ in one factor"
        subtitle = [printable(f"{note}; {self._display(metric).on_runs}")]
        title = {"text": as_plain(map_title(self._subject(metric))), "subtitle": subtitle}
        scales = {"y": "shared", "color": "independent", "strokeDash": "independent"}
        chart = alt.ConcatChart(concat=panels, columns=3, title=title, resolve={"scale": scales})
        return FigureChart(chart, tables)

    def _scatters(self, metric: str) -> FigureChart:
        """Return a panel for each of the strongest factors, with a dot for each point."""
        axes = self.axes_of(metric)
        response = self.source.response(self.layout, metric)
        partners = {}  # the strongest interaction colours the panel of its weaker factor
        for pair in [
            effect.factors
            for effect in (response.shown if response else ())
            if len(effect.factors) == 2
        ][:1]:
            stronger, weaker = sorted(map(self.layout.axis, pair), key=axes.index)
            partners[weaker] = stronger
        tables = [
            self.table(View(metric, "scatter", axis, partners.get(axis)))
            for axis in axes[:MAX_SCATTERS]
        ]
        placements = [Placement(table, max_dots=MAX_DOTS // len(tables)) for table in tables]
        specs: list[dict[str, Any]] = [
            placed.specification() | {"data": placed.data} for placed in placements
        ]
        title, *_ = [spec.pop("title") for spec in specs]
        panels = [layered(spec | {"width": 200, "height": 180}) for spec in specs]
        return FigureChart(alt.ConcatChart(concat=panels, columns=3, title=title), tables)

    def _subject(self, metric: str) -> Subject:
        """Return a figure in which each cell is a mark of its own."""
        return Subject(self.source, self._every_cell, (Entry(metric, metric),))

    @cached_property
    def _every_cell(self) -> Arrangement:
        return arrange(self.layout, None, range(len(self.layout.factors)))

    def _display(self, metric: str) -> Display:
        if metric not in self._displays:
            self._displays[metric] = display_of(self._subject(metric))
        return self._displays[metric]

    def for_page(self) -> Spec | None:
        """Return the data that a page needs to draw any view, or None for too many points."""
        layout = self.layout
        n_cells = len(layout.labels)
        n_factors = len(layout.factors)
        n_columns = 5 if layout.is_grid else 5 + n_factors
        room = (MAX_VALUES - n_cells * (2 + 6 * n_factors)) // (n_columns * n_cells + MAX_DOTS)
        if room < 1 or not self.metrics:
            return None
        return {
            "config": CONFIG,
            "templates": view_parts.TEMPLATES,
            "sizes": view_parts.SIZES,
            "no_colour": view_parts.NO_COLOUR,
            "joined": view_parts.named_colours([], view_parts.JOINED, ""),
            "palettes": [list(PALETTE), palette(MAX_JOINED)],
            "dashes": cycled_dashes(MAX_JOINED),
            "is_grid": layout.is_grid,
            "has_map": self._has_map,
            "factors": [self._factor_for_page(axis) for axis in range(n_factors)],
            "labels": list(layout.labels),
            "is_drawn": is_dot_drawn(n_cells, MAX_DOTS).astype(int).tolist(),
            "metrics": [self._metric_for_page(metric) for metric in self.metrics[:room]],
        }

    def _factor_for_page(self, axis: int) -> Spec:
        layout = self.layout
        factor = layout.factors[axis]
        is_on_line = np.zeros(len(layout.labels), dtype=int)
        for block in layout.blocks[axis] if layout.is_grid else ():
            is_on_line[block] = 1
        return factor_parts(factor, axis, is_grid=layout.is_grid) | {
            "words": as_plain(factor.heading),
            "levels": columns_of(factor, axis),
            "is_string": [
                isinstance(level, str) or level in factor.titles_of_values
                for level in factor.levels
            ],
            "codes": layout.codes[:, axis].tolist(),
            "is_on_line": is_on_line.tolist(),
            "is_beside": [*map(int, is_beside_lines(layout, axis))],
            "middles": [] if layout.is_grid else middles_of_bins(layout, axis).tolist(),
        }

    def _metric_for_page(self, name: str) -> Spec:
        subject = self._subject(name)
        display = self._display(name)
        numbers = numbers_of(display.means[0])
        means = drawable(numbers["value"])
        columns: dict[str, Any] = {
            "mean": means,
            "n": numbers["runs"].astype(int),
            "lost": np.maximum(numbers["missing"], np.isnan(means)).astype(int),
        }
        for end in ("low", "high") if display.shows_intervals else ():
            columns[end] = numbers[end].clip(display.axis.least, display.axis.most)
        for axis in () if self.layout.is_grid else range(len(self.layout.factors)):
            columns[f"e{axis}"] = effects_of(subject, axis, means)
        columns = {key: for_json(values.tolist()) for key, values in columns.items()}
        if display.dots:
            columns["runs"] = [display.dots.get(label, []) for label in self.layout.labels]
        values = means.tolist()
        return {
            "name": printable(name),
            "title": as_plain(subject.heading),
            "map_title": as_plain(map_title(subject)),
            "parts": value_parts(display.axis, values, shows_groups=display.shows_groups),
            "tooltip": value_tooltip(name),
            "on_curves": display.on_curves,
            "on_runs": display.on_runs,
            "usual": self.usual(name)._asdict(),
            "columns": columns,
        }
