"""Find the rows of a table of scenarios or draws that only add up other rows.

A sheet of scenarios often ends with a total, which must not be simulated. But the label alone cannot
decide, because `total` is also a good name for a scenario. So the numbers decide:

    scenario   budget   share          scenario   closed
    schools    20       0.1            none       0
    shops      30       0.3            partial    0.5
    Total      50       0.2            total      1

The left row is a total: its label says so, and each of its numbers is the sum or the mean of those
above it. The right row is a scenario. Subtotals between the rows are found in the same way.

A row `Average` between a low and a high scenario may well be meant as one. So a row that is named after
another statistic, or has further words as in `total lockdown`, is left out only if it belongs to a block of statistics, with a total or a standard
deviation. If such a row stays although one of its numbers fits, the reading of the table says so.
"""

from __future__ import annotations

import math
import re
import statistics
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from quorumlab.sim_core.text.messages import shown

if TYPE_CHECKING:
    from quorumlab.sim_core.tables.cells import Cells

Statistic = Callable[[Sequence[float]], float]
ROUNDING = 0.005
"""A sheet shows rounded numbers, so a statistic may differ by this share."""


class _Kind(NamedTuple):
    """What a row may be, by the first word of its label."""

    words: str
    statistics: tuple[Statistic, ...]
    may_be_scenario: bool


def _deviation(numbers: Sequence[float]) -> float:
    return statistics.stdev(numbers) if len(numbers) > 1 else math.nan


KINDS = (
    _Kind(
        r"(grand |sub-?)?totals?|sum|(gesamt|zwischen)?summe|(ins)?gesamt|overall",
        (math.fsum, statistics.fmean),
        may_be_scenario=False,
    ),
    _Kind(r"sd|std|stdev", (_deviation, statistics.pstdev), may_be_scenario=False),
    _Kind(r"mean|average|avg", (statistics.fmean,), may_be_scenario=True),
    _Kind(r"median", (statistics.median,), may_be_scenario=True),
    _Kind(r"min(imum)?", (min,), may_be_scenario=True),
    _Kind(r"max(imum)?", (max,), may_be_scenario=True),
)


def without_totals(cells: Cells, names: Sequence[str]) -> Cells:
    """Return a table without its totals, and with a note on them. `names` are the columns that set keys."""
    totals: list[int] = []
    unclear: list[int] = []
    labels = _labels(cells)
    kinds = {number: kind for number, label in labels.items() if (kind := _kind_of(label))}
    named = [number for number in labels if number not in kinds]
    for number, kind in kinds.items():
        above = [each for each in named if each < number]
        last_total = max((each for each in totals if each < max(above, default=0)), default=0)
        group = [each for each in above if each > last_total]
        with_totals = sorted([*above, *totals])
        candidates = (above, group, with_totals)
        fits = max((_fits(cells, names, number, rows, kind) for rows in candidates), key=sum)
        if above and all(fits) and _is_only_statistic(labels[number], kind, has_values=bool(fits)):
            totals.append(number)
        elif any(fits):
            unclear.append(number)
    last_row = max(named, default=0)
    if max(totals, default=0) > last_row:
        totals += [number for number in unclear if number > last_row]
    notes = [
        f"data row {number} ({shown(labels[number])}) is simulated, although it may summarise other rows"
        for number in unclear
        if number not in totals
    ]
    cells = cells.without_remarks(sorted(totals))
    return replace(cells, notes=(*cells.notes, *notes))


def _labels(cells: Cells) -> dict[int, str]:
    """Return the first cell with a letter of each row, by the row's number."""
    return {
        number: next((cell for cell in row if any(map(str.isalpha, cell))), "")
        for number, *row in cells.frame.itertuples()
    }


def _kind_of(label: str) -> _Kind | None:
    return next((kind for kind in KINDS if re.match(rf"(?i)({kind.words})\b", label)), None)


def _is_only_statistic(label: str, kind: _Kind, *, has_values: bool) -> bool:
    """Return whether a label is no likely name of a scenario, as `total lockdown` or `std` for the defaults."""
    is_bare = re.fullmatch(rf"(?i)({kind.words})\W*(\(.*\))?", label) is not None
    return is_bare and not kind.may_be_scenario and (has_values or math.fsum in kind.statistics)


def _fits(
    cells: Cells, names: Sequence[str], number: int, rows: Sequence[int], kind: _Kind
) -> list[bool]:
    """Return for each value of a row, apart from its label, whether it is a statistic of some rows."""
    from quorumlab.sim_core.tables.numbers import is_missing, number_in  # imports pandas

    row = cells.row(number)
    label_column = next(name for name, cell in row.items() if _kind_of(cell))
    decimal = cells.decimal or "."
    fits = []
    for name in names:
        if name == label_column or is_missing(row[name]):
            continue
        value = number_in(row[name], decimal)
        column = (number_in(cell, decimal) for cell in cells.frame.loc[list(rows), name])
        others = [each for each in column if each is not None and math.isfinite(each)]
        results = [statistic(others) for statistic in kind.statistics] if others else []
        fits.append(
            value is not None and any(math.isclose(value, r, rel_tol=ROUNDING) for r in results)
        )
    return fits
