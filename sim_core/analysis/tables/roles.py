"""Decide which columns of a table are points, seeds, identifiers and metrics."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from quorumlab.sim_core.analysis.tables import layouts
from quorumlab.sim_core.analysis.tables.cells import Cells
from quorumlab.sim_core.analysis.tables.layouts import Layout, named
from quorumlab.sim_core.analysis.tables.numbers import TRUTH
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.text.messages import listed

FEW_FACTORS = 3
MAX_SETTING_CHARACTERS = 7


@dataclass(frozen=True)
class Request:
    """The columns that a user has named. The others are recognised."""

    points: tuple[str, ...] = ()
    seeds: tuple[str, ...] = ()
    metrics: tuple[str, ...] = ()
    """Columns, or expressions such as `max(COLUMN)`."""
    step: str | None = None
    columns: tuple[str, ...] = ()
    """Columns that hold the results of one method each."""


@dataclass(frozen=True)
class Roles:
    """The columns of a table by their meaning."""

    points: list[str]
    seeds: list[str]
    """Runs are paired if they agree in these."""
    runs: list[str]
    """Rows belong to one run if they agree in these, and in the point."""
    settings: list[str]
    """Parameters that vary, as far as the table tells them from metrics."""
    metrics: list[str]
    """The metrics to compare by default."""
    presumed: list[str]
    """Columns with numbers that look like settings, where a tool does not mark these."""
    state: str | None

    @property
    def options(self) -> str:
        """The options that choose these points and seeds."""
        seeds = ["--seed", ",".join(self.seeds)] if self.seeds else []
        return shlex.join(["--point", ",".join(self.points), *seeds])


def roles_of(cells: Cells, layout: Layout, request: Request) -> Roles:
    """Return the roles of the columns.

    Raises:
        UserError: a column is unknown, or the points are not obvious.
    """
    points, seeds = cells.columns(request.points), cells.columns(request.seeds)
    taken = {*points, *seeds, *map(cells.find, request.metrics)}
    free = [name for name in cells.names if name not in taken]
    state = next((name for name in named(layouts.STATES, free) if _is_state(cells, name)), None)
    declared = _settings(cells, layout)
    ignored = named(f"{layouts.IDENTIFIERS}|{layout.run}|{layout.ignored}", free)
    rest = [name for name in free if name not in (*ignored, state)]
    presumed = []
    if layout.has_optional_settings and not declared:
        presumed = [name for name in rest if name in cells.numeric and _has_levels(cells, name)]
    settings = _varying(
        cells, [n for n in rest if n in (*declared, *presumed) or _is_category(cells, n)]
    )
    pairing = _varying(cells, named(f"{layouts.SEEDS}|{layouts.BLOCKS}", free))
    if not points:
        points = [name for name in settings if name in declared] or _point(cells, rest, free)
        if len(points) > FEW_FACTORS and not cells.frame.duplicated(points).any():
            raise UserError(
                "no two runs have the same settings, so there are no replicates to test. To group "
                f"the runs by some settings, pass these as --point, from: {listed(points)}"
            )
        seeds = seeds or [name for name in pairing if name not in points]
    runs = dict.fromkeys([*seeds, *named(layout.run, free), *pairing])
    return Roles(
        points=points,
        seeds=seeds,
        runs=[name for name in runs if name not in points],
        settings=[name for name in settings if name not in points],
        metrics=[
            n for n in rest if n in cells.numeric and n not in (*declared, *presumed, *points)
        ],
        presumed=presumed,
        state=state,
    )


def _varying(cells: Cells, names: Sequence[str]) -> list[str]:
    return [name for name in names if cells.frame[name].nunique() > 1]


def _is_category(cells: Cells, name: str) -> bool:
    """Return whether a column is mostly filled, with texts that repeat."""
    given = cells.frame[name][cells.frame[name] != ""]
    is_mostly_filled = 2 * len(given) > len(cells.frame)
    return name not in cells.numeric and is_mostly_filled and 2 * given.nunique() <= len(given)


def _has_levels(cells: Cells, name: str) -> bool:
    """Return whether a column repeats a few short values, other than those of an event."""
    levels = set(cells.frame[name]) - {""}
    is_short = max(map(len, levels)) <= MAX_SETTING_CHARACTERS
    return is_short and 3 * len(levels) <= len(cells.frame) and levels != {"0", "1"}


def _is_state(cells: Cells, name: str) -> bool:
    words = {word.lower() for word in cells.frame[name].unique()} - {""}
    return bool(words) and words <= {*layouts.FINISHED, *layouts.UNFINISHED, *layouts.FAILED}


def _settings(cells: Cells, layout: Layout) -> list[str]:
    """Return the columns that the tool marks as parameters."""
    names = cells.names
    if cells.settings:
        return list(cells.settings)
    if layout.settings_prefix:
        return [name for name in names if name.lower().startswith(layout.settings_prefix)]
    if layout.settings_between:
        first, last = (names.index(named(mark, names)[0]) for mark in layout.settings_between)
        return names[first + 1 : last]
    if layout.settings_after:
        later = names[names.index(named(layout.settings_after, names)[0]) + 1 :]
        return _grid_columns(cells, later, named(layout.run, names), named("iteration", names))
    return []


def _grid_columns(cells: Cells, later: list[str], run: list[str], repeat: list[str]) -> list[str]:
    """Return the first columns of `later` whose combinations occur once in each repetition."""
    runs = cells.frame.drop_duplicates(run, keep="last")
    for n in range(len(later)):
        if not runs.duplicated([*repeat, *later[:n]]).any():
            factors = [name for name in later[:n] if not named(layouts.SEEDS, [name])]
            n_points = len(runs.drop_duplicates(factors)) if factors else 1
            return later[:n] if n_points <= runs.groupby(repeat).size().max() else []
    return []


def _point(cells: Cells, names: Sequence[str], free: Sequence[str]) -> list[str]:
    """Return the only column that can name the points."""
    texts = [name for name in names if name not in cells.numeric and cells.frame[name].any()]
    blocks = _varying(
        cells, [n for n in free if _is_category(cells, n) and not named(layouts.SEEDS, [n])]
    )
    switches = [n for n in names if all(c.lower() in TRUTH for c in cells.frame[n].unique())]
    found = _varying(cells, [n for n in texts if _is_category(cells, n)]) or texts or blocks
    if len(found := found or switches) != 1:
        raise UserError(
            "--point is missing. Pass the columns that identify a variant, from: "
            f"{listed(cells.names)}. If each variant has its own column, pass these as --columns"
        )
    return found
