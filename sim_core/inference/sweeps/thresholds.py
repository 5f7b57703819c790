"""Say where a rise or a fall happens. People sweep to find such thresholds.

A `Stretch` claims that the part of a curve between two levels has a certain share of the whole
change, from the first level to the last. No sigmoid or other form is fitted, so the claim names only
levels that were run, and the user can check it in the table of means.

`stretches_of` lists three types of candidates: a flat start, a steep part and a flat end. Within
each type, the most informative candidate comes first, and the first that `holds` is kept. `holds`
writes the claim as a weighted sum of the means, such as "the change in this stretch, minus half of
the whole change". The claim holds if that sum is positive by more than a margin for its noise.

For example, the levels 1 to 6 have the precise means 0, 0, 0, 10, 10 and 10. The curve is flat up to
3, changes mostly between 3 and 4, and is flat from 4 on. A straight line gets no stretch.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.inference.sweeps.shapes import jump_of
from quorumlab.sim_core.inference.sweeps.surface import Curve

FINE = 9
"""A numeric factor is *fine* if it has at least this many values."""
FLAT = 0.08
"""A stretch is flat if it has at most this share of the change."""
GENTLE = 0.25
"""A flat stretch must also have at most this share of the mean slope.

Otherwise any short stretch would be flat, because it changes little.
"""
NOTHING_LEFT = 0.01
"""Above this share of the change, a stretch that halves or doubles is not flat, however low."""
STRAIGHT = 0.02
"""A curve is straight if all means are within this share of the change from the end-to-end line."""
HALF = 0.47
"""The share that counts as half. It is below 0.5, so that a change of exactly half is named."""
NEARLY_HALF = 0.42
"""The share that counts as about half."""
# For a jump beside a turn: the minimum share of the range, and the minimum number of levels.
JUMP = 0.7
FEWEST_FOR_A_JUMP = 6

# The margin for the noise is that of a two-sided interval with the error rate `DOUBT`. `STRICT`
# applies to slices that are selected because they change first or last.
DOUBT = 0.15
STRICT = 0.03


class Part(StrEnum):
    """The behaviour of a curve within a stretch."""

    FLAT_UP_TO = "flat up to"
    MOSTLY_BETWEEN = "mostly between"
    HALF_BY = "half by"
    HALF_AFTER = "half after"
    HALF_NEAR = "half near"
    """An estimate and not a bound, see `crossing`."""
    FLAT_FROM = "flat from"
    JUMP = "jump"
    """On a curve with a turn: one step has most of its range."""


FLAT_PARTS = (Part.FLAT_UP_TO, Part.FLAT_FROM)


class Stretch(NamedTuple):
    """A claim about the change between two values of a factor."""

    part: Part
    start: Any
    end: Any


def stretches_of(curve: Curve) -> list[Stretch]:
    """Return the flat ends and the steepest part of a rising or falling curve, in curve order."""
    levels = curve.levels
    last = len(curve.levels) - 1
    if last < 2 or _is_straight(curve):
        return []
    flat_starts = (
        Stretch(Part.FLAT_UP_TO, levels[0], level) for level in levels[last - 1 : 0 : -1]
    )
    flat_ends = (Stretch(Part.FLAT_FROM, level, levels[-1]) for level in levels[1:last])
    jump = jump_of(curve.means, curve.positions)
    steep = [Stretch(Part.MOSTLY_BETWEEN, levels[jump[0]], levels[jump[1]])] if jump else []
    values = curve.means.values
    positions = curve.positions
    for width in range(1, last // 3 + 1):  # a jump with gentler ends
        index = int(np.abs(values[width:] - values[:-width]).argmax())
        if (
            positions[index + width] - positions[index] <= np.ptp(positions) / 3
            and 0 < index < last - width
        ):
            steep.append(Stretch(Part.MOSTLY_BETWEEN, levels[index], levels[index + width]))
    # A straight line reaches half of its change in the middle, which is not worth reporting.
    for index in range(1, 2 * last // 5 + 1):
        steep += [
            Stretch(Part.HALF_BY, levels[0], levels[index]),
            Stretch(Part.HALF_AFTER, levels[last - index], levels[-1]),
        ]
    best_of_each_type = (
        next((stretch for stretch in candidates if holds(stretch, curve)), None)
        for candidates in (flat_starts, steep, flat_ends)
    )
    return [stretch for stretch in best_of_each_type if stretch is not None]


def _is_straight(curve: Curve) -> bool:
    """Return whether the means lie on a straight line over the factor's values.

    Stretches are counted in levels. Where the levels are unevenly spaced, the short steps of a straight
    line would otherwise pass for a flat stretch, and its long steps for a threshold.
    """
    values = curve.means.values
    positions = curve.positions
    line = np.interp(positions, positions[[0, -1]], values[[0, -1]])
    return bool(np.abs(values - line).max() <= STRAIGHT * abs(values[-1] - values[0]))


def jump_beside_a_turn(curve: Curve) -> Stretch | None:
    """Return the step that has most of the range of a peak or a dip, as at a phase transition."""
    start = int(np.abs(np.diff(curve.means.values)).argmax())
    jump = Stretch(Part.JUMP, curve.levels[start], curve.levels[start + 1])
    return jump if len(curve.levels) >= FEWEST_FOR_A_JUMP and holds(jump, curve) else None


def half_way(curve: Curve, part: Part) -> Stretch | None:
    """Return the shortest stretch from the start, or to the end, that has half of the change."""
    levels = curve.levels
    if part == Part.HALF_BY:
        candidates = [Stretch(part, levels[0], level) for level in levels[1:-1]]
    else:
        candidates = [Stretch(part, level, levels[-1]) for level in levels[-2:0:-1]]
    return next((stretch for stretch in candidates if holds(stretch, curve, doubt=STRICT)), None)


def crossing(curve: Curve) -> Stretch:
    """Return the stretch from the start to the value at which about half of a rise or fall is done.

    A noisy curve may cross the middle several times, so the values before the middle are counted.
    """
    values = curve.means.values
    done = (values - values[0]) / (values[-1] - values[0])
    after = int((done < 0.5).sum())
    is_nearer_before = after > 1 and NEARLY_HALF < done[after - 1] < 0.5
    return Stretch(Part.HALF_NEAR, curve.levels[0], curve.levels[after - is_nearer_before])


def holds(stretch: Stretch, curve: Curve, *, doubt: float = DOUBT) -> bool:
    """Return whether a claim is true of a curve. With a `doubt` of 1, there is no margin."""
    if stretch.start not in curve.levels or stretch.end not in curve.levels:
        return False
    start = curve.levels.index(stretch.start)
    end = curve.levels.index(stretch.end)
    values = curve.means.values
    one_hot = np.eye(len(curve.levels))
    sign = np.sign(values[-1] - values[0])
    whole_change = sign * (one_hot[-1] - one_hot[0])
    if stretch.part == Part.JUMP:
        sign = np.sign(values[end] - values[start])
        weights = sign * (one_hot[end] - one_hot[start]) - JUMP * (
            one_hot[values.argmax()] - one_hot[values.argmin()]
        )
    elif stretch.part in FLAT_PARTS:
        stretch_values = values[start : end + 1]
        has_ratio = stretch_values.min() > 0 and stretch_values.max() > 2 * stretch_values.min()
        is_left = curve.surface.is_by_ratios or np.ptp(stretch_values) > NOTHING_LEFT * (
            values @ whole_change
        )
        is_gentle = np.ptp(stretch_values) <= GENTLE * (values @ whole_change) * (end - start) / (
            len(values) - 1
        )
        if (has_ratio and is_left) or not is_gentle:
            return False
        weights = FLAT * whole_change - (
            one_hot[start + stretch_values.argmax()] - one_hot[start + stretch_values.argmin()]
        )
    else:
        share = 0.5 if stretch.part == Part.MOSTLY_BETWEEN else HALF
        weights = sign * (one_hot[end] - one_hot[start]) - share * whole_change
    excess = curve.means.combined(weights[:, None])
    return bool(sign and excess.values[0] > excess.margins(doubt)[0])
