"""Cut a surface into slices along one factor. `slices.py` makes claims from their curves.

A slice has one *part* of each partner. A part is a single value, or a range if the partner is fine
(`ranges.py`). For example, the partners `rule` (2 values) and `noise` (40 values) give ten slices.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from quorumlab.sim_core.inference.sweeps.lines import Codes
from quorumlab.sim_core.inference.sweeps.ranges import Range, is_fine, ranges_of
from quorumlab.sim_core.inference.sweeps.surface import Cells, Curve, Surface

MAX_SLICES = 150
Place = tuple[int, ...]
"""The index of each partner's part in a slice."""


class Slicing:
    """The slices of the curves along one factor. Each is computed once."""

    def __init__(self, surface: Surface, axis: int, alpha: float) -> None:
        self._surface = surface
        self._axis = axis
        self._alpha = alpha
        self._ranges: dict[int, list[list[int]]] = {}
        self._curves: dict[tuple[int, ...], dict[Place, Curve]] = {}

    def _ranges_of(self, partner: int) -> list[list[int]]:
        if partner not in self._ranges:
            self._ranges[partner] = ranges_of(self._surface, self._axis, partner, self._alpha)
        return self._ranges[partner]

    def parts(self, partner: int) -> Codes:
        """Return the index of a partner's part for each cell."""
        starts = [codes[0] for codes in self._ranges_of(partner)]
        return np.searchsorted(starts, self._surface.codes[:, partner], side="right") - 1

    def levels(self, partner: int, parts: Sequence[int]) -> tuple[Any, ...]:
        """Return the values that a partner has in some of its parts."""
        levels = self._surface.layout.factors[partner].levels
        return tuple(levels[code] for part in parts for code in self._ranges_of(partner)[part])

    def value(self, partner: int, part: int) -> Any:
        """Return the single value of a part, or its `Range`."""
        first, *others = self.levels(partner, [part])
        return Range(first, others[-1]) if others else first

    def curves(self, partners: Sequence[int]) -> dict[Place, Curve]:
        """Return the curve of each slice by `partners`, or none if the slices are too many."""
        key = tuple(partners)
        if key not in self._curves:
            self._curves[key] = self._new_curves(key)
        return self._curves[key]

    def _new_curves(self, partners: Sequence[int]) -> dict[Place, Curve]:
        parts = np.zeros((len(self._surface.codes), len(partners)), dtype=np.intp)
        for column, partner in enumerate(partners):
            parts[:, column] = self.parts(partner)
        places = np.unique(parts, axis=0) if partners else parts[:1]
        curves = {
            tuple(place.tolist()): self._surface.curve(self._axis, (parts == place).all(axis=1))
            for place in (places if len(places) <= MAX_SLICES else ())
        }
        return {place: curve for place, curve in curves.items() if curve}

    def single_values(self, partners: Sequence[int], cells: Cells) -> Iterator[Curve]:
        """Yield the curve within `cells` at each single value of each fine partner."""
        for partner in (axis for axis in partners if is_fine(self._surface, axis)):
            codes = self._surface.codes[:, partner]
            for code in np.unique(codes[cells]):
                if curve := self._surface.curve(self._axis, cells & (codes == code)):
                    yield curve

    def within(self, partners: Sequence[int], cells: Cells) -> list[Curve]:
        """Return the `curves` that contain any of the given cells."""
        return [curve for curve in self.curves(partners).values() if (curve.cells & cells).any()]
