"""Make a point of each row of the table that the runs return, as the setting `within` asks.

A model that tries three rules at five loads in one run returns 15 rows. With `within: [load, rule]`,
each of its runs becomes 15 records, as if `load` and `rule` were swept parameters:

    the run          its records
    size-100, 0      size-100_load-0_rule-fixed, 0      delay 99.1
                     size-100_load-0_rule-greedy, 0     delay 100.3

All code that reads records thus sees ordinary points. The records of a run keep its seed and its
replicate number, so they are paired. Each has the other numeric columns of its row as metrics, the other
strings as categories, and the run's results from outside the table. Code that counts runs or reads their
files gets them back with `record.whole_runs`.

A point of the study gets the rows that any of its runs has. A run that lacks one has a record without
these values, like any run with an undefined metric. A failed run has a failed record for each row.

Reading never fails because of `within`, so that the runs stay accessible. They are then left whole, with
a warning, which `within_checks.py` turns into an error while the experiment runs.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain, count, groupby
from operator import attrgetter
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow as pa

from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.results.lists import without_metrics
from quorumlab.sim_core.results.records.categories import UNKNOWN, categories_of
from quorumlab.sim_core.results.records.metric_columns import MetricColumns
from quorumlab.sim_core.results.records.record import PointOrigin, RunRecord, metric_names
from quorumlab.sim_core.results.tables.run_tables import RunTables, table_names
from quorumlab.sim_core.runs.planning.plan import BASE_POINT
from quorumlab.sim_core.runs.points.coordinates import Coordinates
from quorumlab.sim_core.runs.points.point_values import Scalar, flatten, plain_name
from quorumlab.sim_core.runs.records.row_keys import (
    KeyColumns,
    RowKey,
    key_columns,
    own_columns,
    row_keys,
    unshared_rows,
)
from quorumlab.sim_core.runs.records.schemas import is_number
from quorumlab.sim_core.runs.records.stored import list_groups
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.expressions import last_of
from quorumlab.sim_core.settings.metrics.names import (
    COST,
    RESOURCES,
    own_name,
    stored_name,
    under_own_names,
)
from quorumlab.sim_core.settings.within import SECTION, UNREAD, UNUSABLE
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import joined, similar_names

MAX_RECORDS = 1_000_000
"""As many as an experiment may have runs by default."""
MAX_WORD = 40
Rows = dict[RowKey, dict[str, Any]]
"""The cells of a run's table by key and column, without the columns of the key."""


class _Table(NamedTuple):
    """The table of all finished runs."""

    keys: KeyColumns
    numbers: list[str]
    strings: list[str]
    rows: dict[int, Rows]
    """By the `number` of the run."""
    example: pa.Table


def as_rows(workspace: Path, records: list[RunRecord], within: Sequence[str]) -> list[RunRecord]:
    """Return a record for each row of an experiment's runs, in order of point, row and replicate."""
    finished = [run for run in records if run.state == State.FINISHED]
    if not finished:
        return records
    try:
        table = _read(workspace, finished, within)
        if table is not None:
            return _split(records, table)
        doubt = Doubt(UNREAD, f"{SECTION}: the table has no rows in any run")
    except UserError as error:
        doubt = Doubt(UNUSABLE if isinstance(error, ConfigurationError) else UNREAD, str(error))
    first, *others = records
    return [first.with_warnings([doubt]), *others]


def _read(workspace: Path, finished: Sequence[RunRecord], within: Sequence[str]) -> _Table | None:
    """Return the table that has the columns, or None if it is empty so far."""
    tables = {name: RunTables(workspace, finished, name) for name in table_names(finished)}
    empty = {name or "result" for run in finished for name in run.details.get("empty", ())}

    def example(name: str) -> pa.Table:
        parts = tables[name].parts
        return own_columns(tables[name].read(next((p for p in parts if p.stored.rows), parts[0])))

    schemas = {name: own_columns(each.schema.empty_table()).schema for name, each in tables.items()}
    try:
        keys = key_columns(within, {name: each.names for name, each in schemas.items()}, example)
    except ConfigurationError:
        # An empty container has no columns, so it may be the table that is meant.
        known = [column for schema in schemas.values() for column in schema.names]
        is_misspelt = any(similar_names(name, known, likeness=0.8) for name in {*within} - {*known})
        if empty - tables.keys() and not is_misspelt:
            return None
        raise
    others = [column for column in schemas[keys.table] if column.name not in keys.names]
    numbers = [column.name for column in others if is_number(column.type)]
    strings = [column.name for column in others if _is_string(column.type)]
    rows = {}
    for part in tables[keys.table].parts:
        own = own_columns(tables[keys.table].read(part))
        cells = own.select([*numbers, *strings]).to_pylist() or [{}] * len(own)
        rows[part.run.number] = dict(zip(row_keys(own, keys), cells, strict=True))
    has_rows = any(rows.values())
    return _Table(keys, numbers, strings, rows, example(keys.table)) if has_rows else None


def _is_string(kind: pa.DataType) -> bool:
    return bool(pa.types.is_string(kind) or pa.types.is_large_string(kind))


def _split(records: Sequence[RunRecord], table: _Table) -> list[RunRecord]:
    _expect_new_factors(records, table.keys)
    runs = _without_table(records, table.keys.table)
    points = [list(own) for _, own in groupby(runs, attrgetter("point_index"))]
    keys = _keys_of_points(points, table)
    maker = _RowMaker(table, runs)
    indices = count()
    return [
        record
        for own, own_keys in zip(points, keys, strict=True)
        for key in own_keys
        for record in maker.records(own, key, next(indices))
    ]


def _expect_new_factors(records: Sequence[RunRecord], keys: KeyColumns) -> None:
    varied = {plain_name(key) for run in records for key in (*run.point, *(run.drawn or ()))}
    for name in varied.intersection(keys.names):
        raise ConfigurationError(
            f"the study already varies {name} between runs",
            key=SECTION,
            advice="Leave it out here. If the column means something else, rename the column",
        )


def _without_table(records: Sequence[RunRecord], table: str) -> list[RunRecord]:
    """Return the runs without the metrics and series that come from a table."""
    groups = [each for run in records for each in list_groups(run.details) if each.table == table]
    stored = {
        name for each in groups for name in (*each.series, *(each.cells or ()), *each.categories)
    }
    names = {*stored, *map(own_name, stored)}.difference(RESOURCES)
    meanings = records[0].meanings
    meanings = replace(meanings, columns=meanings.columns | names, lists=meanings.lists - names)
    runs = without_metrics(records, {*names, *map(last_of, names)})
    return [replace(run, meanings=meanings) for run in runs]


def _keys_of_points(points: Sequence[Sequence[RunRecord]], table: _Table) -> list[list[RowKey]]:
    """Return the rows of each point. One that has none so far is expected to get those of the others.

    Raises:
        ConfigurationError: The runs share no rows, or have too many.
    """
    tables = [[rows for run in own if (rows := table.rows.get(run.number))] for own in points]
    keys = [list(dict.fromkeys(chain.from_iterable(own))) for own in tables]
    repeated = [(own, found) for own, found in zip(tables, keys, strict=True) if len(own) > 1]
    if repeated and all(sum(map(len, own)) == len(found) for own, found in repeated):
        raise unshared_rows(table.example, table.keys)
    of_all = list(dict.fromkeys(chain.from_iterable(keys)))
    keys = [own or of_all for own in keys]
    n_records = sum(len(own) * len(found) for own, found in zip(points, keys, strict=True))
    if n_records > MAX_RECORDS:
        raise ConfigurationError(
            f"the runs would have {n_records:,} rows by {joined(table.keys.names)}, and at most "
            f"{MAX_RECORDS:,} can be compared",
            key=SECTION,
            advice="Remove this setting, and group the rows yourself in Results.table",
        )
    return keys


class _RowMaker:
    """Creates the records of rows, so that those of one point share their settings in memory."""

    def __init__(self, table: _Table, runs: Sequence[RunRecord]) -> None:
        self._table = table
        self._labels: set[str] = set()
        self._columns = MetricColumns()
        taken = (*RESOURCES, COST) if runs[0].meanings.has_cost else RESOURCES
        of_runs = set(map(own_name, set(metric_names(runs)).difference(RESOURCES)))
        # A result of the whole run keeps its name, so a column of that name gets the table's too.
        stored = {
            stored_name(f"{table.keys.table}.{name}" if name in of_runs else name): name
            for name in table.numbers
        }
        self._metrics = under_own_names(stored, taken)
        """The column of each metric."""

    def records(self, runs: Sequence[RunRecord], key: RowKey, index: int) -> Iterator[RunRecord]:
        """Yield the records of one row for the runs of one point."""
        first = runs[0]
        values = dict(zip(self._table.keys.names, key, strict=True))
        swept = flatten({"parameters": values})
        label = self._label(first.label, values)
        point = first.point | swept
        origin = _with_swept(first.origin, swept)
        config = first.config | {"parameters": first.config.get("parameters", {}) | values}
        for run in runs:
            cells = self._table.rows.get(run.number, {}).get(key, {})
            numbers = {name: _number(cells.get(column)) for name, column in self._metrics.items()}
            yield replace(
                run,
                label=label,
                point_index=index,
                point=point,
                origin=origin,
                config=config,
                metrics=self._columns.add({**numbers, **run.metrics} if run.metrics else {}),
                details=self._details(run, cells),
                # The ledger has one MLflow run for each run, but each row has its own.
                stored=replace(run.stored, mlflow_run_id=None, published=False),
                whole=run,
            )

    def _details(self, run: RunRecord, cells: Mapping[str, Any]) -> dict[str, Any]:
        if self._table.strings and not cells:
            return run.details | {UNKNOWN: self._table.strings}
        strings = {name: cells[name] for name in self._table.strings if cells.get(name) is not None}
        if not strings:
            return run.details
        return run.details | {"categories": {**categories_of(run), **strings}}

    def _label(self, of_run: str, values: Mapping[str, Scalar]) -> str:
        """Return a new label, as a sweep over the values would write it."""
        words = [f"{_word(name)}-{_word(value)}" for name, value in values.items()]
        label = "_".join(words if of_run == BASE_POINT.label else [of_run, *words])
        candidates: Iterable[str] = chain([label], (f"{label}_{n}" for n in count(2)))
        label = next(each for each in candidates if each not in self._labels)
        self._labels.add(label)
        return label


def _with_swept(origin: PointOrigin, swept: Mapping[str, Scalar]) -> PointOrigin:
    if origin.coordinates is None:
        return origin
    pieces = [] if origin.coordinates == BASE_POINT.coordinates else [origin.coordinates]
    of_row = Coordinates(swept=dict(swept), spelled=tuple(swept))
    return origin._replace(coordinates=Coordinates.joined([*pieces, of_row]))


def _word(value: Scalar) -> str:
    """Return a name or a value as a part of a label.

    >>> [_word(value) for value in ("first come", 0.1 + 0.2, 2.0, True, None)]
    ['first-come', '0.3', '2', 'true', 'null']
    """
    if value is None or isinstance(value, bool):
        return {None: "null", True: "true", False: "false"}[value]
    text = f"{value:.12g}" if isinstance(value, float) else str(value)
    return re.sub(r"[^\w.-]+", "-", text)[:MAX_WORD].rstrip("-")


def _number(cell: Any) -> float | None:
    return None if cell is None else float(cell)
