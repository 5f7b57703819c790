"""Charts of points: results, differences from a baseline, and rankings."""

from __future__ import annotations

import math
from collections.abc import Sequence

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.answers.comparisons.rankings import mean_texts, status_texts
from quorumlab.sim_core.answers.comparisons.tables import short_verdict
from quorumlab.sim_core.figures.charts.theme import GREY, INK, PAPER, Colours
from quorumlab.sim_core.figures.tables.axes import drawable, full_title, metric_label
from quorumlab.sim_core.figures.tables.source import Source
from quorumlab.sim_core.figures.tables.values import values_of
from quorumlab.sim_core.inference.comparison import Comparison, most_significant
from quorumlab.sim_core.inference.ranking import Ranking
from quorumlab.sim_core.inference.verdicts import Verdict
from quorumlab.sim_core.results.means.per_draw import per_draw
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.settings.metrics.meanings import Direction

MAX_POINTS = 40
MAX_OF_SWEEP = 16
"""A sweep shows fewer points here, because the charts over its factors have all of them."""
MAX_RANKS = 20
MAX_DOTS = 100
"""Runs drawn per point. More would overlap and take seconds to draw."""
ROW = 26
MAX_BAND = 4.0
"""The shaded band is clipped to this multiple of the largest difference."""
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


def evenly(labels: Sequence[str], n: int) -> list[str]:
    """Return at most `n` evenly spaced labels, including the first and the last."""
    return [
        labels[round(position)] for position in np.linspace(0, len(labels) - 1, min(n, len(labels)))
    ]


def _most_points(colours: Colours) -> int:
    return MAX_OF_SWEEP if colours.are_alike else MAX_POINTS


def intervals(source: Source, metrics: Sequence[str], colours: Colours) -> alt.TopLevelMixin:
    """Return mean, interval and single values of each point's runs, a panel for each metric."""
    runs: Sequence[RunRecord] = source.finished
    all_labels = list(dict.fromkeys(run.label for run in runs))
    labels = all_labels
    meanings = meanings_of(runs)
    if colours.are_alike or meanings.outcomes:  # the answer names the constants
        metrics = [
            metric for metric in metrics if len({run.metrics.get(metric) for run in runs}) > 1
        ] or metrics
    if len(all_labels) > _most_points(colours):
        ordered = values_of(runs, metrics[0]).groupby("label")["value"].mean().sort_values()
        labels = evenly(ordered.index.tolist(), _most_points(colours))
    has_draws = all(run.drawn for run in runs)
    runs = per_draw([run for run in runs if run.label in labels])
    titles = [full_title(metric, meanings) for metric in metrics]
    parts = []
    has_all_dots = True
    for metric, title in zip(metrics, titles, strict=True):
        values = values_of(runs, metric)
        values["value"] = drawable(values["value"])
        dots = values.groupby("label").head(MAX_DOTS)
        has_all_dots = has_all_dots and len(dots) == len(values)
        means = _means(source, metric, labels, is_never_negative=values["value"].min() >= 0)
        means_and_dots = pd.concat([means, dots])
        parts.append(means_and_dots.assign(title=title if titles.count(title) == 1 else metric))
    table = pd.concat(parts).dropna(subset=["mean", "value"], how="all")
    row = alt.Y("label:N", sort=labels, title=None).axis(grid=False, ticks=False, domain=False)
    table["colour"] = table["label"].map(colours.__getitem__)
    base = alt.Chart().encode(row, alt.Color("colour:N", scale=None))
    x_encoding = (
        alt.X("mean:Q", title=None).scale(zero=False, nice=False, padding=8).axis(tickCount=3)
    )
    layers = [
        base.mark_circle(size=18, opacity=0.35, yOffset=7).encode(alt.X("value:Q")),
        base.mark_rule(yOffset=-3).encode(alt.X("low:Q"), alt.X2("high")),
        base.mark_circle(size=70, opacity=1, yOffset=-3).encode(x_encoding),
    ]
    panel = alt.layer(*layers, data=table).properties(width=165, height=ROW * len(labels))
    kind, noun = ("range", "draws") if has_draws else ("interval", "runs")
    single = f"single {noun}" if has_all_dots else f"the first {MAX_DOTS} {noun}"
    notes = [f"mean with 95 % {kind}", f"small dots: {single}"]
    if len(labels) < len(all_labels):
        notes.append(f"{len(labels)} of {len(all_labels)} points, from the lowest to the highest")
    columns = math.ceil(len(metrics) / math.ceil(len(metrics) / 5))
    chart: alt.FacetChart = (
        panel.facet(alt.Facet("title:N", sort=list(dict.fromkeys(table["title"]))), columns=columns)
        .resolve_scale(x="independent")
        .properties(
            title=alt.Title(
                "Results by point", subtitle=notes if len(metrics) == 1 else ["; ".join(notes)]
            )
        )
    )
    return chart


def _means(
    source: Source, metric: str, labels: Sequence[str], *, is_never_negative: bool
) -> pd.DataFrame:
    """Return the means of some points, each with the range of its draws or else its interval."""
    means = source.means(metric)
    rows = []
    for label in labels:
        estimate = means[label]
        has_range = estimate.range_low is not None
        ends = (
            (estimate.range_low, estimate.range_high)
            if has_range
            else (estimate.ci_low, estimate.ci_high)
        )
        rows.append((estimate.mean, *ends))
    mean, low, high = drawable(np.array(rows, dtype=float)).T
    if is_never_negative:
        low = low.clip(min=0)
    if source.meanings.of(metric).is_share:
        high = high.clip(max=1)
    sizes = [means[label].n for label in labels]
    return pd.DataFrame({"label": labels, "mean": mean, "low": low, "high": high, "n": sizes})


def effects(comparisons: Sequence[Comparison], colours: Colours) -> alt.TopLevelMixin | None:
    """Return the differences of points from a baseline in one metric, with intervals and verdicts.

    Return None if no difference is defined, or if all differences are zero.
    """
    columns = ["point", "difference", "low", "high", "band", "text", "colour", "shape", "fill"]
    rows = [
        (comparison.point, estimate.difference, *(comparison.spread or (estimate.ci_low, estimate.ci_high))[:2], comparison.smallest_effect or 0.0, short_verdict(comparison), colours[comparison.point], shape, colours[comparison.point] if is_filled else PAPER)
        for comparison in most_significant(comparisons, _most_points(colours))
        if (estimate := comparison.found).difference is not None
        for shape, is_filled in [VERDICTS[comparison.verdict]]
    ]  # fmt: skip
    table = pd.DataFrame(rows, columns=columns).astype(dict.fromkeys(columns[1:5], float))
    table = table.assign(**{name: drawable(table[name]) for name in columns[1:5]})
    largest = np.nanmax(table[["difference", "low", "high"]].abs().to_numpy(), initial=0.0)
    if not table["difference"].any():
        return None
    table["band"] = table["band"].clip(upper=MAX_BAND * float(largest))
    first = comparisons[0]
    metric = metric_label(first.metric, first.meaning)
    baseline = first.baseline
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
    kind = "range" if first.spread else "interval"
    notes = [f"95 % {kind}; shaded: too small to matter"]
    if len(comparisons) > _most_points(colours):
        notes.append(f"the clearest {len(table)} of {len(comparisons):,} differences")
    name = alt.Title(metric.title, subtitle=notes)
    return alt.layer(*layers).properties(width=270, height=ROW * len(table), title=name)


def standings(ranking: Ranking, colours: Colours) -> alt.TopLevelMixin:
    """Return how far each point is behind the best mean, and which points could be the best."""
    shown = ranking.standings[:MAX_RANKS]
    means = mean_texts(ranking)
    statuses = status_texts(ranking)
    table = pd.DataFrame(shown).assign(
        text=[f"{means[standing.label]}: {statuses[standing.label]}" for standing in shown],
        colour=[colours[standing.label] for standing in shown],
        fill=[colours[standing.label] if standing.can_be_best else PAPER for standing in shown],
    )
    table = table.assign(**{name: drawable(table[name]) for name in ("behind", "low", "high")})
    row = alt.Y("label:N", sort=list(table["label"]), title=None)
    base = alt.Chart(table).encode(row.axis(grid=False, ticks=False, domain=False))
    colour = alt.Color("colour:N", scale=None)
    x_encoding = alt.X("behind:Q", title=f"difference from {shown[0].label}").scale(padding=10)
    layers = [
        alt.Chart().mark_rule(color=INK, strokeWidth=1).encode(alt.XDatum(0)),
        base.mark_rule().encode(alt.X("low:Q"), alt.X2("high"), colour),
        base.mark_point(size=80, opacity=1).encode(
            x_encoding, colour, alt.Fill("fill:N", scale=None)
        ),
        base.mark_text(align="left", dx=8).encode(alt.XValue(340), text="text:N"),  # type: ignore[no-untyped-call]
    ]
    kind = "unadjusted intervals" if shown[0].chance_best is None else "their ranges"
    note = f"differences with {kind}; on the right, the means"
    if len(shown) < len(ranking.standings):
        note += f"; the first {len(shown)} of {len(ranking.standings):,} points"
    name = f"Ranking: {metric_label(ranking.metric, ranking.meaning).title}"
    title = alt.Title(name, subtitle=[note])
    return alt.layer(*layers).properties(width=340, height=ROW * len(shown), title=title)
