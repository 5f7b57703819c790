"""One outcome over another, such as the wait over the measured utilisation.

Each point is a dot at its two means, so nothing is averaged over factors. If the points of one colour
differ in a single number, a line joins them in the order of that number.
"""

from __future__ import annotations

import altair as alt
import pandas as pd

from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.records import meanings_of
from quorumlab.sim_core.findings.charts.points import values_of
from quorumlab.sim_core.findings.charts.theme import mean_table, metric_label
from quorumlab.sim_core.findings.charts.view_parts import in_tooltip
from quorumlab.sim_core.findings.charts.views import ENTRY
from quorumlab.sim_core.findings.figures.frame import (
    Frame,
    layer,
    number_axis,
    number_in_tooltip,
    runs_per_point,
)
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.escaping import printable

MAX_WITH_INTERVALS = 100


def over_outcome(frame: Frame, across: str, title: str) -> alt.TopLevelMixin:
    """Return the chart, with the metric `across` on its horizontal axis."""
    runs = [run for run in frame.runs if run.state == State.FINISHED]
    meanings = meanings_of(runs)
    layout = frame.roles.layout
    log = frame.figure.log

    def means(metric: str) -> pd.DataFrame:
        return mean_table(values_of(runs, metric), meanings.of(metric), ["label"])

    cells = frame.cells
    hidden = frame.roles.averaged
    is_joined = len(hidden) == 1 and layout.factors[layout.axis(hidden[0])].is_number
    cells["place"] = layout.codes[frame.roles.cells, layout.axis(hidden[0])] if is_joined else 0
    own = (means(name).assign(**{ENTRY: printable(words)}) for name, words in frame.names.items())
    of_x = means(across).rename(columns={"mean": "x", "low": "left", "high": "right", "n": "m"})
    table = cells.merge(of_x, on="label").merge(pd.concat(own), on="label")
    table = table.dropna(subset=["x", "mean"])
    first = next(iter(frame.names))
    up = "value" if len(frame.names) > 1 else metric_label(first, meanings.of(first)).axis
    up = "ratio to the control" if frame.figure.relative_to else up
    x = number_axis(
        "x", metric_label(across, meanings.of(across)).axis, table["x"], is_log="x" in log
    )
    y = number_axis("mean", up, table["mean"], is_log="y" in log)
    for axis, mean, low in ((x, "x", "left"), (y, "mean", "low")):
        if axis["scale"]["type"] == "log":
            table[low] = table[low].clip(lower=table[mean].min() / 2)
    styles = frame.styles()
    colour = styles["color"]
    layers = []
    note = f"a dot for each {some(hidden)}" if hidden else "means"
    if len(table) <= MAX_WITH_INTERVALS and table["low"].notna().any():
        rule = {"type": "rule", "strokeWidth": 1, "opacity": 0.5}
        layers.append(layer(rule, x=x, y=y | {"field": "low"}, y2={"field": "high"}, color=colour))
        layers.append(
            layer(rule, x=x | {"field": "left"}, x2={"field": "right"}, y=y, color=colour)
        )
        note += ", with 95 % intervals"
    if is_joined and layout.is_grid:
        layers.append(layer({"type": "line"}, x=x, y=y, order={"field": "place"}, **styles))
    tooltip = [
        in_tooltip("label", "point"),
        number_in_tooltip("x", across),
        number_in_tooltip("mean", "mean"),
    ]
    dots = {"type": "point", "size": 12, "strokeWidth": 4, "opacity": 1}
    layers.append(layer(dots, x=x, y=y, color=colour, tooltip=tooltip))
    return frame.chart(layers, table, title, f"{note}; {runs_per_point(table['n'])}")
