"""Store the metrics of many runs in columns, with a dictionary-like view for each run.

A dictionary takes about 70 bytes for each number, and so does every copy that adds a metric. A
column takes 8 bytes.

>>> columns = MetricColumns()
>>> first, second = columns.add({"wait": 2.5, "lost": None}), columns.add({"wait": 4.0, "lost": 1.0})
>>> first["wait"], second.get("lost"), first == {"wait": 2.5, "lost": None}
(2.5, 1.0, True)
"""

from __future__ import annotations

import math
from array import array
from collections.abc import Iterator, Mapping
from typing import Any

RunMetrics = Mapping[str, float | None]
"""The metrics of a run by name. None stands for an undefined value."""
ROWS = 256
"""The number of rows in one table.

Python caches the integers up to this value, so row numbers take no memory.
"""


class _Row(RunMetrics):
    """The metrics of one run. The columns have NaN in place of None."""

    __slots__ = ("_columns", "_row")

    def __init__(self, columns: Mapping[str, array[float]], row: int) -> None:
        self._columns = columns
        self._row = row

    def __getitem__(self, name: str) -> float | None:
        value = self._columns[name][self._row]
        return value if value == value else None

    def get(self, name: str, default: Any = None) -> Any:
        """Behave like `Mapping.get`, but twice as fast. Analyses call this for every run."""
        column = self._columns.get(name)
        if column is None:
            return default
        value = column[self._row]
        return value if value == value else None

    def as_dict(self) -> dict[str, float | None]:
        row = self._row
        return {
            name: value if (value := column[row]) == value else None
            for name, column in self._columns.items()
        }

    def __contains__(self, name: object) -> bool:
        return name in self._columns

    def __iter__(self) -> Iterator[str]:
        return iter(self._columns)

    def __len__(self) -> int:
        return len(self._columns)

    def __or__(self, other: RunMetrics) -> dict[str, float | None]:
        return {**self.as_dict(), **other}

    def __repr__(self) -> str:
        return repr(self.as_dict())

    def __reduce__(self) -> tuple[Any, ...]:
        return _Row, (self._columns, self._row)


def as_dict(metrics: RunMetrics) -> dict[str, float | None]:
    """Return `dict(metrics)`, in half the time."""
    return metrics.as_dict() if isinstance(metrics, _Row) else dict(metrics)


class MetricColumns:
    """Stores the metrics of one run after another. Runs with the same names share a table."""

    def __init__(self) -> None:
        """Start without runs."""
        self._open: dict[tuple[str, ...], tuple[dict[str, array[float]], int]] = {}
        """The table that is being filled for each list of names, and its number of rows."""

    def add(self, metrics: RunMetrics) -> RunMetrics:
        """Return the same metrics, read from the columns."""
        names = tuple(metrics)
        columns, row = self._open.get(names, ({}, ROWS))
        if row == ROWS:
            columns = {name: array("d") for name in names}
            row = 0
        for column, value in zip(columns.values(), metrics.values(), strict=True):
            column.append(math.nan if value is None else value)
        self._open[names] = columns, row + 1
        return _Row(columns, row)
