"""Two metrics at once: dominated points, the cost of each unit gained, and the best point at each price."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np

from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.formatting import percent, plain, some
from quorumlab.sim_core.analysis.comparison.over_draws import complete_draws
from quorumlab.sim_core.analysis.comparison.pairing import mean_of
from quorumlab.sim_core.analysis.events import Values
from quorumlab.sim_core.analysis.uncertainty.frontier import (
    Option,
    by_price,
    options_of,
    usual_prices,
)

MAX_DOMINATED, MAX_STEPS = 2, 4


@dataclass(frozen=True)
class TradeOff:
    """The points in two metrics. In `options`, both are turned so that less cost and more gain is better."""

    metrics: tuple[str, str]
    """The cost and the effect."""
    signs: tuple[int, int]
    """What turns the options' numbers back into those of the metrics."""
    options: tuple[Option, ...]
    is_priced: bool
    """Whether the user has named them as cost and effect."""
    certainty: dict[str, str]
    """For the first dominated points, words for how sure that is."""
    draws: dict[str, Values] = field(default_factory=dict)
    """With uncertain inputs, each point's values of the two metrics `[2, draws]`."""
    prices: Values | None = None
    chances: dict[str, Values] = field(default_factory=dict)
    """Each point's chance of being best at these prices."""
    information: Values | None = None
    """The value of perfect information at these prices, in the unit of the cost."""
    caution: str = ""

    def means(self, option: Option) -> tuple[float, float]:
        """Return a point's means in the two metrics."""
        return self.signs[0] * option.cost + 0.0, self.signs[1] * option.gain + 0.0

    @property
    def sentences(self) -> Iterator[str]:
        """What the trade-off says, in words."""
        for number, text in enumerate(self._findings()):
            yield f"{text}. Caution: {self.caution}" if self.caution and not number else text

    def _findings(self) -> Iterator[str]:
        cost, effect = self.metrics
        dominated = [option for option in self.options if option.dominated_by]
        places: dict[tuple[float, float], list[Option]] = {}
        for option in (option for option in self.options if option.is_on_frontier):
            places.setdefault((option.cost, option.gain), []).append(option)
        frontier = [
            o[0]._replace(label=" or ".join(x.label for x in o[:3])) for o in places.values()
        ]
        priced = [option for option in frontier if option.cost_per_unit is not None]
        if self.is_priced and priced:
            before = [frontier[0], *priced]
            steps = [
                f"{plain(option.cost_per_unit)} from {cheaper.label} to {option.label}"
                for cheaper, option in zip(before, priced[:MAX_STEPS], strict=False)
            ]
            how = "gained" if self.signs[1] > 0 else "avoided"
            more = f"; and {len(priced) - MAX_STEPS} more steps" if priced[MAX_STEPS:] else ""
            yield f"each unit of {effect} {how} costs {'; then '.join(steps)}{more}"
        for option in dominated[:MAX_DOMINATED]:
            yield (
                f"{option.label} is dominated: on average, {option.dominated_by} is at least as good "
                f"in both {cost} and {effect}{self.certainty[option.label]}"
            )
        if rest := [option.label for option in dominated[MAX_DOMINATED:]]:
            yield f"also dominated on average: {some(rest)}"
        left = [option for option in self.options if not option.dominated_by]
        if self.is_priced and (bent := [o.label for o in left if not o.is_on_frontier]):
            yield f"at no price is the best on average: {some(bent)}"
        elif not self.is_priced and len(self.options) > 2 and len({o.cost for o in left}) > 1:
            yield f"{some([o.label for o in left])} trade {cost} against {effect}"

    def to_json(self) -> dict[str, Any]:
        """Return the trade-off as JSON-compatible values."""
        points = [
            {
                "label": option.label,
                **dict(zip(("cost", "effect"), self.means(option), strict=True)),
                "dominated_by": option.dominated_by,
                "is_on_frontier": option.is_on_frontier,
                "cost_per_unit": option.cost_per_unit if self.is_priced else None,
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
    """Return the trade-off of two metrics with a direction. `prices` is None unless they are priced."""
    signs = -cost.sign, effect.sign
    labels = [label for label in cost.finite if label in effect.finite]
    if len(labels) < 2:
        return None
    keys, values = complete_draws([cost, effect], labels if has_draws else [])
    draws = {label: values[:, index] for index, label in enumerate(labels)} if keys else {}
    own = {x: list(draws[x]) if draws else [cost.finite[x], effect.finite[x]] for x in labels}
    options = options_of(
        {x: (signs[0] * mean_of(own[x][0]), signs[1] * mean_of(own[x][1])) for x in labels}
    )
    sizes = [
        (len(own[x][k]), len(c.points[x])) for x in labels for k, c in enumerate((cost, effect))
    ]
    n_used, n_all = min(sizes, key=lambda size: size[0] / size[1])
    certainty = {
        o.label: _certainty(o.label, o.dominated_by, (cost, effect), draws)
        for o in [option for option in options if option.dominated_by][:MAX_DOMINATED]
        if o.dominated_by
    }
    metrics = cost.metric, effect.metric
    found = TradeOff(metrics, signs, tuple(options), prices is not None, certainty, draws)
    if n_used < n_all:
        what = "draws" if draws else "runs of a point"
        caution = f"{n_all - n_used:,} of {n_all:,} {what} lack a value and are left out, which may change this"
        found = replace(found, caution=caution)
    if prices is None or not keys:
        return found
    costs, gains = signs[0] * values[0], signs[1] * values[1]
    grid = np.array(sorted(prices), np.float64) if prices else usual_prices(options, costs, gains)
    chances, information = by_price(costs, gains, grid)
    by_label = dict(zip(labels, chances, strict=True))
    return replace(found, prices=grid, chances=by_label, information=information)


def _certainty(label: str, winner: str, columns: Sequence[Column], draws: dict[str, Values]) -> str:
    if draws:
        signs = np.array([[column.sign] for column in columns])
        share = float((signs * (draws[winner] - draws[label]) >= 0).all(axis=0).mean())
        return f". That is so in {percent(share)} of draws"
    for column in columns:
        found = column.evidence(winner, label).found
        is_shown = found.p is not None and found.p < column.alpha / len(column.points)
        if found.difference and not is_shown and not column.are_facts(winner, label):
            return f", but the runs leave {column.metric} open"
    return ""
