"""Find the factors of a sweep, and decide whether its points lie on a grid or are scattered.

The layout is worked out from the points' settings, because a sweep can come from overrides, a
design, named points or another program's table. Not every setting that varies is a factor:

- A setting that is derived from swept ones is none. The labels tell which settings were swept.
  Where they do not, a setting that another one determines is dropped (`factors_of`).
- Of numbers that vary in step, only the first is a factor. The others are its *companions*. No test
  can tell their effects apart, so each finding gets a caution that names them.

For example, `a=1,2,3 b=10,20` fills all six combinations, and is a grid. It stays one if a point is
missing. Fifty sampled points with their own values of `a` and `b` fill 50 of 2,500 combinations, and
are scattered. Ten such points are too few for a regression, and have no layout.

Labels tell swept points from named ones because released workspaces do not record how a point was made.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.analysis.comparison.factors import (
    Factor,
    PointResult,
    factors_of,
    varying_factors,
)

Codes = NDArray[np.intp]
LEAST_FILLED = 1 / 3
"""Points form a grid if they fill more than this share of all combinations."""
FEWEST_SCATTERED, FEWEST_IN_STEP = 16, 7
MAX_TEXTS = 256
"""A factor with more different texts only identifies its points."""


@dataclass(frozen=True)
class Layout:
    """The cells of a sweep. Each has a point, and a value of every factor."""

    labels: tuple[str, ...]
    """The point of each cell. A point that lacks a factor has a cell for each of that factor's values."""
    factors: tuple[Factor, ...]
    is_grid: bool
    has_own_names: bool
    """Whether the labels are names that the user has given."""
    companions: tuple[str, ...] = ()
    """Numbers that vary in step with a factor, so that their effects cannot be told from the factor's."""

    @cached_property
    def codes(self) -> Codes:
        """`[cells, factors]`: the place of each value among the levels of its factor."""
        places = [{level: k for k, level in enumerate(f.levels)} for f in self.factors]
        columns = [[own[v] for v in f.values] for f, own in zip(self.factors, places, strict=True)]
        return np.array(columns, dtype=np.intp).T

    @property
    def n_holes(self) -> int:
        """The combinations of a grid that have no point."""
        return _n_combinations(self.factors) - len(self.labels) if self.is_grid else 0

    @cached_property
    def order_of_sweep(self) -> list[int]:
        """The factors as the user has listed them. The first one changes least often from point to point."""
        n_changes = np.count_nonzero(np.diff(self.codes, axis=0), axis=0)
        return sorted(range(len(self.factors)), key=n_changes.item)

    def axis(self, name: str) -> int:
        """Return the place of a factor."""
        return [factor.name for factor in self.factors].index(name)

    def down_and_across(self, first: int, second: int) -> list[int]:
        """Order two factors for a table. Results play no part, so that an edit does not turn it."""
        return sorted((first, second), key=lambda k: (-len(self.factors[k].levels), k))

    def settings(self, cell: int) -> str:
        """Return the values of a cell in words."""
        return ", ".join(f"{f.name} {f.text(f.values[cell])}" for f in self.factors)


def layout_of(points: Sequence[PointResult], *, is_sampled: bool = False) -> Layout | None:
    """Return the layout of points, or None if they cannot tell their factors apart."""
    labels = [point.label for point in points]
    swept = [factor for factor in varying_factors(points) if _is_in_labels(factor, labels)]
    # The values that are derived from swept ones are no factors of their own.
    factors = swept if _identify(swept) else factors_of(points)
    candidates = factors if factors is swept else varying_factors(points)
    factors = _without_companions(factors)
    companions = tuple(f.name for f in candidates if f.is_number and f not in factors)
    if not _identify(factors) or any(
        len(f.levels) > MAX_TEXTS and not f.is_number for f in factors
    ):
        return None
    has_own_names = not swept and not all(re.fullmatch(r"p\d+", label) for label in labels)
    cells, filled = _with_absent_values(labels, factors)
    has_repeats = all(len(f.levels) < len(cells) for f in filled)
    is_grid = has_repeats and len(cells) > LEAST_FILLED * _n_combinations(filled)
    is_few = len(labels) < FEWEST_SCATTERED
    if is_grid or (len(factors) == 1 and (is_few or not is_sampled)):
        return Layout(tuple(cells), tuple(filled), True, has_own_names, companions)
    return (
        None if is_few else Layout(tuple(labels), tuple(factors), False, has_own_names, companions)
    )


def group_codes(codes: Codes, without: Sequence[int]) -> Codes:
    """Number the groups of cells that agree in all factors but some."""
    others = np.delete(codes, list(without), axis=1)
    if not others.shape[1]:
        return np.zeros(len(codes), dtype=np.intp)
    return np.unique(others, axis=0, return_inverse=True)[1].ravel()


def _without_companions(factors: Sequence[Factor]) -> list[Factor]:
    """Of numbers that put the points in the same order, or in its reverse, keep the first."""
    kept: dict[object, Factor] = {}
    for factor in factors:
        key: object = factor.name
        if factor.is_number and len(factor.values) >= FEWEST_IN_STEP:
            ranks = np.unique(factor.values, return_inverse=True)[1]
            key = min(ranks.tobytes(), (ranks.max() - ranks).tobytes())
        kept.setdefault(key, factor)
    return list(kept.values())


def _n_combinations(factors: Sequence[Factor]) -> int:
    return math.prod(len(factor.levels) for factor in factors)


def _identify(factors: Sequence[Factor]) -> bool:
    rows = list(zip(*(factor.values for factor in factors), strict=True))
    return bool(rows) and len(set(rows)) == len(rows)


def _is_in_labels(factor: Factor, labels: Sequence[str]) -> bool:
    """Return whether labels name a factor as those of a sweep do: `rate-0.5`, or a group's choice."""
    key = re.sub(r"[^\w.-]+", "-", factor.name.rpartition(".")[2]).strip("_-")
    return all(
        f"_{key}-" in f"_{label}".replace("_then-", "_") or f"_{value}_" in f"_{label}_"
        for label, value in zip(labels, factor.values, strict=True)
        if value is not None
    )


def _with_absent_values(
    labels: Sequence[str], factors: Sequence[Factor]
) -> tuple[list[str], list[Factor]]:
    """Repeat a point for all values of a setting that it does not have, such as the share of no adversary."""
    cells = list(zip(labels, zip(*(factor.values for factor in factors), strict=True), strict=True))
    for axis, factor in enumerate(factors):
        levels = [level for level in factor.levels if level is not None]
        if len(levels) == len(factor.levels) or not 1 < len(levels) <= FEWEST_SCATTERED:
            continue
        others = Counter(row[:axis] + row[axis + 1 :] for _, row in cells)
        if all(others[row[:axis] + row[axis + 1 :]] == 1 for _, row in cells if row[axis] is None):
            cells = [
                (label, (*row[:axis], level, *row[axis + 1 :]))
                for label, row in cells
                for level in (levels if row[axis] is None else [row[axis]])
            ]
    columns = zip(*(row for _, row in cells), strict=True)
    filled = [Factor(f.name, values) for f, values in zip(factors, columns, strict=True)]
    return [label for label, _ in cells], filled
