"""Recognise the tables whose rows are conditions, and not steps in time.

The numeric columns of a returned table are also stored as series. That suits a log with a row for
each day. But a table with a varying column of strings and no clock, such as

    load  rule    delay
    0.0   fixed   99.1
    0.0   greedy  100.3

is no course in time, so the last value and the mean of `delay` mean nothing. A run notes such tables
in its details, and `results/tables/rows.py` acts on that when the run is read.

A *clock* is a column that is named like a time or holds dates, and that advances with most rows. In a
table with several groups for each day, the day is thus one more condition.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any

from quorumlab.sim_core.settings.metrics.names import stored_name

CONDITIONS = "tables_of_conditions"
"""The key in a run's details. Each table has its varying `strings`, and the `series` of its columns."""
CLOCK = re.compile(
    r"(?i)(.*[ _.])?(t|now|clock|(sim|date)?time|timestamp|date|(time)?step|tick|round|period"
    r"|generation|iteration|epoch|second|minute|hour|day|week|month|year)s?([ _(\[].*)?"
)


def tables_of_conditions(
    tables: Mapping[str, Any], series: Mapping[str, Sequence[float]]
) -> dict[str, dict[str, list[str]]]:
    """Return the note for a run's details, given its encoded tables and its series."""
    found = {}
    for name, table in tables.items():
        columns = table["columns"]
        strings = [key for key, column in columns.items() if len(column.get("texts", ())) > 1]
        own = names_from(name, columns, series) if strings else []
        if own and not _has_clock(columns, {key: series[key] for key in own}):
            found[name] = {"strings": strings, "series": list(map(stored_name, own))}
    return found


def names_from(table: str, columns: Collection[str], names: Iterable[str]) -> list[str]:
    """Return those of a run's metrics or series that were read from the columns of a table.

    They begin with the table's name, unless the table is all that the run has returned or written.

    >>> names_from("result", ["wait"], ["wait", "n"]), names_from("a", ["wait"], ["a.wait", "wait"])
    (['wait'], ['a.wait'])
    """
    names = list(names)
    return [name for name in names if name.startswith(f"{table}.")] or [
        name for name in names if name in columns or name.partition(".")[0] in columns
    ]


def _has_clock(columns: Mapping[str, Any], series: Mapping[str, Sequence[float]]) -> bool:
    for name, column in columns.items():
        if column["type"] in ("time", "date", "duration"):
            return True
        if CLOCK.fullmatch(name) and 2 * len(column.get("texts", ())) > column["n"]:
            return True
    return any(_advances(values) for name, values in series.items() if CLOCK.fullmatch(name))


def _advances(times: Sequence[float]) -> bool:
    is_sorted = all(earlier <= later for earlier, later in pairwise(times))
    return is_sorted and 2 * len(set(times)) > len(times)
