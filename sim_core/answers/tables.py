"""Tables of findings."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.results.events import Values, scale_of

MAX_ROWS = 100


class Row(NamedTuple):
    """A row of a table."""

    name: str
    cells: Sequence[str]
    css_class: str = ""
    values: Sequence[float] = ()
    """In a table of means over a factor: the means of the first metric, with NaN for a missing one."""
    point: str = ""
    """In a table with a point in its first column: the label of the row's point."""
    n_runs: int | None = None
    """The number of the point's runs, if the name of the row has it."""


class ReportTable(NamedTuple):
    """A table whose cells are strings."""

    title: str
    heads: Sequence[str]
    rows: Sequence[Row]
    note: str = ""
    columns_are: str = ""
    """The noun for the columns, such as "metric", if the table may be transposed."""
    optional: Sequence[str] = ()
    """The headings of columns that a narrow terminal may leave out, the least important first."""
    has_words: bool = False
    """Whether the cells are phrases, which are aligned on the left."""

    @property
    def is_map(self) -> bool:
        """Whether all cells are means of one metric, over two factors."""
        return any(len(row.values) > 1 for row in self.rows[:1])

    @property
    def ends_in_words(self) -> bool:
        """Whether the last column has words, such as verdicts."""
        return any(cell[:1].isalpha() for row in self.rows for cell in row.cells[-1:])

    def thinned(self, n_rows: int, n_columns: int) -> ReportTable:
        """Return a table of means without the rows and columns that their neighbours imply best."""
        values = np.array([row.values for row in self.rows])
        if not values.size:
            return self
        rows = _telling(values, n_rows)
        columns = _telling(values.T, n_columns)
        part = self._replace(
            rows=[
                self.rows[index]._replace(values=values[index, columns].tolist()) for index in rows
            ]
        )
        sizes = zip((rows, columns), values.shape, ("rows", "columns"), strict=True)
        cut = ", ".join(
            f"{len(kept)} of {total:,} {noun}" for kept, total, noun in sizes if len(kept) < total
        )
        part = part.columns(columns) if self.is_map else part
        return part._replace(title=f"{self.title} ({cut})") if cut else part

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
        rows = [row._replace(cells=[row.cells[place] for place in places]) for row in self.rows]
        return self._replace(
            heads=[self.heads[0], *(self.heads[place + 1] for place in places)], rows=rows
        )

    def head(self, n_rows: int) -> ReportTable:
        """Return the table with its first rows only, and a title that says so."""
        if len(self.rows) <= n_rows:
            return self
        noun = self.heads[0] if self.columns_are else "row"
        title = f"{self.title} (the first {n_rows} of {len(self.rows)} {noun}s)"
        return self._replace(title=title, rows=self.rows[:n_rows])


def _telling(values: Values, n: int) -> list[int]:
    """Return the indices of the `n` most informative rows.

    The rows with the extreme means and the outer rows come first. Then the row that is furthest
    from the interpolation of the kept rows is added, one at a time.
    """
    if len(values) <= n:
        return list(range(len(values)))
    values = values / scale_of(values[np.isfinite(values)])
    span = np.nanmax(values) - np.nanmin(values) or 1.0
    values = np.nan_to_num(values / span, nan=np.nanmin(values) / span - 1)  # a gap stands out
    places = np.arange(len(values))
    means = values.mean(axis=1)
    kept = sorted(
        [*dict.fromkeys([int(means.argmax()), int(means.argmin()), 0, len(values) - 1])][:n]
    )
    while len(kept) < n:
        lines = np.array([np.interp(places, kept, column[kept]) for column in values.T]).T
        distance = np.abs(places[:, None] - kept).min(axis=1) / len(values)
        kept = sorted([*kept, int((np.abs(values - lines).max(axis=1) + distance).argmax())])
    return kept
