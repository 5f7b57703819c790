"""The results of analysing a sweep."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any, NamedTuple

from quorumlab.sim_core.analysis.comparison.claims import Cautions, worded
from quorumlab.sim_core.analysis.comparison.column import Column
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import Shape

FEW_SEEDS, PLAIN = 3, 1e-4
"""See `is_plain`: the most replicates, and the p-value that independent runs would have."""
MAX_CURVES = 6
"""If the second factor has more values, a heat map is clearer."""
FIELDS = ("metric", "factors", "shape", "share", "p", "p_holm", "between", "caution")


class Mean(NamedTuple):
    """A metric at one value of a factor, averaged over the other factors."""

    level: Any
    value: float


class Change(NamedTuple):
    """What the first factor of an interaction does at one value of the second."""

    level: Any
    start: float
    end: float


@dataclass(frozen=True)
class FactorEffect:
    """What one factor does to a metric, or what two do beyond the sum of their effects."""

    metric: str
    factors: tuple[str, ...]
    shape: Shape
    share: float
    """Of the variance of the runs."""
    p: float | None
    """None if nothing was tested, for lack of replicates or of randomness."""
    p_holm: float | None = None
    is_small: bool = False
    """Whether it is shown to be too small to matter."""
    is_zero: bool = False
    """Whether it is absent in every run."""
    is_estimable: bool = True
    """Whether any points with values differ in its factors alone."""
    is_plain: bool = False
    """Whether it is far above the scatter of the runs, whose seeds are too few to prove much."""
    unconfirmed: Shape | None = None
    """The shape of such an effect, if its test has failed."""
    means: tuple[Mean, ...] = ()
    """Of one factor, at all its values."""
    landmarks: tuple[Mean, ...] = ()
    """The means that a sentence quotes: the ends and any turn, or the lowest and the highest."""
    jump: tuple[Any, Any] | None = None
    """The values between which most of the change lies."""
    bend: float = 1.0
    """The part of `share` that a straight line does not explain."""
    changes: tuple[Change, ...] = ()
    """Of an interaction: where the effect is strongest, and where it is reversed, if anywhere."""
    trend: Shape = Shape.DIFFERS
    """Of an interaction: how the size of the first factor's effect follows the second."""
    cautions: Cautions = ()

    @property
    def is_shown(self) -> bool:
        """Whether it is a finding."""
        return self.shape not in (Shape.NONE, Shape.UNCLEAR)

    @property
    def has_waves(self) -> bool:
        """Whether its means pass between the lowest and the highest third of their range three times."""
        values = [mean.value for mean in self.means]
        if self.shape != Shape.DIFFERS or not self.bend or not values:
            return False
        third = max(values) / 3 - min(values) / 3
        low, high = min(values) + third, max(values) - third
        return len([*groupby(value > high for value in values if not low <= value <= high)]) > 3

    @property
    def between(self) -> list[Any] | None:
        """The values of `jump`, if they are neighbours."""
        if self.jump is None or not self.is_shown:
            return None
        low, high = self.jump
        return None if any(low < mean.level < high for mean in self.means) else [low, high]

    def to_json(self) -> dict[str, Any]:
        """Return the `FIELDS` as JSON-compatible values."""
        names, caution = list(self.factors), worded(self.cautions) or None
        figures = self.share, self.p, self.p_holm, self.between
        return dict(
            zip(FIELDS, (self.metric, names, str(self.shape), *figures, caution), strict=True)
        )


class TwoOutcomes(NamedTuple):
    """Runs of the same settings fall into two groups, so their mean describes no run."""

    cut: float
    """A value between the groups."""
    cell: int
    """The clearest example."""


@dataclass(frozen=True)
class Response:
    """How one metric depends on the factors."""

    column: Column = field(repr=False)
    effects: tuple[FactorEffect, ...] = ()
    constant: float | None = None
    """Its value, if all runs have the same."""
    outcomes: TwoOutcomes | None = None
    fit: float | None = None
    """For scattered points: the cross-validated R² of the regression on their means."""
    over_steps: FactorEffect | None = None
    """An effect on the peak or the mean of its series that the last step does not show."""
    limit: int | None = None
    """Of the length of runs: the number of steps, if any run has reached it."""

    @property
    def metric(self) -> str:
        """Its name."""
        return self.column.metric

    @property
    def shown(self) -> list[FactorEffect]:
        """The findings, the largest first."""
        return sorted((e for e in self.effects if e.is_shown), key=lambda e: -round(e.share, 9))

    @property
    def unconfirmed(self) -> list[FactorEffect]:
        """The effects that only more replicates can confirm, with the shape that they seem to have."""
        return [replace(e, shape=e.unconfirmed) for e in self.effects if e.unconfirmed]

    @property
    def n_undefined(self) -> dict[str, int]:
        """By point, the finished runs without a finite value."""
        finite, points = self.column.finite, self.column.points.items()
        return {
            x: sum(v is not None for v in own.values()) - len(finite.get(x, ()))
            for x, own in points
        }

    @property
    def has_sentence(self) -> bool:
        """Whether it has effects, or lacks values in a way that "no effect" would hide."""
        if self.shown or self.unconfirmed or self.over_steps:
            return True
        lacking = {label for label, n in self.n_undefined.items() if n}
        return bool(lacking if self.constant is not None else lacking - self.column.finite.keys())

    @property
    def has_finding(self) -> bool:
        """Whether there is anything to say about it."""
        return self.has_sentence or self.outcomes is not None

    def weight(self, factor: str) -> float:
        """Return the share of the variance that the findings on a factor have."""
        return round(
            sum(
                effect.share
                for effect in (*self.shown, *self.unconfirmed)
                if factor in effect.factors
            ),
            9,
        )


@dataclass(frozen=True)
class Sweep:
    """How all metrics depend on the factors."""

    layout: Layout
    responses: tuple[Response, ...]
    """The most telling first."""
    not_analysed: tuple[str, ...] = ()
    """Further metrics of scattered points, each of which would need its own regression."""

    @property
    def effects(self) -> list[FactorEffect]:
        """Those of all metrics."""
        return [effect for response in self.responses for effect in response.effects]

    def axes(self, response: Response) -> list[int]:
        """Return the factors in the order in which tables and charts use them: the strongest first."""
        factors = self.layout.factors
        order = sorted(
            range(len(factors)),
            key=lambda k: (-response.weight(factors[k].name), -len(factors[k].levels)),
        )
        curves = (k for k in order[:3] if factors[k].is_number and len(factors[k].levels) > 2)
        first = next(curves, order[0])
        return [first, *(k for k in order if k != first)]

    @property
    def figure(self) -> str:
        """The name of the chart that shows the first metric best."""
        first, factors = self.responses[0], self.layout.factors
        is_map = any(len(factors[k].levels) > MAX_CURVES for k in self.axes(first)[1:2])
        kind = "factors" if not self.layout.is_grid else "map" if is_map else "over"
        return f"{kind}_{first.metric}"
