"""Join neighbouring values of a fine factor into a few ranges, each judged as one slice.

A phase diagram has many values and few replicates. Judged alone, a third of its 40 slices may pass a
test by chance, and the answer would list those: "falls where noise is 0.03, 0.05, 0.06, 0.09 or 0.24".
The mean of eight neighbours is much less noisy, and gives "falls where noise is 0.02 to 0.17".

However, a range must not hide details that precise runs reveal. If the effect begins at the fourth
value, the first range would claim the effect for three values that lack it. `ranges_of` therefore
starts with five equal ranges, and halves each range in which the curve at a single value is known
to differ in shape from the mean curve:

    values 0 to 39, with noise        0-7  8-15  16-23  24-31  32-39
    precise, and flat up to 2         0-1  2  3  4-7  8-15  16-23  24-31  32-39
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.inference.sweeps.curve_checks import (
    NOTABLE,
    Kind,
    contradicts,
    is_steady,
    is_within,
    p_of_any_change,
    turn_of,
    without_doubtful_turn,
)
from quorumlab.sim_core.inference.sweeps.shapes import (
    MONOTONE_SHAPES,
    TURNS,
    pairwise,
)
from quorumlab.sim_core.inference.sweeps.surface import Curve, Surface

FINE = 9
"""A numeric factor is *fine* if it has at least this many values."""
N_RANGES = 5


class Range(NamedTuple):
    """Several neighbouring values of a factor. A claim about a range is about their mean curve."""

    low: Any
    high: Any


def is_fine(surface: Surface, axis: int) -> bool:
    """Return whether a factor has so many numeric values that they are joined into ranges."""
    n_values = len(np.unique(surface.codes[:, axis]))
    return surface.layout.factors[axis].is_number and n_values >= FINE


def ranges_of(surface: Surface, axis: int, partner: int, alpha: float) -> list[list[int]]:
    """Return the level codes of `partner` in each range, for curves along `axis`.

    Each value of a factor that is not fine is a range of its own.

    Args:
        surface: The means of the outcome.
        axis: The index of the factor that the curves run along.
        partner: The index of the factor whose values are joined into ranges.
        alpha: The significance level of the tests that decide whether to halve a range.
    """
    codes = np.unique(surface.codes[:, partner]).tolist()
    if not is_fine(surface, partner):
        return [[code] for code in codes]
    curves = {code: surface.curve(axis, surface.codes[:, partner] == code) for code in codes}
    lines = {code: curve for code, curve in curves.items() if curve is not None}
    splitter = _Splitter(surface, axis, partner, lines, alpha)
    equal_ranges = np.array_split(codes, min(N_RANGES, len(codes) // 2))
    return [part for range_codes in equal_ranges for part in splitter.split(range_codes.tolist())]


class _Splitter:
    """Halves ranges until none has an exception."""

    def __init__(
        self, surface: Surface, axis: int, partner: int, lines: Mapping[int, Curve], alpha: float
    ) -> None:
        self._surface = surface
        self._axis = axis
        self._codes = surface.codes[:, partner]
        self._lines = lines
        self._alpha = alpha
        self._strict = alpha / max(len(lines), 1)
        changes = (float(np.ptp(line.judged.values)) for line in lines.values())
        self._least_change = NOTABLE * max(changes, default=0.0)

    def split(self, codes: Sequence[int]) -> Iterator[list[int]]:
        if len(codes) > 1 and self._has_exception(codes):
            yield from self.split(codes[: len(codes) // 2])
            yield from self.split(codes[len(codes) // 2 :])
        else:
            yield list(codes)

    def _has_exception(self, codes: Sequence[int]) -> bool:
        mean_curve = self._surface.curve(self._axis, np.isin(self._codes, codes))
        lines = [self._lines[code] for code in codes if code in self._lines]
        if mean_curve is None:
            return False
        is_slight = (
            np.ptp(mean_curve.judged.values) <= self._least_change
            and not mean_curve.judged.is_exact
        )
        if is_slight or p_of_any_change(mean_curve) >= self._alpha:
            return any(map(self._changes, lines))
        shape = without_doubtful_turn(mean_curve, mean_curve.shape(self._alpha))
        kind = Kind(shape, turn_of(mean_curve, shape))
        min_change = max(self._least_change, float(np.ptp(mean_curve.judged.values)) / 2)
        return any(self._differs(line, kind, min_change) for line in lines)

    def _changes(self, line: Curve) -> bool:
        is_notable = np.ptp(line.judged.values) > self._least_change
        return bool(is_notable and p_of_any_change(line) < self._strict)

    def _differs(self, line: Curve, kind: Kind, min_change: float) -> bool:
        """Return whether a line clearly has another kind, or changes by less than `min_change`."""
        if p_of_any_change(line) >= self._strict:
            return is_within(pairwise(line.judged)[0], min_change)
        if contradicts(line, kind, self._strict):
            return True
        shape = without_doubtful_turn(line, line.shape(self._strict))
        if kind.shape in MONOTONE_SHAPES:
            return shape in TURNS
        return shape in MONOTONE_SHAPES and is_steady(line, shape, self._alpha)
