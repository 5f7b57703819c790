"""Find the columns that name the points of a table, where neither the user nor the tool says so.

`points_of` takes the first of these kinds of columns that the table has:

1. texts that repeat, such as `fifo` and `priority`;
2. numbers that take a few values as a loop would, if the runs are numbered or the column has a name
   such as `scenario`;
3. any other texts, if no column numbers the runs;
4. repeating texts under a name that usually identifies something else, such as `dataset`;
5. truth values, if no column numbers the runs.

It then drops the columns that follow from another one, such as a long name beside a short one. The
guess stands if one column remains, or a grid of numbers. Two columns of texts are not evident:
beside `policy`, a column `city` may be a second setting, or a condition that pairs the runs. The
error then has a command for each reading.

`quorumlab plot` needs less guessing, since its figure names settings (`settings_of_figure`).

`roles.py` decides whether this guess is needed.
"""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.tables import layouts
from quorumlab.sim_core.tables.cells import SAMPLE, Cells, folded
from quorumlab.sim_core.tables.files import FILE, NAME, PART
from quorumlab.sim_core.tables.layouts import named
from quorumlab.sim_core.tables.numbers import TRUTH
from quorumlab.sim_core.tables.request import NONE, ROW, Request
from quorumlab.sim_core.tables.structure import Structure
from quorumlab.sim_core.text.messages import listed

LONG_COUNT = 5
REPEATS = 1.5
"""The values of a setting have at least so many rows on average."""
MAX_GUESSES = 3
IDS = ("id", "uid", "uuid")
NO_POINTS = rf"{layouts.SEEDS}|{layouts.RUNS}|{FILE}|date|timestamp|(start|end)_time"


def points_of(
    cells: Cells, request: Request, names: Sequence[str], free: Sequence[str], runs: Sequence[str]
) -> list[str]:
    """Return the columns that evidently name the points. There may be only one point.

    A column of texts that repeat does. Without one, numbers do if they are laid out as by loops.
    `names` are those of the `free` columns that are no identifiers.

    Raises:
        UserError: it is not evident.
    """
    shape = Structure(cells.frame, cells.decimal)
    runs = [name for name in runs if shape.varies(name)]
    varying = [name for name in free if shape.varies(name) and not shape.is_member(name)]
    if runs and not shape.is_key(runs):
        varying = [n for n in varying if n in cells.numeric or not shape.is_shuffled(n, runs)]
    labels = [name for name in varying if not named(NO_POINTS, [name]) and name.lower() not in IDS]
    texts = [name for name in labels if name not in cells.numeric]
    numbers = [n for n in labels if n in cells.numeric and _is_setting(cells, shape, n, runs)]
    choices = [
        text_settings(cells, [name for name in texts if name in names], runs),
        [name for name in numbers if runs or named(layouts.POINTS, [name])],
        [name for name in texts if name in names and not runs],
        [name for name in texts if cells.is_category(name)],
        [
            n
            for n in labels
            if not runs and all(c.lower() in TRUTH for c in cells.frame[n].unique())
        ],
    ]
    found = _without_aliases(shape, next(filter(None, choices), []))
    planned = list(dict.fromkeys([*found, *choices[0], *numbers]))
    of_figure = settings_of_figure(cells, request, planned, runs)
    if of_figure:
        further = [name for name in planned if _is_crossed(cells, shape, name, of_figure, runs)]
        return list(dict.fromkeys([*of_figure, *_without_aliases(shape, further)]))
    enough = [
        name for name in found if runs and not shape.is_key(runs) and shape.is_key([name, *runs])
    ]
    found = enough if len(enough) == 1 else found
    is_grid = set(found) <= set(numbers) and not named(layouts.COUNTERS, found)
    # The guess is not evident if the files' names have several parts that vary, or if the names
    # suggest one column and the rows inside the files another.
    parts = named(f"{PART}.*|{folded(NAME)}", labels) if cells.n_files > 1 else []
    is_inside = any(shape.varies(name, [FILE]) for name in found) if parts else False
    if found and (len(found) == 1 or is_grid) and len(parts) < 2 and not is_inside:
        return found
    if not found and cells.names[0] in names and not cells.frame[cells.names[0]].any():
        raise UserError(
            f"the column {cells.names[0]!r} is empty. Fill in which variant each row belongs to, or "
            f"pass --point {NONE} if there is only one"
        )
    constant = [n for n in names if n not in cells.numeric and not shape.varies(n)]
    constant = [name for name in constant if cells.frame[name].all()][:1]
    is_numbered = bool(runs) or cells.n_files > 1 or bool(constant)
    swept = [n for n in labels if n in names and n in cells.numeric and shape.is_swept(n)]
    if is_numbered and not (found or numbers or texts or swept):
        return constant
    seeds = request.seeds or named(layouts.SEEDS, runs)
    expect_single_runs(cells, request)
    clocks = named(f"{layouts.STEPS}|{layouts.COUNTERS}", [] if found or numbers else swept)
    likely = _without_aliases(
        shape, [*found, *numbers] or [n for n in swept if n not in clocks][:1]
    )
    likely = [] if clocks and shape.is_key(clocks[:1]) else likely
    if likely and not runs:
        others = [name for name in labels if name in names and name in cells.numeric]
        likely += shape.telling_apart(others, likely)
    singles = [[name] for name in likely if name in texts and len(likely) > 1]
    guesses = [*singles[:MAX_GUESSES], *filter(None, [likely])]
    if parts:
        guesses = [
            *([name] for name in parts),
            *([found] if is_inside else []),
            *([parts] if parts[1:] else []),
        ]
    is_of_means = bool(likely) and not (runs or parts) and shape.is_key(likely)
    conditions = likely if is_of_means else []
    lines = [
        f"--point is missing. Pass the columns that identify a variant, from: {listed(cells.names)}.",
        *(_hint(cells, request, each, seeds, conditions) for each in guesses),
        *(
            f"if the rows are the steps of one run:\n    {request.with_options([], step=name)}"
            for name in clocks[:1]
        ),
        f"If each variant has its own column, pass these as --columns. If there is only one, pass --point {NONE}",
    ]
    raise UserError("\n  ".join(lines))


def _hint(
    cells: Cells,
    request: Request,
    points: Sequence[str],
    seeds: Sequence[str],
    conditions: Sequence[str],
) -> str:
    """Return a choice of points with its command.

    The `conditions` that it leaves out pair the rows, which would otherwise count as replicates.
    """
    others = [name for name in conditions if name not in points]
    pairing = f", paired by {listed(others)}" if others else ""
    command = request.with_options(points, [*seeds, *others], request.runs)
    return f"for {listed(points)} ({_example(cells, points)}){pairing}:\n    {command}"


def settings_of_figure(
    cells: Cells, request: Request, points: Sequence[str], runs: Sequence[str]
) -> list[str]:
    """Return the columns that a figure uses as settings. `points` are known to be settings already.

    The column of `x` is a result only if it follows no plan, and the table has points without it.
    """
    figure = request.figure
    found = list(filter(None, map(cells.find, figure.settings)))
    x = cells.find(figure.x) if figure.x else None
    if x is None:
        return found
    shape = Structure(cells.frame, cells.decimal)
    repeats = REPEATS * shape.n_groups([x]) <= len(cells.frame) and _follows_a_plan(shape, x, runs)
    others = [name for name in dict.fromkeys([*found, *points]) if name != x]
    repeats = repeats or bool(others and _is_crossed(cells, shape, x, others, ()))
    is_setting = x in points or x not in cells.numeric or repeats or is_step_column(x)
    return [x, *found] if is_setting or not (others or request.points) else found


def is_step_column(name: str) -> bool:
    """Return whether a column is named like one that counts the steps of a run."""
    return bool(named(layouts.STEPS, [name]))


def _is_crossed(
    cells: Cells, shape: Structure, name: str, settings: Sequence[str], runs: Sequence[str]
) -> bool:
    """Return whether a figure may average over a column that it does not name.

    A result such as the winner of a game repeats like a setting. But its values must not get equal weights,
    and it shows that by being unevenly spread over the figure's settings, and by needing no runs of its own.
    """
    if runs and shape.varies(name, [*settings, *runs]):
        return True
    sizes = cells.frame.groupby(list(dict.fromkeys([*settings, name]))).size()
    is_full = len(sizes) == shape.n_groups(settings) * shape.n_groups([name])
    return is_full and sizes.nunique() == 1


def text_settings(cells: Cells, names: Sequence[str], runs: Sequence[str]) -> list[str]:
    """Return the columns with texts that repeat.

    A column that is half empty usually has remarks. It is a setting with the value None if its
    cells follow a plan.
    """
    shape = Structure(cells.frame, cells.decimal)
    return [
        name
        for name in names
        if cells.is_category(name)
        or (name not in cells.numeric and _follows_a_plan(shape, name, runs))
    ]


def _follows_a_plan(shape: Structure, name: str, runs: Sequence[str]) -> bool:
    return shape.is_laid_out(name) or any(shape.recurs(name, [run]) for run in runs)


def expect_single_runs(cells: Cells, request: Request) -> None:
    """Refuse a table whose rows are the minimum, mean and so on of something.

    Raises:
        UserError: a column names such statistics.
    """
    if request.runs == (ROW,):
        return
    for name in (n for n in cells.names if n not in cells.numeric):
        words = cells.frame[name].head(SAMPLE).unique().tolist()
        found = named(layouts.STATISTICS, words)
        is_mostly = len(found) > 1 and 2 * len(found) > len(words)
        is_asked = [cells.find(point) for point in request.points] == [name]
        if is_mostly and named("mean|median|avg", found) and not is_asked:
            raise UserError(
                f"the rows are statistics ({listed(found)}), not runs. Verdicts need a table of "
                f"the individual runs. If each row really is a run, pass --run {ROW}"
            )


def _example(cells: Cells, names: Sequence[str]) -> str:
    first = cells.frame[list(names)].drop_duplicates().head(3)
    return "such as " + " or ".join(",".join(row) for row in first.itertuples(index=False))


def _is_setting(cells: Cells, shape: Structure, name: str, runs: Sequence[str]) -> bool:
    """Return whether a column of numbers takes a few values in a planned way, and is no clock."""
    n_levels = shape.n_groups([name])
    if named(layouts.STEPS, [name]) or 2 * n_levels > len(cells.frame):
        return False
    is_clock = named(layouts.COUNTERS, [name]) or shape.counts_by_one(name)
    is_point = named(rf"({layouts.POINTS})(_?id)?|{PART}.*", [name])
    is_long = n_levels >= LONG_COUNT and (
        named(layouts.COUNTERS, [name]) or _is_inside(shape, name, runs)
    )
    if is_clock and not is_point and is_long:
        return False
    return _follows_a_plan(shape, name, runs)


def _is_inside(shape: Structure, name: str, runs: Sequence[str]) -> bool:
    """Return whether a column changes faster than the runs do, as their steps would."""
    return bool(runs) and shape.n_blocks([name]) > shape.n_blocks(runs)


def _without_aliases(shape: Structure, names: Sequence[str]) -> list[str]:
    """Return the columns without those that follow from another, in their order."""
    preferred = sorted(names, key=lambda n: (-shape.n_groups([n]), not named(layouts.POINTS, [n])))
    kept: list[str] = []
    for name in preferred:
        if shape.varies(name, kept):
            kept.append(name)
    return [name for name in names if name in kept]
