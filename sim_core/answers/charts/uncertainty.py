"""Charts of spread: differences between curves, the inputs that matter, and tornados."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import altair as alt
import pandas as pd

from quorumlab.sim_core.answers.further import subject_of
from quorumlab.sim_core.figures.charts.theme import INK, Colours
from quorumlab.sim_core.figures.colours import BLUE, ORANGE
from quorumlab.sim_core.figures.tables.axes import metric_label
from quorumlab.sim_core.inference.descriptive.bands import Bands
from quorumlab.sim_core.inference.tornado import Tornado
from quorumlab.sim_core.inference.uncertainty.inputs import Influence, Information
from quorumlab.sim_core.results.series.spans import span_notes
from quorumlab.sim_core.settings.metrics.meanings import Metric
from quorumlab.sim_core.text.formatting import percent, plain

ROW = 24
MAX_ROWS = 12
MAX_PANELS = 4


def difference_curves(bands: Bands, meaning: Metric, colours: Colours) -> alt.TopLevelMixin:
    """Return the mean difference of each point from the baseline, with its simultaneous band."""
    label = metric_label(bands.metric, meaning)
    parts = [
        pd.DataFrame(band._asdict()).assign(time=bands.time.at(bands.steps), label=point)
        for point, band in bands.differences.items()
    ]
    x_encoding = (
        alt.X("time:Q", title=bands.time.unit).scale(nice=False, zero=False).axis(grid=False)
    )
    base = alt.Chart(pd.concat(parts)).encode(
        x_encoding, **colours.series("label:N", list(bands.differences))
    )
    layers = [
        alt.Chart().mark_rule(color=INK, strokeWidth=1).encode(alt.YDatum(0)),
        base.mark_area(opacity=0.2, stroke=None).encode(
            alt.Y("low:Q", title=f"difference in {label.axis}"), alt.Y2("high")
        ),
        base.mark_line().encode(alt.Y("mean:Q")),
    ]
    names = ", ".join(bands.differences) if len(parts) == 1 else "each point"
    notes = [
        f"{names} minus {bands.baseline}",
        f"mean with a 95 % band for every {bands.unit} at once",
        *span_notes(bands.grid.width),
    ]
    return alt.layer(*layers).properties(
        width=400, height=220, title=alt.Title(label.title, subtitle=notes)
    )


def shares_of_variance(influences: Sequence[Influence], colours: Colours) -> alt.TopLevelMixin:
    """Return each input's share in the variance of one metric's differences, in a panel for each point."""
    first = influences[0]
    shown = influences[:MAX_PANELS]
    keys = sorted(
        first.shares, key=lambda key: -max(influence.shares.get(key, 0.0) for influence in shown)
    )
    rows = [
        (influence.point, colours[influence.point], _short(key), share, percent(round(share, 2)))
        for influence in shown
        for key in keys[:MAX_ROWS]
        if (share := influence.shares.get(key)) is not None
    ]
    table = pd.DataFrame(rows, columns=["label", "colour", "input", "value", "text"])
    x_encoding = alt.X("value:Q", title=None).scale(domain=[0, 1]).axis(format="%", tickCount=3)
    panel = _bars(table, x_encoding, list(map(_short, keys))).properties(width=190)
    subject = f"its difference from {first.baseline}" if first.baseline else "its value"
    title = alt.Title(
        f"Inputs behind {metric_label(first.metric, Metric()).title}",
        subtitle=[f"each input's share in the variance of {subject}"],
    )
    chart: alt.FacetChart = panel.facet(
        alt.Facet("label:N", sort=[influence.point for influence in shown])
    ).properties(title=title)
    return chart


def value_of_information(worth: Information, meaning: Metric) -> alt.TopLevelMixin:
    """Chart the gain from knowing all inputs, and from knowing each single input."""
    values = {
        "everything": worth.perfect,
        **{_short(key): gain for key, gain in worth.by_input.items()},
    }
    rows = [(name, value, plain(value), BLUE) for name, value in list(values.items())[:MAX_ROWS]]
    table = pd.DataFrame(rows, columns=["input", "value", "text", "colour"])
    label = metric_label(worth.metric, meaning)
    bars = _bars(table, alt.X("value:Q", title=f"mean gain in {label.axis}"), list(values))
    title = alt.Title(
        "Value of perfect information", subtitle=["if this were known before a point is chosen"]
    )
    chart: alt.LayerChart = bars.properties(width=300, title=title)
    return chart


def _bars(table: pd.DataFrame, x_encoding: alt.X, order: list[str]) -> Any:
    row = alt.Y("input:N", sort=order, title=None).axis(grid=False, ticks=False, domain=False)
    base = alt.Chart().encode(x_encoding, row)
    text = base.mark_text(align="left", dx=5).encode(text="text:N")
    bars = base.mark_bar(height=ROW - 8).encode(alt.Color("colour:N", scale=None))
    return alt.layer(bars, text, data=table).properties(height=ROW * table["input"].nunique())


def tornado_chart(tornado: Tornado) -> alt.TopLevelMixin:
    """Return how far each factor moves a result from its base, the widest first."""
    swings = tornado.swings[: 2 * MAX_ROWS]
    rows = [
        (
            _short(swing.factor),
            end,
            tornado.base,
            colour,
            side,
            str(at) if end != tornado.base else "",
        )
        for swing in swings
        for end, at, colour, side in (
            (swing.low, swing.low_at, BLUE, -1),
            (swing.high, swing.high_at, ORANGE, 1),
        )
    ]
    table = pd.DataFrame(rows, columns=["factor", "end", "base", "colour", "side", "text"])
    row = alt.Y("factor:N", sort=None, title=None).axis(grid=False, ticks=False, domain=False)
    x_encoding = alt.X("end:Q", title=subject_of(tornado)).scale(zero=False, padding=50)
    bars = (
        alt.Chart(table)
        .mark_bar(height=ROW - 6)
        .encode(row, x_encoding, alt.X2("base"), alt.Color("colour:N", scale=None))
    )
    texts = [
        alt.Chart(table[table["side"] == side])
        .mark_text(align="left" if side > 0 else "right", dx=5 * side)
        .encode(row, x_encoding, text="text:N")
        for side in (-1, 1)
    ]
    line = alt.Chart().mark_rule(color=INK, strokeWidth=1).encode(alt.XDatum(tornado.base))
    title = alt.Title(
        "One factor at a time", subtitle=["means; beside each bar, the factor's value"]
    )
    return alt.layer(bars, line, *texts).properties(
        width=400, height=ROW * len(swings), title=title
    )


def _short(key: str) -> str:
    return key.removeprefix("parameters.")
