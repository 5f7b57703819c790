"""Charts of a calibration: the data over its predictions, and priors against posteriors."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from itertools import combinations
from typing import Any

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.figures.charts.sections import Section
from quorumlab.sim_core.figures.charts.theme import GREY, INK
from quorumlab.sim_core.figures.colours import BLUE
from quorumlab.sim_core.methods.calibration.findings import Calibration, Estimate, short
from quorumlab.sim_core.settings.factors import Factor, values_at

MAX_SERIES = 6
MAX_ROWS = 20
MAX_PARAMETERS = 16
MAX_PAIRS = 6
MAX_DOTS = 600
N_BINS = 30
BANDS = "median, and the central 50 % and 95 % of what fresh runs predict"


def calibration_sections(found: Calibration) -> Iterator[Section]:
    """Yield the charts. The first shows how well the model fits."""
    table = pd.DataFrame(map(asdict, found.predictions))
    fits: list[alt.TopLevelMixin] = []
    if len(table):
        is_series = table["step"].notna() & table["metric"].duplicated(keep=False)
        names = list(dict.fromkeys(table.loc[is_series, "metric"]))[:MAX_SERIES]
        fits += [_over_time(table[is_series & (table["metric"] == n)], found) for n in names]
        fits += [] if is_series.all() else [_single_values(table[~is_series][:MAX_ROWS])]
    if fits:
        yield "Ranking", {"fit": fits[0]}
        yield "More of the data", {f"fit_{n}": chart for n, chart in enumerate(fits[1:], 2)}
    yield "Parameters", {"posterior": _posteriors(found), **_pairs(found)}


def _over_time(table: pd.DataFrame, found: Calibration) -> alt.TopLevelMixin:
    name = str(table["metric"].iloc[0]).replace("_", " ")
    across = alt.X("time:Q", title=found.time).scale(nice=False, zero=False, padding=8)
    base = alt.Chart(table).encode(across.axis(grid=False, format="~g"))
    layers = [
        base.mark_area(opacity=0.18, color=BLUE).encode(
            alt.Y("p2_5:Q", title=name).scale(zero=False), alt.Y2("p97_5")
        ),
        base.mark_area(opacity=0.3, color=BLUE).encode(alt.Y("p25:Q"), alt.Y2("p75")),
        base.mark_line(color=BLUE).encode(alt.Y("p50:Q")),
        base.mark_circle(color=INK, opacity=1, size=40 if len(table) < 60 else 10).encode(
            alt.Y("observed:Q")
        ),
    ]
    title = alt.Title(f"{name}: data and fit", subtitle=["dots: the data", f"blue: {BANDS}"])
    return alt.layer(*layers).properties(width=440, height=240, title=title)


def _single_values(table: pd.DataFrame) -> alt.TopLevelMixin:
    """Return a small panel for each value, since they need not share a unit."""
    panels = []
    for _, own in table.groupby("metric", sort=False):
        base = alt.Chart(own).encode(alt.Y("metric:N", title=None).axis(ticks=False, domain=False))
        across = alt.X("p2_5:Q", title=None).scale(zero=False, padding=8).axis(grid=False)
        layers = [
            base.mark_bar(opacity=0.18, color=BLUE, size=14).encode(across, alt.X2("p97_5")),
            base.mark_bar(opacity=0.3, color=BLUE, size=14).encode(alt.X("p25:Q"), alt.X2("p75")),
            base.mark_tick(color=BLUE, thickness=2, size=14).encode(alt.X("p50:Q")),
            base.mark_circle(color=INK, opacity=1, size=50).encode(alt.X("observed:Q")),
        ]
        panels.append(alt.layer(*layers).properties(width=380, height=22))
    title = alt.Title("Data and fit", subtitle=["dots: the data", f"blue: {BANDS}"])
    return alt.vconcat(*panels, title=title, spacing=8)


def _posteriors(found: Calibration) -> alt.TopLevelMixin:
    panels = [
        _posterior(each, found.priors[each.key], found.draws[each.key])
        for each in found.estimates[:MAX_PARAMETERS]
    ]
    title = alt.Title("Before and after the data", subtitle=["grey: prior; blue: posterior"])
    return alt.concat(*panels, columns=4, title=title)


def _posterior(estimate: Estimate, prior: Factor, draws: Sequence[Any]) -> alt.LayerChart:
    """Return two histograms. The prior's is cut off where the posterior would be too narrow to see."""
    name = short(estimate.key)
    up = alt.Y("share:Q", axis=None).stack(None)
    if estimate.shares:
        table = pd.DataFrame({"value": list(estimate.shares), "share": estimate.shares.values()})
        across = alt.X("value:N", title=name, sort=None).axis(labelAngle=0)
        bars = [
            alt.Chart(table.assign(share=1 / len(table))).mark_bar(color=GREY, opacity=0.3),
            alt.Chart(table).mark_bar(color=BLUE, opacity=0.7),
        ]
        return alt.LayerChart(layer=[b.encode(across, up) for b in bars], width=190, height=110)
    before = np.array(values_at(prior, np.linspace(0.00005, 0.99995, 10_000).tolist()))
    low, high = np.quantile(draws, [0.001, 0.999])
    reach = 2 * (high - low) or 1.0
    start = min(low, max(np.quantile(before, 0.005), low - reach))
    end = max(high, min(np.quantile(before, 0.995), high + reach))
    layers = []
    for values, colour, opacity, ends in (
        (before, GREY, 0.3, (start, end)),
        (np.array(draws), BLUE, 0.7, (low, high)),
    ):
        edges = (
            np.linspace(*ends, N_BINS + 1) if ends[0] < ends[1] else ends[0] + np.array([0, 1e-3])
        )
        if getattr(prior, "integer", False):
            width = np.ceil((ends[1] - ends[0] + 1) / N_BINS)
            edges = np.arange(np.floor(ends[0]) - 0.5, ends[1] + width, width)
        shares = np.histogram(values, edges)[0] / len(values) / np.diff(edges)
        table = pd.DataFrame({"value": edges, "share": [*shares, shares[-1]]})
        area = alt.Chart(table).mark_area(color=colour, opacity=opacity, interpolate="step-after")
        along = (
            alt.X("value:Q", title=name).scale(zero=False, nice=False).axis(grid=False, tickCount=4)
        )
        layers.append(area.encode(along, up))
    return alt.LayerChart(layer=layers, width=190, height=110)


def _pairs(found: Calibration) -> dict[str, alt.TopLevelMixin]:
    """Return draws of the pairs of parameters that depend most on each other."""
    numbers = [each.key for each in found.estimates if each.sd and not each.is_noise]
    table = pd.DataFrame({key: found.draws[key] for key in numbers})
    strength = table.corr(method="spearman").abs()
    pairs = sorted(combinations(numbers, 2), key=lambda pair: -strength[pair[0]][pair[1]])
    panels = [
        alt.Chart(pd.DataFrame({"x": table[a], "y": table[b]})[:MAX_DOTS])
        .mark_circle(color=BLUE, opacity=0.3, size=14)
        .encode(
            alt.X("x:Q", title=short(a)).scale(zero=False).axis(tickCount=4),
            alt.Y("y:Q", title=short(b)).scale(zero=False).axis(tickCount=4),
        )
        .properties(width=190, height=150)
        for a, b in pairs[:MAX_PAIRS]
    ]
    title = alt.Title("Parameters together", subtitle=["draws from the posterior"])
    return {"pairs": alt.concat(*panels, columns=3, title=title)} if panels else {}
