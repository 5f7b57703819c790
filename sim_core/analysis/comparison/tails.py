"""Cautions about extreme values that some runs have shown, and that could overturn a verdict.

A mean is too certain if its runs have missed the far end of a long tail. That is possible for any
verdict, so it does not justify a caution. A verdict gets a caution only if a tail was observed, at
its two points or at another point, that works against the verdict and is large enough.
`Tails.caution` asks:

1. How far could the interval move before the claim fails? That is `Evidence.room`.
2. How common can a value be that none of the runs has shown? That is `unseen_share`.
3. How far out must such values lie to use up the room? That is `least`: the room divided by that
   share.
4. Was a long tail seen on the dangerous side, and does `REACH` times its length exceed `least`?

For example, a point is lower than the baseline by 3 ± 2 in ten pairs, so the room is 1. Ten runs can
miss values that have a chance of 31 %, so `least` is 3.2. If the point has a long tail upwards that
ends 2 above its median, values at 6 are conceivable, and the verdict gets a caution. A long tail
downwards gives none, since more of those runs would only strengthen the verdict.

`_two_groups` and `_mostly_zero` cover two cases in which no tail is seen. The constants are rules of
thumb, and `tests/support/statistics/error_rates.py` measures how well they work.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.comparison.cautions import Evidence, unseen_outcome
from quorumlab.sim_core.analysis.comparison.claims import Caution
from quorumlab.sim_core.analysis.comparison.formatting import plain
from quorumlab.sim_core.analysis.events import Values, is_constant, scale_of, unseen_share

FALSE_ALARMS = 0.02
"""Chance that normal values look long-tailed at any of the points."""
# A more lenient one-sided level for a point that scatters this much more than the other.
SKEW_LEVEL = 0.1
UNEQUAL_SPREAD = 2.0

SKEWED = 0.5
WIDE_SPREAD = 0.6
"""Positive values whose standard deviation exceeds this share of their mean cannot be normal."""
REACH = 3.0
"""A tail is assumed to reach this many times as far as its observed length."""
ALIKE = 0.8
SHARED = 0.5
STRANGE = 3.0
"""A tail at another point counts if it is this many times as long as the point's own."""
GAP = 0.6
"""Values are in two groups if this share of their range is empty."""
CONVINCING_PAIRS = 30
"""This many pairs need no caution if none of them disagrees."""
# Shares of runs that are 0: at one point, and at its rival.
MOSTLY = 0.85
OFTEN = 0.1

LARGER = 10.0
"""An outcome that no run has shown is assumed to be at most this many times the largest seen."""
MIN_FOR_SHAPE = 4
MIN_FOR_SKEW = 8
MAX_FOR_SHAPE = 5_000
MAX_OTHERS = 5
OVERTURN = "could overturn this"


class Tail(NamedTuple):
    """One side of a point's values."""

    label: str
    median: float
    reach: float
    """The distance from the median to the farthest value."""
    skew: float
    """Positive if this is the longer side."""


class Tails:
    """The tails of all points in one metric. A side is 1 for high values and -1 for low ones."""

    def __init__(self, points: Mapping[str, Values]) -> None:
        """`points` has the finite values of each point."""
        self._scale = scale_of(*points.values()) if points else 1.0
        self._points = {label: values / self._scale for label, values in points.items()}
        self._is_never_negative = all(values.min() >= 0 for values in points.values())
        self._tail = cache(self._new_tail)
        self._is_odd = cache(self._is_not_normal)
        self._longest = cache(self._find_longest)

    def caution(self, evidence: Evidence) -> Caution | None:
        """Return a caution about observed values that could overturn a claim, if there are any."""
        if _all_pairs_agree(evidence):
            return self._mostly_zero(evidence)
        first, second = evidence.labels
        side = 1 if (evidence.found.difference or 0.0) > 0 else -1
        moves = [(first, second, -side), (second, first, side)]
        if evidence.margin is not None:
            moves += [(first, second, side), (second, first, -side)]
        share = unseen_share(evidence.n, evidence.alpha)
        least = evidence.room / share / self._scale
        tail_cautions = (self.against(*move, least) for move in moves)
        seen = self._two_groups(evidence, least) or next(filter(None, tail_cautions), None)
        return seen or self._mostly_zero(evidence)

    def _mostly_zero(self, evidence: Evidence) -> Caution | None:
        """Name a point that is nearly always 0, if its rival shows that other values can occur."""
        least = evidence.room / unseen_share(evidence.n, evidence.alpha) / self._scale
        for label, other in (evidence.labels, evidence.labels[::-1]):
            values = self._points[label]
            other_values = self._points[other]
            n_zero = np.count_nonzero(other_values == 0)
            largest = np.abs(other_values).max()
            is_seldom = np.mean(values == 0) >= MOSTLY and abs(values.mean()) < abs(
                other_values.mean()
            )
            is_often = n_zero >= max(2, OFTEN * len(other_values))
            if evidence.margin is None and is_seldom and is_often and least < LARGER * largest:
                how = "nearly always" if values.any() else "always"
                return Caution(
                    f"{label} is {how} 0, and {other} is 0 in {n_zero:,} of {len(other_values):,} runs",
                    f". {unseen_outcome(len(values), evidence.alpha)}, and a large one {OVERTURN}",
                    (label, other),
                )
        return None

    def against(self, label: str, other: str, side: int, least: float) -> Caution | None:
        """Name a tail that could move the mean of one point relative to another.

        Args:
            label: The point whose mean could move.
            other: The point that it is compared with.
            side: 1 for a tail of high values, and -1 for a tail of low values.
            least: The distance that the tail must be able to reach, in the units of `scaled`.
        """
        other_tail = self._tail(other, side)
        for tail, reach in self._seen(label, other, side):
            # A similar tail at the other point would move that point's mean the same way.
            is_alike = other_tail.skew > min(SKEWED, ALIKE * tail.skew)
            shared = other_tail.reach * SHARED if is_alike else 0.0
            if REACH * (reach - shared) > max(least, 0.0):
                end = plain((tail.median + side * tail.reach) * self._scale)
                if tail.label == label:
                    direction = "up" if side > 0 else "down"
                    return Caution(
                        f"a few runs of {label} go far {direction}",
                        f", to {end}. More of those {OVERTURN}",
                        (label,),
                    )
                return Caution(
                    f"a run of {tail.label} reached {end}",
                    f", far from its usual values. Such runs of {label} {OVERTURN}",
                    (tail.label,),
                )
        return None

    def scaled(self, size: float) -> float:
        """Return a size in the units that `against` takes."""
        return size / self._scale

    def _seen(self, label: str, other: str, side: int) -> Iterator[tuple[Tail, float]]:
        """Yield the long tails that a point has or may have, each with its reach at that point.

        A tail at a third point counts too, since it shows the model's behaviour in rare runs.
        """
        point_tail = self._tail(label, side)
        if self._is_long(point_tail) or self._may_be_long(label, other, side):
            yield point_tail, point_tail.reach
        for tail in self._longest(side):
            reach = tail.reach
            if self._is_never_negative and point_tail.median < tail.median:
                reach *= point_tail.median / tail.median
            if tail.label not in (label, other) and reach > STRANGE * point_tail.reach:
                yield tail, reach

    def _new_tail(self, label: str, side: int) -> Tail:
        values = self._points[label]
        median = float(np.median(values))
        # Scaled values are below 2. The shift makes the tolerance for rounding relative to the
        # largest value of all points, and not to this point's own values.
        if is_constant(values + 4):
            return Tail(label, median, 0.0, 0.0)
        skew = float(np.mean(((values - values.mean()) / values.std()) ** 3))
        return Tail(label, median, float((side * (values - median)).max()), side * skew)

    def _find_longest(self, side: int) -> list[Tail]:
        tails = sorted(
            (self._tail(label, side) for label in self._points), key=lambda tail: -tail.reach
        )
        return [tail for tail in tails[:MAX_OTHERS] if self._is_long(tail)]

    def _is_long(self, tail: Tail) -> bool:
        return tail.skew > SKEWED and self._is_odd(tail.label)

    def _is_not_normal(self, label: str) -> bool:
        values = self._points[label]
        if len(values) < MIN_FOR_SHAPE or is_constant(values + 4):
            return False
        from scipy import stats

        standard = (values - values.mean()) / values.std()
        level = FALSE_ALARMS / len(self._points)
        return bool(stats.shapiro(standard[:MAX_FOR_SHAPE]).pvalue < level)

    def _may_be_long(self, label: str, other: str, side: int) -> bool:
        """Return whether weaker evidence suggests a long tail, where missing it matters most."""
        values = side * self._points[label]
        if self._tail(label, side).skew <= 0:
            return False
        is_bounded = side > 0 and self._is_never_negative
        if is_bounded and values.std(ddof=1) > WIDE_SPREAD * values.mean():
            return bool(np.median(values) < values.mean())
        if len(values) < MIN_FOR_SKEW or values.std() <= UNEQUAL_SPREAD * self._points[other].std():
            return False
        from scipy import stats

        return bool(stats.skewtest(values, alternative="greater").pvalue < SKEW_LEVEL)

    def _two_groups(self, evidence: Evidence, least: float) -> Caution | None:
        """Name a gap between two groups of runs, if no pair has a run on each side of the gap."""
        observations = evidence.sample
        if not observations.is_paired:
            return None
        spread = np.ptp(observations.values / self._scale - observations.baseline / self._scale)
        for label in evidence.labels:
            values = self._points[label]
            gap = np.diff(np.sort(values)).max(initial=0.0)
            if gap > max(GAP * np.ptp(values), 2 * spread, least) and self._is_odd(label):
                return Caution(
                    "the runs fall into two groups", f". A few that change groups {OVERTURN}"
                )
        return None


def _all_pairs_agree(evidence: Evidence) -> bool:
    observations = evidence.sample
    if not observations.is_paired or evidence.n < CONVINCING_PAIRS:
        return False
    above = (observations.values > observations.baseline).any()
    below = (observations.values < observations.baseline).any()
    return not (above and below) if evidence.margin is None else not (above or below)
