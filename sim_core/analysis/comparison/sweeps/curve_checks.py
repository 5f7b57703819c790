"""Questions about single curves of a grid, which `slices.py` asks before it makes a claim.

They describe an effect that a test has found already. So their error rates are milder than those of
the tests, and were chosen with the oracle of claims (`tests/support/statistics/claims.py`).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.comparison.sweeps.curve_claims import (
    Strongest,
    Threshold,
)
from quorumlab.sim_core.analysis.comparison.sweeps.estimates import Estimates, contrasts
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import (
    MONOTONE_SHAPES,
    TURNS,
    Shape,
    pairwise,
)
from quorumlab.sim_core.analysis.comparison.sweeps.surface import Curve
from quorumlab.sim_core.analysis.comparison.sweeps.thresholds import (
    FINE,
    Part,
    crossing,
    half_way,
    holds,
)
from quorumlab.sim_core.analysis.events import ROUNDING

SAME_HEIGHT = 0.08
"""Two means are alike only within this share of their curve's range, however noisy they are."""
# Shares of the range. With a setback of the first size, a curve rises "overall". With one of the
# second size, it does not rise.
SETBACK = 0.1
LARGE_SETBACK = 0.3

NOTABLE = 0.05
"""From this share of the largest slice's change on, a slice that is known to change is not called flat."""
SURE_TURN = 4.5
"""The standard errors from which a small side of a turn is trusted."""
STEP_BACK = 0.005
"""The error rate at which a moving turn is known to step back. The best of many values is luckier than one."""
WEAKER = 0.8
"""A change is called largest in one slice only if it has at most this share of that size in another."""


class Kind(NamedTuple):
    """The shape and the turn of a slice. Slices of the same kind can be joined into one claim."""

    shape: Shape
    turn: Any = None


def is_within(moves: Estimates, limit: float) -> bool:
    """Return whether all moves are known to be smaller than a limit."""
    return bool((np.abs(moves.values) + moves.margins(0.2)).max() <= limit)


def p_of_any_change(curve: Curve) -> float:
    """Return the p-value of the test that all means of a curve are equal."""
    n = len(curve.levels)
    is_ordered = curve.factor.is_number
    sums = curve.judged.combined(contrasts(n, n, is_ordered=is_ordered))
    if sums.is_exact:
        return float(np.abs(sums.values).max() <= ROUNDING)
    return sums.p_of_all()


def best_level(curve: Curve, shape: Shape) -> Any:
    """Return the value with the lowest mean for a dip, and else that with the highest."""
    values = curve.judged.values
    return curve.levels[int(values.argmin() if shape == Shape.DIPS else values.argmax())]


def turn_of(curve: Curve, shape: Shape) -> Any:
    """Return the value that a claim of this shape names, if it names one."""
    has_turn = shape in TURNS or (shape == Shape.DIFFERS and not curve.factor.is_number)
    return best_level(curve, shape) if has_turn else None


def without_doubtful_turn(curve: Curve, shape: Shape) -> Shape:
    """Return a rise or a fall in place of a turn whose smaller side may well be noise.

    Among many slices, a few such sides pass their test by chance.
    """
    if shape not in TURNS:
        return shape
    values = curve.judged.values
    at = np.eye(len(curve.levels))
    turn = at[curve.levels.index(best_level(curve, shape))]
    sides = curve.judged.combined((turn - at[[0, -1]]).T)
    smaller = int(np.abs(sides.values).argmin())
    size = abs(sides.values[smaller])
    variance = sides.variances[smaller]
    if not curve.surface.is_by_ratios:  # the noise of all moves is known better than that of one
        variance = max(variance, float(np.median(pairwise(curve.judged)[0].variances)))
    if size >= min(SURE_TURN * np.sqrt(variance), LARGE_SETBACK * np.ptp(values)):
        return shape
    overall = Shape.RISES if values[-1] > values[0] else Shape.FALLS
    return shape if curve.surface.is_by_ratios and turns_back(curve, overall) else overall


def is_turn(
    curve: Curve, shape: Shape, level: Any, *, alpha: float = 0.05, most: float = SAME_HEIGHT
) -> bool:
    """Return whether a value is the best of a curve, or too close to the best to tell them apart.

    Too close means within the margin at `alpha`, and within the share `most` of the curve's range.
    """
    if level not in curve.levels:
        return False
    at = np.eye(len(curve.levels))
    judged = curve.judged
    best, own = (at[curve.levels.index(each)] for each in (best_level(curve, shape), level))
    gap = judged.combined((best - own)[:, None])
    room = min(gap.margins(alpha)[0], most * np.ptp(judged.values))
    return bool(abs(gap.values[0]) <= room + ROUNDING)


def moves_steadily(curves: Sequence[Curve], shape: Shape) -> bool:
    """Return whether the turns of some slices move one way, apart from steps back that may be noise.

    The first and the last turn must be far apart: neither suits the other slice.
    """
    first, *_, last = (best_level(curve, shape) for curve in curves)
    if is_turn(curves[0], shape, last) or is_turn(curves[-1], shape, first):
        return False
    furthest = first
    for curve in curves:
        best = best_level(curve, shape)
        if best == furthest or (best > furthest) == (last > first):
            furthest = best
        elif not is_turn(curve, shape, furthest, alpha=STEP_BACK, most=1.0):
            return False
    return True


def is_highest(curve: Curve, level: Any) -> bool:
    """Return whether no value has a higher mean in the table, however small the difference."""
    means = curve.means.values
    return level in curve.levels and bool(
        means[curve.levels.index(level)] >= means.max() - ROUNDING
    )


def confirms(curve: Curve, kind: Kind) -> bool:
    """Return whether a slice shows a shape by itself, if not as surely as a finding must."""
    values = curve.judged.values
    at = np.eye(len(curve.levels))
    if kind.turn is not None:
        if not is_turn(curve, kind.shape, kind.turn):
            return False
        top = at[curve.levels.index(kind.turn)]
        sign = -1 if kind.shape == Shape.DIPS else 1
        others = [0, -1] if kind.shape in TURNS else [int(values.argmin())]
        moves = curve.judged.combined(sign * (top - at[others]).T)
    elif kind.shape in MONOTONE_SHAPES:
        sign = 1 if kind.shape == Shape.RISES else -1
        moves = curve.judged.combined(sign * (at[-1] - at[0])[:, None])
        if curve.shape(0.05) in TURNS:
            return False
    else:
        return False
    return bool((moves.values > moves.margins(0.1) + ROUNDING).all())


def contradicts(curve: Curve, kind: Kind, alpha: float) -> bool:
    """Return whether a slice is known to go the other way, or to have its turn elsewhere."""
    at = np.eye(len(curve.levels))
    if kind.turn is not None and kind.turn in curve.levels:
        claimed = at[curve.levels.index(kind.turn)]
        rivals = at
    elif kind.shape in MONOTONE_SHAPES:
        claimed = at[-1]
        rivals = at[:1]
    else:
        return False
    sign = -1 if kind.shape in (Shape.DIPS, Shape.FALLS) else 1
    gaps = curve.judged.combined(sign * (rivals - claimed).T)
    least = SAME_HEIGHT * np.ptp(curve.judged.values) + ROUNDING
    return bool((gaps.values > np.maximum(gaps.margins(alpha / len(rivals)), least)).any())


def is_steady(curve: Curve, shape: Shape, alpha: float) -> bool:
    """Return whether a rise or a fall has no notable setback, with the margin of an interval at `alpha`."""
    moves = pairwise(curve.judged)[0]
    setbacks = -moves.values if shape == Shape.RISES else moves.values
    return bool((setbacks + moves.margins(alpha)).max() <= SETBACK * np.ptp(curve.judged.values))


def turns_back(curve: Curve, shape: Shape) -> bool:
    """Return whether a setback is too large for "overall", though too uncertain to name a turn.

    Logarithms flatten a hump among the large means, as in 1, 150 and 45. So the means are asked too.
    """
    for means in (curve.judged, curve.means) if curve.surface.is_by_ratios else (curve.means,):
        moves = pairwise(means)[0]
        setbacks = -moves.values if shape == Shape.RISES else moves.values
        least = np.maximum(moves.margins(0.1), LARGE_SETBACK * np.ptp(means.values))
        if (setbacks > least).any():
            return True
    return False


def thresholds_of(partner: str, curves: dict[Any, Curve], shape: Shape) -> tuple[Threshold, ...]:
    """Return the slice that changes first and the one that changes last, if they clearly differ.

    The first must have done half of its change by the level after which the last does half of its
    own. On a fine axis, the result is where each of them crosses half of its change. That is the
    boundary of a phase diagram, so it is given at the partner's two ends if those clearly differ.
    """
    changing = {level: c for level, c in curves.items() if confirms(c, Kind(shape))}
    if len(changing) < 2:
        return ()
    first, *_, last = changing
    if len(changing[first].levels) < FINE:
        return _earliest_and_latest(partner, changing)
    ends = {level: changing[level] for level in (first, last)}
    has_order = changing[first].surface.layout.factor(partner).is_number
    found = _earliest_and_latest(partner, ends) if has_order else ()
    found = found or _earliest_and_latest(partner, changing)
    return tuple(each._replace(stretch=crossing(changing[each.level])) for each in found)


def _earliest_and_latest(partner: str, changing: dict[Any, Curve]) -> tuple[Threshold, ...]:
    early, late = (
        [Threshold(partner, x, found) for x, c in changing.items() if (found := half_way(c, part))]
        for part in (Part.HALF_BY, Part.HALF_AFTER)
    )
    if not early or not late:
        return ()
    first = min(early, key=lambda each: each.stretch.end)
    last = max(reversed(late), key=lambda each: each.stretch.start)
    if first.stretch.end > last.stretch.start:
        return ()
    # Two straight lines both have half of their change on each side of the middle.
    is_same = holds(first.stretch, changing[last.level], doubt=1) or holds(
        last.stretch, changing[first.level], doubt=1
    )
    return () if is_same else (first, last)


def strongest_of(
    partner: str,
    curves: dict[Any, Curve],
    ends: tuple[int, int],
    alpha: float,
    *,
    has_ranges: bool = False,
) -> Strongest | None:
    """Return the slice in which the change between two places is largest, if another's is clearly smaller.

    An inner one of several ranges must clearly beat both outer ones. It may else be any part of a plateau.
    """
    levels = list(curves)
    own = list(curves.values())
    at = np.eye(len(own[0].levels))
    weights = [curve.weights_of(at[ends[1]] - at[ends[0]]) for curve in own]
    changes = own[0].surface.means.combined(np.array(weights).T)
    sizes = changes.values * np.sign(changes.values.sum())
    most = int(sizes.argmax())
    least = int(sizes.argmin())
    pick = np.eye(len(sizes))
    rivals = [least, 0, -1] if has_ranges and 0 < most < len(sizes) - 1 else [least]
    gaps = changes.combined((pick[most] - pick[rivals]).T)
    if sizes[least] >= WEAKER * sizes[most] or max(gaps.p_of_each()) >= alpha / len(sizes):
        return None
    quoted = own[most].quoted(ends)
    return Strongest(partner, levels[most], *quoted) if quoted else None
