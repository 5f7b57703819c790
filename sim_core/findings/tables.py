"""Tables of findings."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

MAX_ROWS = 100


class Row(NamedTuple):
    """A row of a table."""

    name: str
    cells: Sequence[str]
    css_class: str = ""


class ReportTable(NamedTuple):
    """A table whose cells are text."""

    title: str
    heads: Sequence[str]
    rows: Sequence[Row]
    note: str = ""
    columns_are: str = ""
    """What the columns stand for, if they may change places with the rows."""

    def turned(self) -> ReportTable:
        """Return the table with a row for each column."""
        rows = [
            Row(head, [row.cells[place] for row in self.rows])
            for place, head in enumerate(self.heads[1:])
        ]
        heads = [self.columns_are, *(row.name for row in self.rows)]
        return self._replace(heads=heads, rows=rows, columns_are=self.heads[0])

    def columns(self, places: Sequence[int]) -> ReportTable:
        """Return the table with the names of its rows and some of their cells."""
        rows = [row._replace(cells=[row.cells[k] for k in places]) for row in self.rows]
        return self._replace(heads=[self.heads[0], *(self.heads[k + 1] for k in places)], rows=rows)

    def head(self, n_rows: int) -> ReportTable:
        """Return the table with its first rows only, and a title that says so."""
        if len(self.rows) <= n_rows:
            return self
        noun = self.heads[0] if self.columns_are else "row"
        title = f"{self.title} (the first {n_rows} of {len(self.rows)} {noun}s)"
        return self._replace(title=title, rows=self.rows[:n_rows])
