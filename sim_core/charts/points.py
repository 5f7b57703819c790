"""Charts of points: results, differences from a baseline, and a metric over the factors that vary."""

from __future__ import annotations

import math
from collections.abc import Sequence

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.comparison.explanations import ranking_rows, short_verdict
from quorumlab.sim_core.analysis.comparison.factors import Factor, PointResult, factors_of
from quorumlab.sim_core.analysis.comparison.formatting import digits_of
from quorumlab.sim_core.analysis.comparison.ranking import Ranking
from quorumlab.sim_core.analysis.comparison.verdicts import Comparison, Verdict, most_significant
from quorumlab.sim_core.analysis.events import are_events
from quorumlab.sim_core.analysis.measurements import per_measurement
from quorumlab.sim_core.analysis.per_draw import per_draw
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.charts.theme import (
    BLUE,
    GREY,
    INK,
    PAPER,
    Colours,
    drawable,
    heading,
    mean_table,
    metric_label,
    series,
)
from quorumlab.sim_core.metrics.meanings import Direction, Metric

MAX_POINTS = 40
MAX_RANKS = 20
MAX_DOTS = 100
"""Runs drawn per point. More would overlap and take seconds to draw."""
ROW = 26
MAX_BAND = 4.0
"""The shaded band is clipped to this multiple of the largest difference."""
MAX_CURVES = 8
MAX_LEVELS = 24
"""Maximum number of values of a factor in a heat map."""
MAX_PANELS = 8
SHIFT = 0.012
"""Distance between the marks of neighbouring curves, as a share of the axis."""
LOGARITHMIC = 100.0
"""An axis is logarithmic if its values span at least this ratio."""
X = "M-1,-1L1,1M-1,1L1,-1"
VERDICTS = {
    Verdict.BETTER: ("circle", True),
    Verdict.WORSE: (X, True),
    Verdict.HIGHER: ("triangle-right", True),
    Verdict.LOWER: ("triangle-left", True),
    Verdict.NO_DIFFERENCE: ("square", False),
    Verdict.TOO_FEW: ("diamond", False),
    Verdict.UNCERTAIN: ("diamond", False),
    Verdict.INCOMPLETE: ("diamond", False),
    Verdict.UNTESTED: ("diamond", False),
    Verdict.EQUAL: ("square", True),
}
"""The shape of each verdict's marker, and whether it is filled. Its colour is that of its point."""


def values_of(runs: Sequence[RunRecord], metric: str) -> pd.DataFrame:
    """Return the columns `label` and `value`, with a row per run, or per measurement that runs share."""
    runs = per_measurement(runs, metric)
    values = pd.Series([run.metrics.get(metric) for run in runs])
    return pd.DataFrame({"label": [run.label for run in runs], "value": drawable(values)})


def intervals(
    runs: Sequence[RunRecord], metrics: Sequence[str], colours: Colours
) -> alt.TopLevelMixin:
    """Return mean, interval and single values of each point's runs, a panel for each metric."""
    every = list(dict.fromkeys(run.label for run in runs))
    labels, meanings = every[:MAX_POINTS], meanings_of(runs)
    has_draws = all(run.drawn for run in runs)
    runs = per_draw([run for run in runs if run.label in labels])
    titles = [metric_label(metric, meanings.of(metric)).axis for metric in metrics]
    parts = []
    for metric, title in zip(metrics, titles, strict=True):
        values = values_of(runs, metric)
        dots = values.groupby("label").head(MAX_DOTS)
        means = mean_table(values, meanings.of(metric), ["label"])
        if has_draws and not are_events(values["value"]):
            ends = (
                values.groupby("label")["value"]
                .quantile(np.array([0.025, 0.975]))
                .unstack()
                .loc[means["label"]]
            )
            means["low"], means["high"] = ends.to_numpy().T
        both = pd.concat([means, dots])
        parts.append(both.assign(title=title if titles.count(title) == 1 else metric))
    table = pd.concat(parts).dropna(subset=["mean", "value"], how="all")
    row = alt.Y("label:N", sort=labels, title=None).axis(grid=False, ticks=False, domain=False)
    table["colour"] = table["label"].map(colours.__getitem__)
    base = alt.Chart().encode(row, alt.Color("colour:N", scale=None))
    across = alt.X("mean:Q", title=None).scale(zero=False, nice=False, padding=8).axis(tickCount=3)
    layers = [
        base.mark_circle(size=18, opacity=0.35, yOffset=7).encode(alt.X("value:Q")),
        base.mark_rule(yOffset=-3).encode(alt.X("low:Q"), alt.X2("high")),
        base.mark_circle(size=70, opacity=1, yOffset=-3).encode(across),
    ]
    panel = alt.layer(*layers, data=table).properties(width=165, height=ROW * len(labels))
    kind, what = ("range", "draws") if has_draws else ("interval", "runs")
    single = f"single {what}" if len(dots) == len(values) else f"the first {MAX_DOTS} {what}"
    notes = [f"mean with 95 % {kind}", f"small dots: {single}"]
    notes += [f"the first {len(labels)} of {len(every)} points"] * (len(labels) < len(every))
    chart: alt.FacetChart = (
        panel.facet(alt.Facet("title:N", sort=list(dict.fromkeys(table["title"]))), columns=5)
        .resolve_scale(x="independent")
        .properties(
            title=alt.Title(
                "Results by point", subtitle=notes if len(metrics) == 1 else ["; ".join(notes)]
            )
        )
    )
    return chart


def effects(comparisons: Sequence[Comparison], colours: Colours) -> alt.TopLevelMixin | None:
    """Return the differences of points from a baseline in one metric, with intervals and verdicts.

    None where no difference is defined or all are zero.
    """
    columns = ["point", "difference", "low", "high", "band", "text", "colour", "shape", "fill"]
    rows = [
        (c.point, found.difference, *(c.spread or (found.ci_low, found.ci_high))[:2], c.smallest_effect or 0.0, short_verdict(c), colours[c.point], shape, colours[c.point] if is_filled else PAPER)
        for c in most_significant(comparisons, MAX_POINTS)
        if (found := c.found).difference is not None
        for shape, is_filled in [VERDICTS[c.verdict]]
    ]  # fmt: skip
    table = pd.DataFrame(rows, columns=columns).astype(dict.fromkeys(columns[1:5], float))
    table = table.assign(**{name: drawable(table[name]) for name in columns[1:5]})
    largest = np.nanmax(table[["difference", "low", "high"]].abs().to_numpy(), initial=0.0)
    if not table["difference"].any():
        return None
    table["band"] = table["band"].clip(upper=MAX_BAND * float(largest))
    first = comparisons[0]
    metric, baseline = metric_label(first.metric, first.meaning), first.baseline
    better = {Direction.HIGHER: " (better →)", Direction.LOWER: " (← better)"}
    title = f"difference from {baseline}{better.get(metric.better, '')}"
    row = alt.Y("point:N", sort=None, title=None).axis(grid=False, ticks=False, domain=False)
    base = alt.Chart(table.assign(minus=-table["band"])).encode(row)
    colour = alt.Color("colour:N", scale=None)
    marker = base.mark_point(size=90, strokeWidth=2, opacity=1).encode(
        alt.Fill("fill:N", scale=None), alt.Shape("shape:N", scale=None), colour, x="difference:Q"
    )
    layers = [
        base.mark_bar(height=ROW, color=GREY, opacity=0.1).encode(
            alt.X("minus:Q", title=title), alt.X2("band")
        ),
        alt.Chart().mark_rule(color=INK, strokeWidth=1).encode(alt.XDatum(0)),
        base.mark_rule().encode(alt.X("low:Q"), alt.X2("high"), colour),
        marker,
        base.mark_text(align="left", dx=8).encode(alt.XValue(270), text="text:N"),  # type: ignore[no-untyped-call]
    ]
    name = alt.Title(
        metric.title,
        subtitle=[f"95 % {'range' if first.spread else 'interval'}; shaded: too small to matter"],
    )
    return alt.layer(*layers).properties(width=270, height=ROW * len(table), title=name)


def standings(ranking: Ranking, colours: Colours) -> alt.TopLevelMixin:
    """Return how far each point is behind the best mean, and which points could be the best."""
    shown = ranking.standings[:MAX_RANKS]
    table = pd.DataFrame(shown).assign(
        text=[f"{mean}: {status}" for _, _, mean, _, status in ranking_rows(ranking)[:MAX_RANKS]],
        colour=[colours[standing.label] for standing in shown],
        fill=[colours[s.label] if s.can_be_best else PAPER for s in shown],
    )
    table = table.assign(**{name: drawable(table[name]) for name in ("behind", "low", "high")})
    row = alt.Y("label:N", sort=list(table["label"]), title=None)
    base = alt.Chart(table).encode(row.axis(grid=False, ticks=False, domain=False))
    colour = alt.Color("colour:N", scale=None)
    across = alt.X("behind:Q", title=f"difference from {shown[0].label}").scale(padding=10)
    layers = [
        alt.Chart().mark_rule(color=INK, strokeWidth=1).encode(alt.XDatum(0)),
        base.mark_rule().encode(alt.X("low:Q"), alt.X2("high"), colour),
        base.mark_point(size=80, opacity=1).encode(across, colour, alt.Fill("fill:N", scale=None)),
        base.mark_text(align="left", dx=8).encode(alt.XValue(340), text="text:N"),  # type: ignore[no-untyped-call]
    ]
    kind = "unadjusted intervals" if shown[0].chance_best is None else "their ranges"
    note = f"differences with {kind}; on the right, the means"
    if len(shown) < len(ranking.standings):
        note += f"; the first {len(shown)} of {len(ranking.standings):,} points"
    name = f"Ranking: {metric_label(ranking.metric, ranking.meaning).title}"
    title = alt.Title(name, subtitle=[note])
    return alt.layer(*layers).properties(width=340, height=ROW * len(shown), title=title)


def over_factors(
    runs: Sequence[RunRecord], name: str, points: Sequence[PointResult]
) -> dict[str, alt.TopLevelMixin]:
    """Return charts of a metric over the factors that vary, by the names of their files.

    A grid of one or two factors gets curves and a heat map. Other designs get one panel per
    factor. A single categorical factor gets no chart.
    """
    factors = sorted(factors_of(points), key=lambda f: (f.is_number, len(f.levels)), reverse=True)
    has_axis = bool(factors) and factors[0].is_number and len(factors[0].levels) > 2
    if not has_axis and len(factors) < 2:
        return {}
    labels = [point.label for point in points]
    metric = metric_label(name, meanings_of(runs).of(name))
    table = mean_table(values_of(runs, name), metric, ["label"]).dropna(subset="mean")
    for number, factor in enumerate(factors):
        values = factor.values if factor.is_number else map(factor.text, factor.values)
        table[f"f{number}"] = table["label"].map(dict(zip(labels, values, strict=True)))
    if table["mean"].nunique() < 2:
        return {}
    charts: dict[str, alt.TopLevelMixin] = {}
    others = factors[1:]
    n_cells = math.prod(len(factor.levels) for factor in factors)
    if len(factors) <= 2 and n_cells / 2 < len(points) <= n_cells:
        if has_axis and all(len(factor.levels) <= MAX_CURVES for factor in others):
            charts[f"over_{name}"] = curves(table, metric, factors)
        if others and max(len(factor.levels) for factor in factors) <= MAX_LEVELS:
            charts[f"map_{name}"] = heat_map(table, metric, factors)
    return charts or {f"factors_{name}": panels(table, metric, factors[:MAX_PANELS])}


def curves(table: pd.DataFrame, metric: Metric, factors: Sequence[Factor]) -> alt.TopLevelMixin:
    """Return a metric over a number, with a curve for each value of the second factor, if any."""
    across, *others = factors
    names, title = [metric.title], None
    table = table.assign(curve=metric.title)
    if others:
        names, title = [*map(others[0].text, others[0].levels)], others[0].name
        table["curve"] = table["f1"].map(others[0].text)
    is_log = across.levels[0] > 0 and across.levels[-1] / across.levels[0] >= LOGARITHMIC
    places = np.log(table["f0"]) if is_log else table["f0"]
    aside = table["curve"].map(names.index) - (len(names) - 1) / 2
    places = places + aside * SHIFT * np.ptp(places)
    table["at"] = np.exp(places) if is_log else places
    scale = alt.Scale(type="log" if is_log else "linear", zero=False, nice=False, padding=12)
    ticks = list(across.levels) if len(across.levels) <= MAX_CURVES else alt.Undefined
    styles = series("curve:N", names, title)
    base = alt.Chart(table).encode(
        alt.X("at:Q", title=across.name, scale=scale).axis(grid=False, values=ticks),
        styles["color"],
    )
    up = alt.Y("mean:Q", title=metric.axis).scale(zero=False)
    line = base.mark_line(point=alt.OverlayMarkDef(size=45)).encode(up, styles["strokeDash"])
    bars = base.mark_rule(strokeWidth=1.5, opacity=0.7).encode(alt.Y("low:Q"), alt.Y2("high"))
    name = heading(metric, table, "mean with 95 % interval")
    return alt.layer(bars, line).properties(width=400, height=220, title=name)


def heat_map(table: pd.DataFrame, metric: Metric, factors: Sequence[Factor]) -> alt.TopLevelMixin:
    """Return the means of a metric for each pair of values of two factors."""
    across, down = factors
    low, high = table["mean"].min(), table["mean"].max()
    digits = min(5, digits_of((high - low) / 10))
    cells = table.assign(
        across=table["f0"].map(across.text),
        down=table["f1"].map(down.text),
        text=[f"{mean:,.{digits}f}" for mean in table["mean"]],
        ink=np.where(table["mean"] > low + 0.55 * (high - low), "black", "white"),
    )
    base = alt.Chart(cells).encode(
        alt.X("across:N", title=across.name, sort=[*map(across.text, across.levels)]).axis(ticks=False, domain=False, labelAngle=0),
        alt.Y("down:N", title=down.name, sort=[*map(down.text, down.levels)]).axis(ticks=False, domain=False),
    )  # fmt: skip
    fill = alt.Fill("mean:Q", legend=None).scale(scheme="viridis")
    text = base.mark_text().encode(alt.Text("text:N"), alt.Color("ink:N", scale=None))
    title = heading(metric, table, "means")
    chart = alt.layer(base.mark_rect(stroke="white").encode(fill), text)
    return chart.properties(width=alt.Step(62), height=alt.Step(34), title=title)


def panels(table: pd.DataFrame, metric: Metric, factors: Sequence[Factor]) -> alt.TopLevelMixin:
    """Return a metric over each of many factors: a dot for each point."""
    charts = []
    for index, factor in enumerate(factors):
        kind = "Q" if factor.is_number else "N"
        across = alt.X(f"f{index}:{kind}", title=factor.name)
        across = across.scale(zero=False) if factor.is_number else across
        up = alt.Y("mean:Q", title=metric.axis if index % 3 == 0 else None)
        base = alt.Chart(table).encode(across.axis(grid=False, tickCount=4), up.scale(zero=False))
        bars = base.mark_rule(strokeWidth=1, opacity=0.4, color=BLUE).encode(
            alt.Y("low:Q"), alt.Y2("high")
        )
        dots = base.mark_circle(size=45, opacity=0.8, color=BLUE)
        charts.append(alt.layer(bars, dots).properties(width=220, height=170))
    title = heading(metric, table, "a dot for each point, with its 95 % interval")
    return alt.concat(*charts, columns=3, title=title)
