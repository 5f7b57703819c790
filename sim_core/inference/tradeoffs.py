"""Two metrics at once: dominated points, the cost per unit gained, and the best point by price."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any

import numpy as np

from quorumlab.sim_core.inference.claims import Caution, Cautions, Claim, worded
from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.over_draws import complete_draws
from quorumlab.sim_core.inference.pairing import mean_of
from quorumlab.sim_core.inference.uncertainty.frontier import (
    Option,
    by_price,
    options_of,
    price_interval,
    usual_prices,
)
from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.text.formatting import first_few, percent, plain, some, to_precision

MAX_DOMINATED = 2
MAX_STEPS = 4
MAX_TIED = 3
NO_ENDS = (-math.inf, math.inf)


@dataclass(frozen=True)
class TradeOff:
    """The points in two metrics.

    In `options`, both metrics are oriented so that less cost and more gain is better.
    """

    metrics: tuple[str, str]
    """The cost and the effect."""
    signs: tuple[int, int]
    """The signs that convert the options' numbers back into values of the metrics."""
    options: tuple[Option, ...]
    is_priced: bool
    """Whether the user has named the metrics as cost and effect."""
    certainty: dict[str, str | None]
    """For the first dominated points, words for how certain the dominance is."""
    draws: dict[str, Values] = field(default_factory=dict)
    """With uncertain inputs, each point's values of the two metrics `[2, draws]`."""
    prices: Values | None = None
    chances: dict[str, Values] = field(default_factory=dict)
    """Each point's chance of being best at these prices."""
    information: Values | None = None
    """The value of perfect information at these prices, in the unit of the cost."""
    cautions: Cautions = ()
    intervals: dict[str, tuple[float, float]] = field(default_factory=dict)
    """The confidence interval of each option's `cost_per_unit`."""
    alpha: float = 0.05
    is_shown: bool = False
    """Whether the runs show that one point is better in the cost, and another in the effect."""

    def price(self, option: Option) -> tuple[str, str]:
        """Return an option's cost per unit, rounded to suit its interval, and that interval."""
        price = option.cost_per_unit or 0.0
        low, high = self.intervals.get(option.label, (price, price))
        if high - low <= 1e-6 * abs(price):
            return plain(option.cost_per_unit), ""
        level = f"{percent(1 - self.alpha)} interval"
        if math.isinf(high):
            lower_bound = f"at least {to_precision(low, low)}, but " if low > 0 else ""
            return (
                f"about {to_precision(price, price)}",
                f"{level}: {lower_bound}there may be no gain",
            )
        below, above = (max(gap, 1e-6 * abs(price)) for gap in (price - low, high - price))
        ends = f"{to_precision(low, below)} to {to_precision(high, above)}"
        return to_precision(price, min(below, above)), f"{level} {ends}"

    @property
    def caution(self) -> str:
        """The cautions as text."""
        return worded(self.cautions)

    def means(self, option: Option) -> tuple[float, float]:
        """Return a point's means in the two metrics."""
        return self.signs[0] * option.cost + 0.0, self.signs[1] * option.gain + 0.0

    @property
    def claims(self) -> Iterator[Claim]:
        """The claims about the trade-off."""
        cost, effect = self.metrics
        dominated = [
            (option.label, option.dominated_by) for option in self.options if option.dominated_by
        ]
        places: dict[tuple[float, float], list[Option]] = {}
        for option in (option for option in self.options if option.is_on_frontier):
            places.setdefault((option.cost, option.gain), []).append(option)
        frontier = [tied[:MAX_TIED] for tied in places.values()]
        priced = [tied for tied in frontier if tied[0].cost_per_unit is not None]
        if self.is_priced and priced:
            shown = [frontier[0], *priced[:MAX_STEPS]]
            names = [" or ".join(option.label for option in tied) for tied in shown]
            steps = []
            for tied, cheaper, name in zip(priced, names, names[1:], strict=False):
                price, interval = self.price(tied[0])
                step = f"{price} from {cheaper} to {name}"
                steps.append(f"{step} ({interval})" if interval else step)
            how = "gained" if self.signs[1] > 0 else "avoided"
            more = f"; and {len(priced) - MAX_STEPS} more steps" if priced[MAX_STEPS:] else ""
            named = tuple(option.label for tied in shown for option in tied)
            yield Claim(f"each unit of {effect} {how} costs {'; then '.join(steps)}{more}", named)
        undominated = [option for option in self.options if not option.dominated_by]
        trading = []
        if not self.is_priced and len(self.options) > 2 and self.is_shown:
            labels = [option.label for option in undominated]
            trading = [Claim(f"{some(labels)} trade {cost} against {effect}", first_few(labels))]
        # Among many dominated points, the first two are an arbitrary choice and must not lead.
        has_many_dominated = len(dominated) > MAX_DOMINATED
        first = [pair for pair in dominated[:MAX_DOMINATED] if self.certainty[pair[0]] is not None]
        if has_many_dominated and trading:
            yield from trading
        elif has_many_dominated and first and not self.is_priced:
            labels = [option.label for option in undominated]
            yield Claim(
                f"on average, every point except {some(labels)} is dominated in {cost} and {effect}",
                first_few(labels),
            )
        for label, winner in first:
            yield Claim(
                f"{label} is dominated: on average, {winner} is at least as good "
                f"in both {cost} and {effect}{self.certainty[label]}",
                (label, winner),
            )
        rest = [label for label, _ in dominated[MAX_DOMINATED:]]
        if rest:
            words = "also dominated" if first else "dominated"
            yield Claim(f"{words} on average: {some(rest)}", first_few(rest))
        off_frontier = [option.label for option in undominated if not option.is_on_frontier]
        if self.is_priced and off_frontier:
            yield Claim(
                f"at no price is the best on average: {some(off_frontier)}", first_few(off_frontier)
            )
        if not has_many_dominated:
            yield from trading

    def to_json(self) -> dict[str, Any]:
        """Return the trade-off as JSON-compatible values."""
        points = [
            {
                "label": option.label,
                **dict(zip(("cost", "effect"), self.means(option), strict=True)),
                "dominated_by": option.dominated_by,
                "is_on_frontier": option.is_on_frontier,
                "cost_per_unit": option.cost_per_unit if self.is_priced else None,
                **{
                    f"cost_per_unit_ci_{side}": end if math.isfinite(end) else None
                    for side, end in zip(
                        ("low", "high"), self.intervals.get(option.label, NO_ENDS), strict=True
                    )
                },
            }
            for option in self.options
        ]
        return {
            "cost": self.metrics[0],
            "effect": self.metrics[1],
            "points": points,
            "caution": self.caution or None,
            "prices": None if self.prices is None else self.prices.tolist(),
            "chance_best": {label: chances.tolist() for label, chances in self.chances.items()},
            "value_of_information": None if self.information is None else self.information.tolist(),
        }


def tradeoff_of(
    cost: Column, effect: Column, *, has_draws: bool, prices: Sequence[float] | None
) -> TradeOff | None:
    """Return the trade-off of two metrics that have a direction.

    Args:
        cost: The metric that counts as the cost.
        effect: The metric that counts as the effect.
        has_draws: Whether the runs are draws of uncertain inputs.
        prices: The prices per unit of the effect, or None if the metrics are not priced. If it is
            empty, `usual_prices` chooses the prices.
    """
    signs = -cost.sign, effect.sign
    labels = [label for label in cost.finite if label in effect.finite]
    if len(labels) < 2:
        return None
    keys, values = complete_draws([cost, effect], labels if has_draws else [])
    draws = {label: values[:, index] for index, label in enumerate(labels)} if keys else {}
    samples = {
        label: list(draws[label]) if draws else [cost.finite[label], effect.finite[label]]
        for label in labels
    }
    options = options_of(
        {
            label: (signs[0] * mean_of(samples[label][0]), signs[1] * mean_of(samples[label][1]))
            for label in labels
        }
    )
    sizes = [
        (len(samples[label][index]), len(column.points[label]))
        for label in labels
        for index, column in enumerate((cost, effect))
    ]
    n_used, n_all = min(sizes, key=lambda size: size[0] / size[1])
    certainty = {
        option.label: _certainty(option.label, option.dominated_by, (cost, effect), draws)
        for option in [option for option in options if option.dominated_by][:MAX_DOMINATED]
        if option.dominated_by
    }
    metrics = cost.metric, effect.metric
    tradeoff = TradeOff(metrics, signs, tuple(options), prices is not None, certainty, draws)
    tradeoff = replace(
        tradeoff,
        cautions=cost.timing_cautions(*labels) or effect.timing_cautions(*labels),
        is_shown=_ends_differ(options, (cost, effect)),
    )
    if n_used < n_all:
        unit = "draws" if draws else "runs of a point"
        gist = f"{n_all - n_used:,} of {n_all:,} {unit} lack a value and are left out"
        tradeoff = replace(
            tradeoff, cautions=(Caution(gist, ", which may change this"), *tradeoff.cautions)
        )
    if prices is not None:
        intervals = dict(_price_intervals(options, cost, effect, draws))
        tradeoff = replace(tradeoff, intervals=intervals, alpha=cost.alpha)
    if prices is None or not keys:
        return tradeoff
    costs = signs[0] * values[0]
    gains = signs[1] * values[1]
    grid = np.array(sorted(prices), np.float64) if prices else usual_prices(options, costs, gains)
    chances, information = by_price(costs, gains, grid)
    by_label = dict(zip(labels, chances, strict=True))
    return replace(tradeoff, prices=grid, chances=by_label, information=information)


def _price_intervals(
    options: Sequence[Option], cost: Column, effect: Column, draws: dict[str, Values]
) -> Iterator[tuple[str, tuple[float, float]]]:
    """Yield the interval of each step along the frontier."""
    signs = np.array([[-cost.sign], [effect.sign]])
    places = {
        (option.cost, option.gain): option.label
        for option in reversed(options)
        if option.is_on_frontier
    }
    for before, after in pairwise(places[place] for place in sorted(places)):
        keys, values = zip(
            *(complete_draws([cost, effect], [label]) for label in (after, before)), strict=True
        )
        samples = (
            [draws[after], draws[before]]
            if draws
            else [point_values[:, 0] for point_values in values]
        )
        is_paired = bool(draws) or keys[0] == keys[1]
        ends = price_interval(
            signs * samples[0], signs * samples[1], cost.alpha, is_paired=is_paired
        )
        if ends:
            yield after, ends


def _certainty(
    label: str, winner: str, columns: Sequence[Column], draws: dict[str, Values]
) -> str | None:
    """Return how sure it is that a point is dominated, or None if the runs show no difference."""
    if draws:
        signs = np.array([[column.sign] for column in columns])
        share = float((signs * (draws[winner] - draws[label]) >= 0).all(axis=0).mean())
        return f". That is so in {percent(share)} of draws"
    differing = 0
    undecided = []
    for column in columns:
        estimate = column.evidence(winner, label).found
        differing += bool(estimate.difference)
        if estimate.difference and not _differ_clearly(column, winner, label):
            undecided.append(column.metric)
    if not undecided:
        return ""
    return f", but the runs leave {undecided[0]} open" if len(undecided) < differing else None


def _ends_differ(options: Sequence[Option], columns: Sequence[Column]) -> bool:
    """Return whether the cheapest and the most effective point clearly differ in both metrics."""
    undominated = sorted(
        (option for option in options if not option.dominated_by), key=lambda option: option.cost
    )
    return len(undominated) > 1 and all(
        _differ_clearly(column, undominated[0].label, undominated[-1].label) for column in columns
    )


def _differ_clearly(column: Column, label: str, other: str) -> bool:
    estimate = column.evidence(label, other).found
    is_shown = estimate.p is not None and estimate.p < column.alpha / len(column.points)
    return bool(estimate.difference) and (is_shown or column.are_facts(label, other))
