"""How single runs are distributed: boxes, cumulative curves, and the shares of categories.

The numbers are computed here and not in Vega-Lite, so a chart of many runs stays small. Boxes and
cumulative curves pool the runs of balanced points. Shares are means of the points' means.
"""

from __future__ import annotations

import math

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.records import meanings_of
from quorumlab.sim_core.findings.charts.points import values_of
from quorumlab.sim_core.findings.charts.theme import PALETTE, PAPER, metric_label
from quorumlab.sim_core.findings.charts.view_parts import SIZES, in_tooltip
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

WHISKER = 1.5
"""Whiskers reach the last run within so many heights of the box, as Tukey's do."""
MAX_CORNERS = 400
MAX_OUTLIERS = 50
MAX_WIDTH = 36


def _runs(frame: Frame) -> tuple[pd.DataFrame, str]:
    """Return a row for each run and value of `y`, and the words for their number."""
    finished = [run for run in frame.runs if run.state == State.FINISHED]
    parts = (values_of(finished, n).assign(**{ENTRY: printable(w)}) for n, w in frame.names.items())
    values = pd.concat(parts).dropna(subset="value")
    table = frame.cells.merge(values, on="label")
    n_points = frame.cells["label"].nunique()
    sizes = values[values["label"].isin(table["label"])].groupby(["label", ENTRY]).size()
    words = runs_per_point(sizes)
    n_lacking = n_points - table["label"].nunique()
    return table, f"{words}; points without a value: {n_lacking:,}" if n_lacking else words


def _axis_title(frame: Frame) -> str:
    first = next(iter(frame.names))
    if frame.figure.relative_to:
        return "ratio to the control"
    meaning = meanings_of(frame.runs).of(first)
    return "value" if len(frame.names) > 1 else metric_label(first, meaning).axis


def boxes(frame: Frame, title: str) -> alt.TopLevelMixin:
    """Return a box for each value of `x` and each colour."""
    assert frame.roles.x is not None
    runs, sizes = _runs(frame)
    rows = []
    for keys, values in runs.groupby(frame.keys, sort=False)["value"]:
        q1, median, q3 = values.quantile([0.25, 0.5, 0.75])
        is_near = values.between(q1 - WHISKER * (q3 - q1), q3 + WHISKER * (q3 - q1))
        far = np.sort(values[~is_near].to_numpy())
        numbers = {
            "q1": q1,
            "median": median,
            "q3": q3,
            "far": _thinned(far, MAX_OUTLIERS).tolist(),
        }
        ends = {"low": values[is_near].min(), "high": values[is_near].max()}
        rows.append(dict(zip(frame.keys, keys, strict=True)) | numbers | ends)
    y = number_axis("q1", _axis_title(frame), runs["value"], is_log="y" in frame.figure.log)
    x = frame.views.factors[frame.roles.x]["categories"]
    place = {"x": x, "xOffset": frame.colours["offset"]}
    own = place | {"color": frame.colours["color"]}
    numbers_shown = [
        number_in_tooltip(name, name) for name in ("low", "q1", "median", "q3", "high")
    ]
    # A thick rule is centred on its place like the whisker, which a bar beside others is not.
    n_boxes = math.prod(
        len(frame.roles.layout.factors[k].levels)
        for k in (frame.roles.x, frame.roles.color)
        if k is not None
    )
    width = min(MAX_WIDTH, 0.55 * SIZES[len(frame.roles.panels)][0] / n_boxes)
    box = {"type": "rule", "strokeWidth": width, "opacity": 0.85}
    dots = layer({"type": "circle", "size": 16}, y=y | {"field": "far"}, **own)
    layers = [
        layer(
            {"type": "rule", "strokeWidth": 1}, y=y | {"field": "low"}, y2={"field": "high"}, **own
        ),
        layer(box, y=y, y2={"field": "q3"}, tooltip=[*frame.tooltip, *numbers_shown], **own),
        layer(
            {
                "type": "point",
                "filled": True,
                "size": 36,
                "opacity": 1,
                "fill": PAPER,
                "stroke": PALETTE[-1],
                "strokeWidth": 1,
            },
            y=y | {"field": "median"},
            **place,
        ),
        dots | {"transform": [{"flatten": ["far"]}]},
    ]
    note = f"quartiles and median of the runs{frame.pooled('pooled')}; {sizes}"
    return frame.chart(layers, pd.DataFrame(rows), title, note)


def _thinned(values: np.typing.NDArray[np.float64], most: int) -> np.typing.NDArray[np.float64]:
    places = np.linspace(0, len(values) - 1, min(most, len(values))).round().astype(int)
    return np.asarray(values[places], dtype=np.float64)


def cumulative(frame: Frame, title: str) -> alt.TopLevelMixin:
    """Return, for each colour, the share of runs with at most each value."""
    runs, sizes = _runs(frame)
    keys = [*frame.keys, ENTRY]
    parts = []
    for own, values in runs.groupby(keys, sort=False)["value"]:
        every = np.sort(values.to_numpy())
        corners = _thinned(np.unique(every), MAX_CORNERS)
        shares = np.searchsorted(every, corners, side="right") / len(every)
        curve = {"value": [corners[0], *corners], "share": [0.0, *shares]}
        parts.append(pd.DataFrame({**curve, **dict(zip(keys, own, strict=True))}))
    is_log = bool(frame.figure.log)
    x = number_axis("value", _axis_title(frame), runs["value"], is_log=is_log)
    y = {"field": "share", "type": "quantitative", "title": "share of runs with at most this value"}
    line = {"type": "line", "interpolate": "step-after"}
    tooltip = [
        *frame.tooltip,
        number_in_tooltip("value", "value"),
        number_in_tooltip("share", "share"),
    ]
    curves = layer(line, x=x, y=y, order={"field": "share"}, tooltip=tooltip, **frame.styles())
    note = f"distribution of the runs{frame.pooled('pooled')}; {sizes}"
    return frame.chart([curves], pd.concat(parts), title, note)


def shares(frame: Frame, title: str) -> alt.TopLevelMixin:
    """Return a bar for each value of `x`, divided among the values of `y`."""
    assert frame.roles.x is not None
    runs, sizes = _runs(frame)
    keys = frame.keys
    of_points = runs.groupby([*keys, ENTRY, "label"], sort=False)["value"].mean()
    table = of_points.groupby([*keys, ENTRY], sort=False).agg(["mean", "count"]).reset_index()
    table = table.merge(frame.cells.groupby(keys).size().rename("cells").reset_index(), on=keys)
    table = table[table["count"] == table["cells"]]
    places = {printable(words): place for place, words in enumerate(frame.names.values())}
    totals = table.groupby(keys)["mean"].transform("sum")
    table = table.assign(share=table["mean"] / totals, place=table[ENTRY].map(places))
    colours = frame.entries(PALETTE)
    colours["legend"] |= {"symbolType": "square", "symbolSize": 100}
    bars = layer(
        {"type": "bar"},
        x=frame.views.factors[frame.roles.x]["categories"],
        y={"field": "share", "type": "quantitative", "title": "share", "scale": {"domain": [0, 1]}},
        color=colours,
        order={"field": "place"},
        tooltip=[*frame.tooltip, in_tooltip(ENTRY, "of"), number_in_tooltip("share", "share")],
    )
    return frame.chart([bars], table, title, f"shares{frame.pooled('averaged')}; {sizes}")
