"""The first figure of a sweep with several outcomes: a panel for each, as in a paper.

All panels have the same factor on their horizontal axis and the same colours, so that a reader
learns the key once. The entries of one dictionary share a panel. If a third factor matters, each
outcome gets a row, with a panel for each value of that factor.
"""

from __future__ import annotations

from collections.abc import Sequence
from string import ascii_lowercase
from typing import Any

import altair as alt
import pandas as pd

from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.comparison.sweeps.effect import Response, Sweep
from quorumlab.sim_core.findings.charts.assembly import layered
from quorumlab.sim_core.findings.charts.view_parts import (
    LINEAR,
    LOG_SCALE,
    LOGARITHMS,
    Spec,
    factor_parts,
    texts_of,
)
from quorumlab.sim_core.findings.charts.views import MAX_DOTS, View, Views
from quorumlab.sim_core.metrics.outcomes import Statistic
from quorumlab.sim_core.text.escaping import printable

SIZE = (240, 180)
SMALL_SIZE = (170, 130)
MAX_MAPS = 9
"""Heat maps cannot share a panel, so the entries of dictionaries may need more than six."""
MAX_LEVEL_LABELS = 24
"""Characters that fit side by side below a panel. Longer labels are slanted."""
MAX_IN_ROW = 5
"""The most values of a third factor that get panels of their own. More are averaged."""
SECOND_TITLES = {
    Statistic.SPREAD: ": spread",
    Statistic.PEAK: ": peak",
    Statistic.PEAK_TIME: ": time of peak",
    Statistic.LOW: ": lowest value",
    Statistic.LOW_TIME: ": time of lowest value",
    Statistic.MISSING: ": missing",
}
"""Additions to the titles, which tell the panels of one metric apart."""


def outcomes_chart(views: Views, sweep: Sweep) -> alt.TopLevelMixin:
    """Return a panel for each of the outcomes that a sweep shows."""
    axes = sweep.axes(*sweep.responses)
    factors = sweep.layout.factors
    view = views.usual(sweep.lead.metric, axes)
    rows = [
        axis
        for axis in view.panels[:1]
        if len(factors[axis].levels) <= MAX_IN_ROW
        and any(each.weight(factors[axis].name) for each in sweep.shown)
    ]
    view = view._replace(panels=tuple(rows))
    panels = sweep.panels if view.kind == "curves" else [[each] for each in sweep.shown]
    charts = [
        _panel(views, view, own, ascii_lowercase[place])
        for place, own in enumerate(panels[:MAX_MAPS])
    ]
    n_columns = 1 if rows else 2 if len(charts) in (2, 4) else 3
    own: dict[str, Any] = {"fill": "independent"}
    if view.color is None or any(len(each) > 1 for each in panels):
        own |= {"color": "independent", "strokeDash": "independent"}
    used = [factors[k].name for k in (view.x, view.color, *view.panels) if k is not None]
    title = {
        "text": _plain(f"Results by {some(used)}"),
        "subtitle": [_note(views, view, sweep)],
        "offset": 14,
    }
    return alt.ConcatChart(
        concat=charts, columns=n_columns, title=title, spacing=28, resolve={"scale": own}
    )


def _note(views: Views, view: View, sweep: Sweep) -> str:
    """Return what the marks of all panels mean."""
    used = (view.x, view.color, *view.panels)
    others = [sweep.layout.factors[k].name for k in views.averaged_with(view.x) if k not in used]
    parts = [views.parts_of(response.metric) for response in sweep.shown]
    note = f"means over {some(others)}" if others else "means"
    if view.kind == "curves":
        if not others and any(x is not None for each in parts for x in each["columns"]["low"]):
            note += (
                "; bands: 95 % intervals"
                if sweep.layout.factors[view.x].is_number
                else "; lines: 95 % intervals"
            )
        alone = (own[0].metric for own in sweep.panels if len(own) == 1)
        if any(any(views.parts_of(metric)["columns"]["runs"]) for metric in alone):
            note += "; small dots: runs"
    sizes = max((each["size"] for each in parts), key=len)
    return printable(f"{note}; {sizes}")


def _panel(views: Views, view: View, responses: Sequence[Response], letter: str) -> Any:
    """Return the chart of one panel."""
    first = responses[0]
    table = views.table(first.metric, MAX_DOTS)
    changes = Spec()
    if len(responses) > 1:
        table, changes = _of_entries(views, view, responses)
    if first.column.is_last_step and not first.column.is_derived:
        unit = first.column.meaning.unit
        parts = views.parts_of(first.metric)
        changes["axis"] = f"value at the last step ({unit})" if unit else "value at the last step"
        if changes.get("scale", parts["scale"]) == LOGARITHMS:
            changes["axis"] += LOG_SCALE
    if (
        not any(each.has_finding for each in responses)
        and views.parts_of(first.metric)["scale"] == LINEAR
    ):
        # a tight axis would make noise look large
        changes |= {"scale": LINEAR | {"zero": True}, "ticks": {}}
    x = views.layout.factors[view.x]
    if not x.is_number and sum(map(len, texts_of(x))) > MAX_LEVEL_LABELS:
        across = factor_parts(x, view.x, is_grid=True)["x"]
        slanted = across | {"axis": across["axis"] | {"labelAngle": -40}}
        changes |= {"x": slanted, "across": slanted}
    spec = views.specification(view._replace(metric=first.metric), changes)
    name = spec["title"]["text"]
    if name.endswith(".mean"):
        name = f"mean {name.removesuffix('.mean')}"
    if len(responses) > 1 and first.family is not None:
        name = _plain(first.family[0])
    if first.column.outcome and view.kind == "curves":
        name += SECOND_TITLES.get(first.column.outcome.statistic, "")
    spec["title"] = {"text": f"({letter}) {name}", "fontSize": 13, "offset": 6, "limit": 300}
    if view.kind == "curves" and (note := views.parts_of(first.metric)["notes"]["panel"]):
        spec["title"] |= {"subtitle": note, "subtitleFontSize": 11} if len(responses) == 1 else {}
    width, height = SMALL_SIZE if view.panels else SIZE
    size = {"width": width, "height": height}
    if "facet" in spec:
        spec |= {"spec": layered(spec["spec"] | size), "columns": MAX_IN_ROW}
        return alt.FacetChart(table, **spec)
    return layered(spec | size | {"data": table})


def _of_entries(
    views: Views, view: View, responses: Sequence[Response]
) -> tuple[pd.DataFrame, Spec]:
    """Return the data of a dictionary's entries, and the parts that tell them apart."""
    assert responses[0].family is not None
    dictionary, detail, unit = responses[0].family
    names = {
        each.metric: each.column.outcome.metric.removeprefix(f"{dictionary}.")
        for each in responses
        if each.column.outcome
    }
    table, changes = views.with_entries(view, names)
    axis = detail or _plain(dictionary)
    return table, changes | {"axis": f"{axis} ({unit})" if unit else axis}


def _plain(name: str) -> str:
    return printable(name).replace("_", " ")
