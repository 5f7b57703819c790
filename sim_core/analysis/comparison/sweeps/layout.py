"""Find the factors of a sweep, and decide whether its points lie on lines or are scattered.

The layout is worked out from the points' settings, because a sweep can come from overrides, a
design, parts, named points or another program's table. Not every setting that varies is a factor:

- A setting that is derived from swept ones is none. A point records its interpolations, and the labels
  of a plain sweep name what was swept. Otherwise a setting is dropped only if it just renames another,
  or belongs to a named choice (`factors_of`).
- If the parts of a study cover the same grid, `part` replaces the settings that it determines
  (`scenarios.py`).
- Of numbers that vary in step, only the first is a factor. The others are its *companions*. No test
  can tell their effects apart, so each finding gets a caution that names them.

For example, `a=1,2,3 b=10,20` is a grid. So is any union of grids, since most of its points lie on
lines (`lines.py`). Fifty sampled points with their own values of `a` and `b` have no lines, and are
scattered. Ten such points are too few for a regression, and have no layout.

Labels tell swept points from named ones because released workspaces do not record how a point was made.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

import numpy as np

from quorumlab.sim_core.analysis.comparison.factors import (
    Factor,
    PointResult,
    factors_of,
    varying_factors,
    with_formulas,
)
from quorumlab.sim_core.analysis.comparison.sweeps.lines import Codes, blocks_of, is_complete
from quorumlab.sim_core.analysis.comparison.sweeps.scenarios import as_scenarios

FRAGMENTED = 0.25
"""Points are scattered if their lines fall into so many further blocks for each point, as by chance."""
FEWEST_SCATTERED = 16
FEWEST_IN_STEP = 7
MAX_CONTROLS = 5
MAX_TEXTS = 256
"""A factor with more different texts only identifies its points."""


@dataclass(frozen=True)
class Layout:
    """The cells of a sweep. Each has a point, and a value of every factor."""

    labels: tuple[str, ...]
    """The point of each cell. A point that lacks a factor has a cell for each of that factor's values.
    A point that two parts derive differently has a cell for each of them."""
    factors: tuple[Factor, ...]
    is_grid: bool
    has_own_names: bool
    """Whether the labels are names that the user has given."""
    companions: tuple[str, ...] = ()
    """Numbers that vary in step with a factor, so that their effects cannot be told from the factor's."""
    controls: tuple[str, ...] = ()
    """Points beside a sample, which have no cell. A regression would bend towards them."""
    parts: tuple[tuple[str, ...], ...] = field(default=(), compare=False)
    """The parts of the study that have each cell. Empty if the layout was not made from points."""

    @cached_property
    def codes(self) -> Codes:
        """`[cells, factors]`: the place of each value among the levels of its factor."""
        places = [{level: k for k, level in enumerate(f.levels)} for f in self.factors]
        columns = [[own[v] for v in f.values] for f, own in zip(self.factors, places, strict=True)]
        return np.array(columns, dtype=np.intp).T

    @cached_property
    def is_complete(self) -> bool:
        """Whether every combination of levels has a point."""
        return is_complete(self.codes)

    @cached_property
    def blocks(self) -> list[list[Codes]]:
        """For each factor, the cells of each of its blocks."""
        return [blocks_of(self.codes, axis) for axis in range(len(self.factors))]

    @cached_property
    def cells_on_no_line(self) -> list[int]:
        """The cells that differ from every other cell in several factors."""
        on_lines = {cell for own in self.blocks for block in own for cell in block.tolist()}
        return [cell for cell in range(len(self.labels)) if cell not in on_lines]

    def has_all_lines(self, axis: int) -> bool:
        """Return whether the lines of a factor have every cell that is on any line."""
        return sum(map(len, self.blocks[axis])) + len(self.cells_on_no_line) == len(self.labels)

    @property
    def is_one_block(self) -> bool:
        """Whether the points are a single grid, with or without gaps."""
        return all([len(block) for block in own] == [len(self.labels)] for own in self.blocks)

    @cached_property
    def order_of_sweep(self) -> list[int]:
        """The factors as the user has listed them. The first one changes least often from point to point."""
        n_changes = np.count_nonzero(np.diff(self.codes, axis=0), axis=0)
        return sorted(range(len(self.factors)), key=n_changes.item)

    def axis(self, name: str) -> int:
        """Return the place of a factor."""
        return [factor.name for factor in self.factors].index(name)

    def factor(self, name: str) -> Factor:
        """Return a factor by its name."""
        return self.factors[self.axis(name)]

    def short_name(self, name: str) -> str:
        """Return the name that a sentence has for a factor or a companion."""
        return self.factors[0].names.short(name)

    @property
    def of_parts(self) -> Factor | None:
        """The factor whose values are the parts of the study, if there is one."""
        return next((factor for factor in self.factors if factor.is_of_parts), None)

    def down_and_across(self, first: int, second: int) -> list[int]:
        """Order two factors for a table. Results play no part, so that an edit does not turn it."""
        return sorted((first, second), key=lambda k: (-len(self.factors[k].levels), k))

    def settings(self, cell: int) -> str:
        """Return the values of a cell in words."""
        return ", ".join(f"{f.short_name} {f.text(f.values[cell])}" for f in self.factors)


def layout_of(
    points: Sequence[PointResult],
    *,
    is_sampled: bool = False,
    among: Sequence[PointResult] = (),
    by_parts: bool = True,
) -> Layout | None:
    """Return the layout of points, or None if they cannot tell their factors apart.

    If the points are a slice, `among` has all points of their study. Without `by_parts`, all factors
    are settings.
    """
    has_parts = any(point.parts for point in points)
    given = with_formulas(list(_as_each_part_has_them(points, among or points)))
    if _identify(varying_factors(given)):
        points = given
    scenarios = as_scenarios(points) if by_parts and has_parts else None
    as_given = points
    points = scenarios or points
    labels = [point.label for point in points]
    swept = [f for f in varying_factors(points) if not has_parts and _is_in_labels(f, labels)]
    # The values that are derived from swept ones are no factors of their own.
    factors = swept if _identify(swept) else factors_of(points, keeps_groups=True)
    candidates = factors if factors is swept else varying_factors(points)
    factors = _without_companions(factors)
    if scenarios:
        factors[0] = replace(factors[0], is_of_parts=True)
    companions = tuple(f.name for f in candidates if f.is_number and f not in factors)
    if not _identify(factors) or any(
        len(f.levels) > MAX_TEXTS and not f.is_number for f in factors
    ):
        return None
    are_numbered = all(re.fullmatch(r"p\d+", label) for label in labels)
    has_own_names = not (swept or has_parts or are_numbered)
    cells, filled = _with_absent_values(factors)
    grid = Layout(
        tuple(labels[place] for place in cells),
        tuple(filled),
        True,
        has_own_names,
        companions,
        parts=tuple(points[place].parts for place in cells),
    )
    is_few = len(labels) < FEWEST_SCATTERED
    if len(factors) == 1:
        is_grid = is_few or not is_sampled or len(filled[0].levels) < len(cells)
    else:
        is_grid = _lies_on_lines(grid, is_few=is_few)
    if is_grid:
        return grid
    controls = _controls(labels, factors)
    sample = [point for point in as_given if point.label not in controls]
    if controls and (layout := layout_of(sample, is_sampled=is_sampled, by_parts=by_parts)):
        return replace(layout, controls=(*controls, *layout.controls))
    if is_few:
        return None
    parts = tuple(point.parts for point in points)
    return Layout(tuple(labels), tuple(factors), False, has_own_names, companions, parts=parts)


def _as_each_part_has_them(
    points: Sequence[PointResult], among: Sequence[PointResult]
) -> Iterator[PointResult]:
    """Yield the points, and a shared point once for each set of formulas that its parts use.

    For example, one part has `p = 10 / n` and another `p = 0.1`. They share the point with `n = 100`,
    which lies on the lines of both. That point records only the formulas of its first part, so those
    of the other part are taken from the points that it has alone.
    """
    formulas: dict[str, set[tuple[tuple[str, str], ...]]] = {}
    for point in among:
        if len(point.parts) == 1:
            formulas.setdefault(point.parts[0], set()).add(tuple(point.derived))
    for point in points:
        variants: dict[tuple[tuple[str, str], ...], list[str]] = {}
        for part in point.parts:
            if len(formulas.get(part, ())) == 1:
                variants.setdefault(next(iter(formulas[part])), []).append(part)
        if not variants:
            yield point
            continue
        others = [part for part in point.parts if len(formulas.get(part, ())) != 1]
        variants.get(tuple(point.derived), next(iter(variants.values()))).extend(others)
        for derived, parts in variants.items():
            yield replace(point, parts=tuple(parts), derived=derived)


def _controls(labels: Sequence[str], factors: Sequence[Factor]) -> list[str]:
    """Return the few points beside a sample that alone have another value of some factor."""
    found = set()
    for factor in factors:
        usual, count = Counter(factor.values).most_common(1)[0]
        if count >= FEWEST_SCATTERED and len(labels) - count <= min(MAX_CONTROLS, count // 4):
            found |= {x for x, value in zip(labels, factor.values, strict=True) if value != usual}
    return [label for label in labels if label in found]


def _lies_on_lines(layout: Layout, *, is_few: bool) -> bool:
    """Return whether the lines say more than a regression would. Few points allow no regression."""
    n_cells = len(layout.labels)
    n_further = sum(len(own[1:]) for own in layout.blocks)
    is_in_order = is_few or n_further <= FRAGMENTED * n_cells
    return is_in_order and 2 * len(layout.cells_on_no_line) < n_cells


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


def _with_absent_values(factors: Sequence[Factor]) -> tuple[list[int], list[Factor]]:
    """Repeat a point for all values of a setting that it does not have, such as the share of no adversary.

    Returns:
        The index of each cell's point, and the factors with a value for each cell.
    """
    cells = list(enumerate(zip(*(factor.values for factor in factors), strict=True)))
    for axis, factor in enumerate(factors):
        levels = [level for level in factor.levels if level is not None]
        if len(levels) == len(factor.levels) or not 1 < len(levels) <= FEWEST_SCATTERED:
            continue
        others = Counter(row[:axis] + row[axis + 1 :] for _, row in cells)
        if all(others[row[:axis] + row[axis + 1 :]] == 1 for _, row in cells if row[axis] is None):
            cells = [
                (place, (*row[:axis], level, *row[axis + 1 :]))
                for place, row in cells
                for level in (levels if row[axis] is None else [row[axis]])
            ]
    columns = zip(*(row for _, row in cells), strict=True)
    filled = [replace(f, values=values) for f, values in zip(factors, columns, strict=True)]
    return [place for place, _ in cells], filled
