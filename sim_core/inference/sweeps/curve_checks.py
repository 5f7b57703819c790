"""Checks of single curves of a grid, which `slices.py` runs before it makes a claim.

The checks describe an effect that a test has already found. Their error rates are therefore less
strict than those of the tests. The rates were chosen with the test oracle for claims
(`tests/support/statistics/claims.py`).
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.inference.sweeps.curve_claims import Strongest
from quorumlab.sim_core.inference.sweeps.estimates import Estimates, contrasts
from quorumlab.sim_core.inference.sweeps.shapes import (
    MONOTONE_SHAPES,
    TURNS,
    Shape,
    pairwise,
)
from quorumlab.sim_core.inference.sweeps.surface import Curve
from quorumlab.sim_core.results.events import ROUNDING

SAME_HEIGHT = 0.08
"""Two means count as equal only within this share of their curve's range, whatever their noise."""
# Shares of the curve's range. With a setback above `SETBACK`, a curve rises only "overall". With a
# setback above `LARGE_SETBACK`, it does not count as rising.
SETBACK = 0.1
LARGE_SETBACK = 0.3

NOTABLE = 0.05
"""A slice is not flat if its change is significant and exceeds this share of the largest change."""
SURE_TURN = 4.5
"""The smaller side of a turn is trusted if it spans at least this many standard errors."""
WEAKER = 0.8
"""A change is called largest only if the change in another slice is below this share of it."""


class Kind(NamedTuple):
    """The shape and the turn of a slice. Slices of the same kind can be joined into one claim."""

    shape: Shape
    turn: Any = None


def is_within(moves: Estimates, limit: float) -> bool:
    """Return whether all moves are known to be smaller than a limit."""
    return bool((np.abs(moves.values) + moves.margins(0.2)).max() <= limit)


def p_of_any_change(curve: Curve) -> float:
    """Return the p-value of the test that all means of a curve are equal."""
    n_levels = len(curve.levels)
    is_ordered = curve.factor.is_number
    sums = curve.judged.combined(contrasts(n_levels, n_levels, is_ordered=is_ordered))
    if sums.is_exact:
        return float(np.abs(sums.values).max() <= ROUNDING)
    return sums.p_of_all()


def best_level(curve: Curve, shape: Shape) -> Any:
    """Return the level with the lowest mean for a dip, and otherwise the level with the highest."""
    values = curve.judged.values
    return curve.levels[int(values.argmin() if shape == Shape.DIPS else values.argmax())]


def turn_of(curve: Curve, shape: Shape) -> Any:
    """Return the level that a claim of this shape names, if any."""
    has_turn = shape in TURNS or (shape == Shape.DIFFERS and not curve.factor.is_number)
    return best_level(curve, shape) if has_turn else None


def without_doubtful_turn(curve: Curve, shape: Shape) -> Shape:
    """Return a rise or a fall in place of a turn whose smaller side may well be noise.

    Among many slices, a few such sides pass their test by chance.
    """
    if shape not in TURNS:
        return shape
    values = curve.judged.values
    one_hot = np.eye(len(curve.levels))
    turn = one_hot[curve.levels.index(best_level(curve, shape))]
    sides = curve.judged.combined((turn - one_hot[[0, -1]]).T)
    smaller = int(np.abs(sides.values).argmin())
    size = abs(sides.values[smaller])
    variance = sides.variances[smaller]
    if not curve.surface.is_by_ratios:  # the median variance of all moves is more reliable
        variance = max(variance, float(np.median(pairwise(curve.judged)[0].variances)))
    if size >= min(SURE_TURN * np.sqrt(variance), LARGE_SETBACK * np.ptp(values)):
        return shape
    overall = Shape.RISES if values[-1] > values[0] else Shape.FALLS
    return shape if curve.surface.is_by_ratios and turns_back(curve, overall) else overall


def is_turn(curve: Curve, shape: Shape, level: Any) -> bool:
    """Return whether a level is the best of a curve, or indistinguishable from the best.

    For a dip, the best level has the lowest mean. Otherwise it has the highest.
    """
    if level not in curve.levels:
        return False
    one_hot = np.eye(len(curve.levels))
    judged = curve.judged
    best, candidate = (
        one_hot[curve.levels.index(compared)] for compared in (best_level(curve, shape), level)
    )
    gap = judged.combined((best - candidate)[:, None])
    tolerance = min(gap.margins(0.05)[0], SAME_HEIGHT * np.ptp(judged.values))
    return bool(abs(gap.values[0]) <= tolerance + ROUNDING)


def is_highest(curve: Curve, level: Any) -> bool:
    """Return whether no level has a higher mean in the table, however small the difference."""
    means = curve.means.values
    return level in curve.levels and bool(
        means[curve.levels.index(level)] >= means.max() - ROUNDING
    )


def confirms(curve: Curve, kind: Kind) -> bool:
    """Return whether a slice shows a shape by itself, by a milder test than for a finding."""
    values = curve.judged.values
    one_hot = np.eye(len(curve.levels))
    if kind.turn is not None:
        if not is_turn(curve, kind.shape, kind.turn):
            return False
        top = one_hot[curve.levels.index(kind.turn)]
        sign = -1 if kind.shape == Shape.DIPS else 1
        others = [0, -1] if kind.shape in TURNS else [int(values.argmin())]
        moves = curve.judged.combined(sign * (top - one_hot[others]).T)
    elif kind.shape in MONOTONE_SHAPES:
        sign = 1 if kind.shape == Shape.RISES else -1
        moves = curve.judged.combined(sign * (one_hot[-1] - one_hot[0])[:, None])
        if curve.shape(0.05) in TURNS:
            return False
    else:
        return False
    return bool((moves.values > moves.margins(0.1) + ROUNDING).all())


def contradicts(curve: Curve, kind: Kind, alpha: float) -> bool:
    """Return whether a slice clearly has the opposite direction, or has its turn elsewhere."""
    one_hot = np.eye(len(curve.levels))
    if kind.turn is not None and kind.turn in curve.levels:
        claimed = one_hot[curve.levels.index(kind.turn)]
        rivals = one_hot
    elif kind.shape in MONOTONE_SHAPES:
        claimed = one_hot[-1]
        rivals = one_hot[:1]
    else:
        return False
    sign = -1 if kind.shape in (Shape.DIPS, Shape.FALLS) else 1
    gaps = curve.judged.combined(sign * (rivals - claimed).T)
    min_size = SAME_HEIGHT * np.ptp(curve.judged.values) + ROUNDING
    return bool((gaps.values > np.maximum(gaps.margins(alpha / len(rivals)), min_size)).any())


def is_steady(curve: Curve, shape: Shape, alpha: float) -> bool:
    """Return whether a rise or fall has no notable setback, allowing for the margin at `alpha`."""
    moves = pairwise(curve.judged)[0]
    setbacks = -moves.values if shape == Shape.RISES else moves.values
    return bool((setbacks + moves.margins(alpha)).max() <= SETBACK * np.ptp(curve.judged.values))


def turns_back(curve: Curve, shape: Shape) -> bool:
    """Return whether a setback is too large for "overall", though too uncertain to name a turn.

    Logarithms flatten a hump among the large means, as in 1, 150 and 45, so the untransformed means
    are checked too.
    """
    for means in (curve.judged, curve.means) if curve.surface.is_by_ratios else (curve.means,):
        moves = pairwise(means)[0]
        setbacks = -moves.values if shape == Shape.RISES else moves.values
        min_size = np.maximum(moves.margins(0.1), LARGE_SETBACK * np.ptp(means.values))
        if (setbacks > min_size).any():
            return True
    return False


def strongest_of(
    partner: str,
    curves: dict[Any, Curve],
    ends: tuple[int, int],
    alpha: float,
    *,
    has_ranges: bool = False,
) -> Strongest | None:
    """Return the slice with the largest change, if the change in another slice is clearly smaller.

    Args:
        partner: The name of the factor that defines the slices.
        curves: The curve at each value or range of the partner.
        ends: The indices of the two levels between which the change is measured.
        alpha: The significance level, which is divided by the number of slices.
        has_ranges: Whether the slices are ranges. An inner range must then clearly exceed both
            outer ranges, because it could otherwise be any part of a plateau.
    """
    levels = list(curves)
    slices = list(curves.values())
    one_hot = np.eye(len(slices[0].levels))
    weights = [curve.weights_of(one_hot[ends[1]] - one_hot[ends[0]]) for curve in slices]
    surface = slices[0].surface
    means = surface.judged if surface.has_log_axis else surface.means
    changes = means.combined(np.array(weights).T)
    sizes = changes.values * np.sign(changes.values.sum())
    largest = int(sizes.argmax())
    smallest = int(sizes.argmin())
    slice_one_hot = np.eye(len(sizes))
    rivals = [smallest, 0, -1] if has_ranges and 0 < largest < len(sizes) - 1 else [smallest]
    gaps = changes.combined((slice_one_hot[largest] - slice_one_hot[rivals]).T)
    if sizes[smallest] >= WEAKER * sizes[largest] or max(gaps.p_of_each()) >= alpha / len(sizes):
        return None
    quoted = slices[largest].quoted(ends)
    return (
        Strongest(partner, levels[largest], quoted[0], quoted[1], surface.has_log_axis)
        if quoted
        else None
    )
