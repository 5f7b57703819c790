"""Charts of two metrics at once: one against the other, and the best point at each price."""

from __future__ import annotations

import altair as alt
import pandas as pd

from quorumlab.sim_core.figures.charts.theme import GREY, PAPER, Colours
from quorumlab.sim_core.figures.tables.axes import metric_label
from quorumlab.sim_core.inference.tradeoffs import TradeOff
from quorumlab.sim_core.settings.metrics.meanings import Meanings

MAX_NAMED = 12
MAX_DOTS = 300
MAX_CURVES = 8


def plane(found: TradeOff, meanings: Meanings, colours: Colours) -> alt.TopLevelMixin:
    """Return each point's cost over its effect, with the frontier and the first draws."""
    cost, effect = (metric_label(name, meanings.of(name)) for name in found.metrics)
    rows = [
        (
            option.label,
            *found.means(option),
            colours[option.label],
            PAPER if option.dominated_by else colours[option.label],
            option.is_on_frontier if found.is_priced else not option.dominated_by,
        )
        for option in found.options
    ]
    table = pd.DataFrame(rows, columns=["label", "cost", "effect", "colour", "fill", "is_best"])
    x_encoding = alt.X("effect:Q", title=effect.axis).scale(zero=False, padding=30)
    y_encoding = alt.Y("cost:Q", title=cost.axis).scale(zero=False, padding=20)
    colour = alt.Color("colour:N", scale=None)
    base = alt.Chart(table).encode(x_encoding, y_encoding)
    layers = [
        alt.Chart(table[table["is_best"]])
        .mark_line(color=GREY, strokeWidth=1.5)
        .encode(x_encoding, y_encoding),
        base.mark_point(size=110, strokeWidth=2, opacity=1).encode(
            colour, alt.Fill("fill:N", scale=None)
        ),
    ]
    named = table if len(table) <= MAX_NAMED else table[table["is_best"]][:MAX_NAMED]
    layers.append(alt.Chart(named).mark_text(dy=-14).encode(x_encoding, y_encoding, text="label:N"))
    notes = ["means; hollow: dominated"]
    if 0 < len(found.draws) <= MAX_CURVES:
        dots = [
            pd.DataFrame(
                {
                    "cost": values[0, :MAX_DOTS],
                    "effect": values[1, :MAX_DOTS],
                    "colour": colours[label],
                }
            )
            for label, values in found.draws.items()
        ]
        layers.insert(
            0,
            alt.Chart(pd.concat(dots))
            .mark_circle(size=12, opacity=0.25)
            .encode(x_encoding, y_encoding, colour),
        )
        notes[0] += f"; small dots: {len(dots[0])} draws"
    title = alt.Title(f"{cost.title} against {effect.title}", subtitle=notes)
    return alt.layer(*layers).properties(width=400, height=260, title=title)


def chances_by_price(found: TradeOff, meanings: Meanings, colours: Colours) -> alt.TopLevelMixin:
    """Return each point's chance of being best at each price: the acceptability curves."""
    cost, effect = (metric_label(name, meanings.of(name)) for name in found.metrics)
    likely = sorted(found.chances, key=lambda label: -found.chances[label].max())[:MAX_CURVES]
    labels = [label for label in found.chances if label in likely]
    parts = [
        pd.DataFrame({"price": found.prices, "chance": found.chances[label], "label": label})
        for label in labels
    ]
    has_few = found.prices is not None and len(found.prices) < MAX_NAMED
    lines = (
        alt.Chart(pd.concat(parts))
        .mark_line(point=has_few)
        .encode(
            alt.X("price:Q", title=f"price: {cost.axis} for a unit of {effect.title}").axis(
                grid=False
            ),
            alt.Y("chance:Q", title="share of draws").scale(domain=[0, 1]).axis(format="%"),
            **colours.series("label:N", labels),
        )
    )
    title = alt.Title(
        "Chance of being best", subtitle=["by what a unit of the effect is worth to you"]
    )
    chart: alt.Chart = lines.properties(width=400, height=220, title=title)
    return chart
