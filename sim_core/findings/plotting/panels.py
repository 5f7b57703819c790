"""Arrange the panels of a figure, choose its size, and give each panel its heading and titles of axes."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd
from matplotlib.axes import Axes

from quorumlab.sim_core.findings.figures.table import FigureTable
from quorumlab.sim_core.findings.figures.wording import with_heading
from quorumlab.sim_core.findings.plotting.lettering import characters_in, lettered
from quorumlab.sim_core.findings.plotting.style import COLUMN, PAGE_WIDTH

MAPS = ("map", "phases")
MARGIN = 0.55
"""About the inches that the ticks and the title of an axis take."""
GAP = 0.2
"""About the inches between two panels."""


class Slot(NamedTuple):
    """The place of a panel in a figure."""

    table: int
    levels: tuple[int, ...]
    """The index of the panel's value of each facet."""
    row: int
    column: int


def slots_of(tables: Sequence[FigureTable]) -> list[Slot]:
    """Return the panels in the order of reading. With facets, each outcome has rows of its own."""
    if not any(table.arrangement.panels for table in tables):
        n_columns = _n_columns(len(tables), most=3)
        return [Slot(k, (), *divmod(k, n_columns)) for k in range(len(tables))]
    slots: list[Slot] = []
    for place, table in enumerate(tables):
        found = table.arrangement
        sizes = [len(found.layout.factors[axis].levels) for axis in found.panels]
        top = 1 + max((slot.row for slot in slots), default=-1)
        if len(sizes) == 2:
            cells = ((k, j) for j in range(sizes[1]) for k in range(sizes[0]))
            slots += [Slot(place, (k, j), top + j, k) for k, j in cells]
        else:
            n_columns = sizes[0] if len(tables) > 1 and sizes[0] <= 4 else _n_columns(sizes[0], 4)
            slots += [
                Slot(place, (k,), top + k // n_columns, k % n_columns) for k in range(sizes[0])
            ]
    return slots


def _n_columns(n_panels: int, most: int) -> int:
    """Return a number of columns that leaves few gaps.

    >>> [_n_columns(n, most=4) for n in range(1, 10)]
    [1, 2, 3, 2, 3, 3, 4, 4, 3]
    """
    return 2 if n_panels == 4 else math.ceil(n_panels / math.ceil(n_panels / most))


def shape_of(slots: Sequence[Slot]) -> tuple[int, int]:
    """Return the numbers of rows and columns."""
    return 1 + max(slot.row for slot in slots), 1 + max(slot.column for slot in slots)


def size_of(slots: Sequence[Slot]) -> tuple[float, float]:
    """Return the size in inches: the width of a journal's column, or of its page."""
    n_rows, n_columns = shape_of(slots)
    if n_columns == 1:
        return COLUMN[0], MARGIN + n_rows * (COLUMN[1] - MARGIN)
    width = max(PAGE_WIDTH, 1.1 * n_columns)
    return width, MARGIN + n_rows * float(np.clip(0.75 * width / n_columns, 1.3, 2.05))


def rows_in(slot: Slot, table: FigureTable, rows: pd.DataFrame) -> pd.DataFrame:
    """Return the rows that belong to a panel."""
    found = table.arrangement
    codes = found.layout.codes[rows["cell"].to_numpy(np.intp)][:, list(found.panels)]
    return rows.iloc[np.flatnonzero((codes == slot.levels).all(axis=1))]


def label(
    axes: Axes, slot: Slot, table: FigureTable, others: Sequence[Slot], size: tuple[float, float]
) -> None:
    """Give a panel its heading. Of the `others`, which share its axes, only the outer ones get titles."""
    found = table.arrangement
    grid = axes.get_gridspec()
    is_slanted = axes.xaxis.majorTicks[0].label1.get_rotation() != 0
    size = size[0], size[1] - (MARGIN if is_slanted else 0)
    counts = (1, 1) if grid is None else (grid.ncols, grid.nrows)
    wide, high = (  # a title may reach beyond its panel only if that has no neighbour
        characters_in(inches + (0.3 if count == 1 else 0), "axes.labelsize")
        for inches, count in zip(size, counts, strict=True)
    )
    is_lowest = not any(o.column == slot.column and o.row > slot.row for o in others)
    is_leftmost = not any(o.row == slot.row and o.column < slot.column for o in others)
    if is_lowest:
        is_factor = found.x is not None
        across = found.layout.factors[found.x or 0].heading if is_factor else None
        if across == "point":  # the labels below the axis say it all
            across = ""
        assert across is not None or table.x_axis is not None
        axes.set_xlabel(lettered(table.x_axis.full_name if across is None else across, wide))  # type: ignore[union-attr]
    else:
        axes.tick_params(labelbottom=False)
    if is_leftmost:
        is_map = table.kind in MAPS and found.color is not None
        down = found.color.heading if is_map and found.color else table.y_axis.full_name
        axes.set_ylabel(lettered(down, high))
    else:
        axes.tick_params(labelleft=False)
    factors = [found.layout.factors[axis] for axis in found.panels]
    headings = [with_heading(f, f.levels[k]) for f, k in zip(factors, slot.levels, strict=True)]
    is_grid = len(headings) == 2
    if headings and not (is_grid and any(o.row < slot.row for o in others)):
        axes.set_title(lettered(headings[0], characters_in(size[0] - GAP, "axes.titlesize")))
    if is_grid and not any(o.column > slot.column for o in others):
        beside = {"xycoords": "axes fraction", "xytext": (4, 0), "textcoords": "offset points"}
        words = lettered(headings[1], characters_in(size[1] - GAP))
        axes.annotate(words, (1, 0.5), rotation=-90, ha="left", va="center", ma="center", **beside)
