"""The first figure of a sweep with several outcomes: a panel for each, as in a paper.

All panels have the same factor on their horizontal axis and the same colours, so that a reader
learns the legend once. The entries of one dictionary share a panel. If a third factor matters, each
outcome gets a row, with a panel for each value of that factor.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from string import ascii_lowercase
from typing import Any

import altair as alt

from quorumlab.sim_core.figures.charts.assembly import layered
from quorumlab.sim_core.figures.charts.of_table import Placement
from quorumlab.sim_core.figures.charts.sections import FigureChart
from quorumlab.sim_core.figures.charts.views import View, Views
from quorumlab.sim_core.figures.tables.arrangement import arrange
from quorumlab.sim_core.figures.tables.axes import in_words
from quorumlab.sim_core.figures.tables.table import Entry, FigureTable
from quorumlab.sim_core.inference.sweeps.effect import Response, Sweep
from quorumlab.sim_core.settings.metrics.outcomes import Statistic
from quorumlab.sim_core.text.escaping import printable
from quorumlab.sim_core.text.formatting import some
from quorumlab.sim_core.text.math_titles import as_plain

SIZE = (240, 180)
SMALL_SIZE = (170, 130)
MAX_MAPS = 9
"""Heat maps cannot share a panel, so the entries of dictionaries may need more than six."""
MAX_LEVEL_LABELS = 24
"""Characters that fit side by side below a panel. Longer labels are slanted."""
MAX_IN_ROW = 5
"""The maximum number of values of a third factor that get separate panels. More are averaged."""
SECOND_TITLES = {
    Statistic.SPREAD: ": spread",
    Statistic.PEAK: ": peak",
    Statistic.PEAK_TIME: ": time of peak",
    Statistic.LOW: ": lowest value",
    Statistic.LOW_TIME: ": time of lowest value",
    Statistic.MISSING: ": missing",
}
"""Additions to the titles, which tell the panels of one metric apart."""


def outcomes_chart(views: Views, sweep: Sweep) -> FigureChart:
    """Return a panel for each of the outcomes that a sweep shows."""
    factors = views.layout.factors
    view = views.usual(sweep.lead.metric, sweep.axes(*sweep.responses))
    colors = [] if view.color is None else [view.color]
    apart = arrange(sweep.layout, view.x, colors).apart
    rows = [
        axis
        for axis in view.panels[:1]
        if len(factors[axis].levels) <= MAX_IN_ROW
        and (axis in apart or any(response.weight(factors[axis].name) for response in sweep.shown))
    ]
    view = view._replace(panels=tuple(rows))
    panels = (sweep.panels if view.kind == "curves" else [[response] for response in sweep.shown])[
        :MAX_MAPS
    ]
    tables = [_table(views, view, responses) for responses in panels]
    charts = [_panel(table, ascii_lowercase[index]) for index, table in enumerate(tables)]
    n_columns = 1 if rows else 2 if len(charts) in (2, 4) else 3
    scales: dict[str, Any] = {"fill": "independent"}
    arrangement = tables[0].arrangement
    if not arrangement.colors or any(len(responses) > 1 for responses in panels):
        scales |= dict.fromkeys(("color", "strokeDash", "shape"), "independent")
    title = {
        "text": as_plain(
            f"Results by {some([factors[axis].heading for axis in arrangement.shown])}"
        ),
        "subtitle": list(map(printable, [_note(tables), *tables[0].notes[1:]])),
        "offset": 14,
    }
    chart = alt.ConcatChart(
        concat=charts, columns=n_columns, title=title, spacing=28, resolve={"scale": scales}
    )
    return FigureChart(chart, tables)


def _note(tables: Sequence[FigureTable]) -> str:
    """Return a note that explains the marks of all panels."""
    first = tables[0]
    arrangement = first.arrangement
    note = (
        f"means over {arrangement.names(arrangement.averaged)}"
        if first.rows["is_pooled"].any()
        else "means"
    )
    if first.kind == "scatter":
        note = "dots: points; line: mean"
    if any(table.shows_intervals for table in tables):
        assert arrangement.x is not None
        marks = "bands" if arrangement.layout.factors[arrangement.x].is_number else "lines"
        note += f"; {marks}: 95 % intervals"
    if any("single_runs" in table.rows for table in tables):
        note += "; small dots: runs"
    return f"{note}; {max((table.on_runs for table in tables), key=len)}"


def _table(views: Views, view: View, responses: Sequence[Response]) -> FigureTable:
    """Return the table of one panel, with that panel's title and axis name."""
    first = responses[0]
    entries = []
    if len(responses) > 1 and first.family is not None:
        entries = [
            Entry(
                response.metric, response.column.outcome.metric.removeprefix(f"{first.family[0]}.")
            )
            for response in responses
        ]
    table = views.table(view._replace(metric=first.metric), entries)
    title = table.title
    axis = table.y_axis
    if title.endswith(".mean"):
        title = f"mean {title.removesuffix('.mean')}"
    if entries and first.family is not None:
        dictionary, detail, unit = first.family
        title = in_words(dictionary)
        axis = replace(axis, name=_with_unit(detail or title, unit))
    if view.kind == "curves":
        title += SECOND_TITLES.get(first.column.outcome.statistic, "")
    if first.column.is_last_step and not first.column.is_derived:
        axis = replace(axis, name=_with_unit("value at the last step", first.column.meaning.unit))
    if axis.scale == "linear" and not any(response.has_finding for response in responses):
        axis = replace(axis, has_zero=True)  # a tight axis would make noise look large
    return replace(table, title=title, y_axis=axis)


def _with_unit(words: str, unit: str) -> str:
    return f"{words} ({unit})" if unit else words


def _panel(table: FigureTable, letter: str) -> Any:
    """Return the chart of one panel."""
    placed = Placement(table, room=MAX_LEVEL_LABELS)
    spec = placed.specification()
    text = f"({letter}) {as_plain(table.title)}"
    spec["title"] = {"text": text, "fontSize": 13, "offset": 6, "limit": 300}
    if table.on_intervals:
        spec["title"] |= {"subtitle": table.on_intervals, "subtitleFontSize": 11}
    width, height = SMALL_SIZE if table.arrangement.panels else SIZE
    size = {"width": width, "height": height}
    if "facet" in spec:
        spec |= {"spec": layered(spec["spec"] | size), "columns": MAX_IN_ROW}
        return alt.FacetChart(placed.data, **spec)
    return layered(spec | size | {"data": placed.data})
