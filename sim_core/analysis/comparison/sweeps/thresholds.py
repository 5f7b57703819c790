"""Say where a rise or a fall happens. People sweep to find such thresholds.

A `Stretch` claims that the part of a curve between two levels has a certain share of the whole
change, from the first level to the last. No sigmoid or other form is fitted, so the claim names only
levels that were run, and the user can check it in the table of means.

`stretches_of` lists candidates of three sorts, the most telling first: a flat start, a steep part
and a flat end. Of each sort it keeps the first one that `holds`. That function writes the claim as a
weighted sum of the means, such as "the change in this stretch, minus half of the whole change". The
claim holds if that sum is positive by more than a margin for its noise.

For example, the levels 1 to 6 have the precise means 0, 0, 0, 10, 10 and 10. The curve is flat up to
3, changes mostly between 3 and 4, and is flat from 4 on. A straight line gets no stretch.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.comparison.sweeps.shapes import jump_of
from quorumlab.sim_core.analysis.comparison.sweeps.surface import Curve

FINE = 9
"""A numeric factor is *fine* from so many values on."""
FLAT = 0.08
"""A stretch is flat if it has at most this share of the change."""
GENTLE = 0.25
"""A flat stretch must also have at most this share of the mean slope, since any short stretch
changes little.
"""
NOTHING_LEFT = 0.01
"""Above this share, a stretch that halves or doubles is not flat, however low it lies."""
STRAIGHT = 0.02
"""A curve is straight if no mean is further than this share of the change from the line between its ends."""
HALF = 0.47
"""The share that counts as half. It is a little less, so that a change of exactly one half is named."""
NEARLY_HALF = 0.42
"""The share that counts as about half."""
# Beside a turn: the least share of the range, and the fewest values of the factor.
JUMP = 0.7
FEWEST_FOR_A_JUMP = 6

# The margin for the noise is that of a two-sided interval with the first error rate. The second is
# for slices that are picked because they change first or last.
DOUBT = 0.15
STRICT = 0.03


class Part(StrEnum):
    """What happens in a stretch of a curve."""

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
    """Return the flat ends of a rising or falling curve, and where it changes most, in their order."""
    levels = curve.levels
    last = len(curve.levels) - 1
    if last < 2 or _is_straight(curve):
        return []
    flat_starts = (Stretch(Part.FLAT_UP_TO, levels[0], x) for x in levels[last - 1 : 0 : -1])
    flat_ends = (Stretch(Part.FLAT_FROM, x, levels[-1]) for x in levels[1:last])
    jump = jump_of(curve.means, curve.positions)
    steep = [Stretch(Part.MOSTLY_BETWEEN, levels[jump[0]], levels[jump[1]])] if jump else []
    values = curve.means.values
    positions = curve.positions
    for width in range(1, last // 3 + 1):  # a jump with gentler ends
        k = int(np.abs(values[width:] - values[:-width]).argmax())
        if positions[k + width] - positions[k] <= np.ptp(positions) / 3 and 0 < k < last - width:
            steep.append(Stretch(Part.MOSTLY_BETWEEN, levels[k], levels[k + width]))
    # On a straight line, half of the change is done in the middle. That is no news.
    for k in range(1, 2 * last // 5 + 1):
        steep += [
            Stretch(Part.HALF_BY, levels[0], levels[k]),
            Stretch(Part.HALF_AFTER, levels[last - k], levels[-1]),
        ]
    found = (
        next((s for s in own if holds(s, curve)), None) for own in (flat_starts, steep, flat_ends)
    )
    return [stretch for stretch in found if stretch is not None]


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
    k = int(np.abs(np.diff(curve.means.values)).argmax())
    jump = Stretch(Part.JUMP, curve.levels[k], curve.levels[k + 1])
    return jump if len(curve.levels) >= FEWEST_FOR_A_JUMP and holds(jump, curve) else None


def half_way(curve: Curve, part: Part) -> Stretch | None:
    """Return the shortest stretch from the start, or to the end, that has half of the change."""
    levels = curve.levels
    if part == Part.HALF_BY:
        candidates = [Stretch(part, levels[0], level) for level in levels[1:-1]]
    else:
        candidates = [Stretch(part, level, levels[-1]) for level in levels[-2:0:-1]]
    return next((each for each in candidates if holds(each, curve, doubt=STRICT)), None)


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
    at = np.eye(len(curve.levels))
    sign = np.sign(values[-1] - values[0])
    whole = sign * (at[-1] - at[0])
    if stretch.part == Part.JUMP:
        sign = np.sign(values[end] - values[start])
        room = sign * (at[end] - at[start]) - JUMP * (at[values.argmax()] - at[values.argmin()])
    elif stretch.part in FLAT_PARTS:
        own = values[start : end + 1]
        has_ratio = own.min() > 0 and own.max() > 2 * own.min()
        is_left = curve.surface.is_by_ratios or np.ptp(own) > NOTHING_LEFT * (values @ whole)
        is_gentle = np.ptp(own) <= GENTLE * (values @ whole) * (end - start) / (len(values) - 1)
        if (has_ratio and is_left) or not is_gentle:
            return False
        room = FLAT * whole - (at[start + own.argmax()] - at[start + own.argmin()])
    else:
        share = 0.5 if stretch.part == Part.MOSTLY_BETWEEN else HALF
        room = sign * (at[end] - at[start]) - share * whole
    found = curve.means.combined(room[:, None])
    return bool(sign and found.values[0] > found.margins(doubt)[0])
