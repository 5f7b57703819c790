"""Lines and heat maps of means over factors, from the same parts as the report's explorer."""

from __future__ import annotations

from collections.abc import Collection

import altair as alt
import pandas as pd

from quorumlab.sim_core.findings.charts.assembly import as_chart
from quorumlab.sim_core.findings.charts.view_parts import LOG_SCALE, Spec, has_axis
from quorumlab.sim_core.findings.charts.views import View
from quorumlab.sim_core.findings.figures.frame import Frame, log_scale
from quorumlab.sim_core.text.escaping import printable


def over_factors(frame: Frame, title: str, theories: Collection[str]) -> alt.TopLevelMixin:
    """Return the chart. The `theories` are formulas of the parameters, which get no dots."""
    figure = frame.figure
    roles = frame.roles
    views = frame.views
    assert roles.x is not None
    kind = "map" if figure.kind == "heatmap" else "curves" if roles.layout.is_grid else "scatter"
    first = next((name for name in frame.names if name not in theories), next(iter(frame.names)))
    view = View(first, kind, roles.x, roles.color, roles.panels)
    table = views.table(first)
    changes = Spec()
    if len(frame.names) > 1:
        table, changes = views.with_entries(view, frame.names, theories)
        changes["axis"] = printable(frame.names[first] if theories else "value")
    if figure.relative_to:
        changes["axis"] = "ratio to the control"
    if "y" in figure.log:
        means = table["mean"].astype(float)
        if means.min() > 0:  # an interval may reach 0, which such an axis does not have
            table["low"] = table["low"].astype(float).clip(lower=means.min() / 2)
        dots = pd.Series([value for runs in table["runs"] for value in runs], dtype=float)
        scale = log_scale(pd.concat([means, dots]) if len(dots) else means)
        axis = str(changes.get("axis", views.parts_of(first)["axis"])).removesuffix(LOG_SCALE)
        changes |= {"scale": scale, "ticks": {}, "axis": axis + LOG_SCALE}
        changes["shades"] = {key: scale[key] for key in ("type", "constant") if key in scale}
        changes["shades"]["scheme"] = "viridis"
    factor = roles.layout.factors[roles.x]
    if "x" in figure.log and has_axis(factor):
        own = views.factors[roles.x]
        scale = log_scale(pd.Series(factor.levels, dtype=float))
        name = own["x"]["title"] + LOG_SCALE
        changes |= {role: own[role] | {"scale": scale, "title": name} for role in ("x", "bin")}
    spec = views.specification(view, changes)
    if len(frame.names) > 1 or figure.relative_to:
        spec["title"]["text"] = printable(title)
    spec["title"]["subtitle"] += map(printable, frame.notes)
    return as_chart(spec, table)
