"""Give all runs both readings of a table whose rows have names of their own only in some runs.

    kind   cost
    fire   2
    flood  3

This table gives the metrics `claims.fire` and `claims.flood`. With one row, with hundreds, or with a
repeated name, it gives the series `claims.cost` instead. A mean of either would thus cover only some
runs. So the first kind of run reads the series from its table, and a run with one row gets that row's
metric. Without a clock, the rows are no steps, so `conditions.py` then drops the last value of the series.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.model_interface.simulation import Metrics
from quorumlab.sim_core.results.records.record import RunRecord, metric_names, with_metrics
from quorumlab.sim_core.results.records.units import cell_in
from quorumlab.sim_core.runs.records.conditions import CLOCK, CONDITIONS
from quorumlab.sim_core.runs.records.stored import IN_TABLES, descriptions
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.runs.steps.series import Series
from quorumlab.sim_core.settings.metrics.names import own_name, stored_name, under_own_names
from quorumlab.sim_core.text.doubts import Doubt

if TYPE_CHECKING:
    from quorumlab.sim_core.results.tables.run_tables import Part, RunTables


def with_named_rows(workspace: Path, records: list[RunRecord]) -> list[RunRecord]:
    """Return the runs with both readings, or with a warning if a table cannot be read."""
    for table, runs in _tables_of_uneven_runs(records):
        from quorumlab.sim_core.results.tables.run_tables import RunTables  # imports pandas

        try:
            records = _with_both_readings(records, RunTables(workspace, runs, table))
        except UserError as error:
            doubt = Doubt("table-unread", str(error), (table,))
            records = [records[0].with_warnings([doubt]), *records[1:]]
    return records


def series_in_tables(workspace: Path, run: RunRecord, names: Collection[str]) -> Series:
    """Return those of the named series that a run has only as columns of its tables."""
    series = {}
    for name, (table, column) in run.details.get(IN_TABLES, {}).items():
        if name in names:
            from quorumlab.sim_core.results.tables.run_tables import RunTables  # imports pandas

            tables = RunTables(workspace, [run], table)
            cells = tables.read(tables.parts[0], [column])[column].to_pylist()
            unit = run.meanings.of(name).unit
            series[name] = np.array([cell_in(unit, cell) for cell in cells], dtype=float)
    return series


def _tables_of_uneven_runs(records: Sequence[RunRecord]) -> Iterator[tuple[str, list[RunRecord]]]:
    """Yield each table without steps and the calls that have returned it, if their metrics differ."""
    calls = [run for run in records if run.state == State.FINISHED and run.horizon == 1]
    n_metrics = len(metric_names(calls))
    if all(len(run.metrics) == n_metrics for run in calls):
        return
    by_table: dict[str, list[RunRecord]] = {}
    for run in calls:
        for table, description in descriptions(run.details).items():
            if description.last_step is None:
                by_table.setdefault(table, []).append(run)
    for table, runs in by_table.items():
        if len(metric_names(runs)) > min(len(run.metrics) for run in runs):
            yield table, runs


def _with_both_readings(records: list[RunRecord], tables: RunTables) -> list[RunRecord]:
    strings, numbers = tables.strings_and_numbers()
    known = set(metric_names([part.run for part in tables.parts]))
    is_nested = any(name.startswith(f"{tables.name}.") for name in known)
    prefix = f"{tables.name}." if is_nested else ""
    values = [*numbers, *strings[1:]]  # strings such as "5 ms" are numbers too
    columns = {stored_name(prefix + own_name(column)): column for column in values}
    series = {
        name: each for name, each in columns.items() if strings and _gives(tables, each, name)
    }
    is_course = _is_course(tables, series)
    note = {} if is_course else {tables.name: {"strings": strings, "series": list(series)}}
    metrics: dict[int, Metrics] = {}
    notes: dict[int, dict[str, dict[str, Any]]] = {}
    for part in tables.parts:
        lacking = {
            name: column
            for name, column in series.items()
            if name not in part.run.metrics and column in tables.columns_of(part)
        }
        if lacking:
            places = {name: (tables.name, column) for name, column in lacking.items()}
            notes[part.run.number] = {IN_TABLES: places, CONDITIONS: note}
        if lacking and is_course:
            row = _last_row(tables, part)
            last = {name: _number(part.run, name, row[column]) for name, column in lacking.items()}
            metrics[part.run.number] = under_own_names(last, taken=())
    for part in (part for part in tables.parts if notes and part.stored.rows == 1):
        named = _named_cells(_last_row(tables, part), strings[0], values)
        metrics[part.run.number] = {
            prefix + name: _number(part.run, prefix + name, cell) for name, cell in named.items()
        }

    def further(run: RunRecord) -> Metrics:
        found = metrics.get(run.number, {})
        return {name: found[name] for name in found if name in known and name not in run.metrics}

    return [
        _with_notes(run, notes[run.number]) if run.number in notes else run
        for run in with_metrics(records, further)
    ]


def _gives(tables: RunTables, column: str, name: str) -> bool:
    """Return whether a metric is a column's last value, and not another result of the same name."""
    having = (part for part in tables.parts if name in part.run.metrics)
    part = max(having, key=lambda part: part.run.metrics[name] is not None, default=None)
    if part is None:
        return False
    metric = part.run.metrics[name]
    last = _number(part.run, name, _last_row(tables, part)[column])
    if metric is None:  # in a table without rows, a column of strings gives such a metric too
        return last is None and column in tables.strings_and_numbers()[1]
    return last is not None and math.isclose(metric, last)


def _is_course(tables: RunTables, series: Collection[str]) -> bool:
    """Return whether the runs with several rows have read a table as a course, and it has a clock.

    The name of a column does not suffice, since `wait_time` is named like a clock too.
    """
    longer = [part.run for part in tables.parts if part.stored.rows > 1]
    return (
        any(name in run.metrics for run in longer for name in series)
        and not any(tables.name in run.details.get(CONDITIONS, ()) for run in longer)
        and any(CLOCK.fullmatch(each.name) or "time" in str(each.type) for each in tables.schema)
    )


def _last_row(tables: RunTables, part: Part) -> dict[str, Any]:
    rows = tables.read(part)[-1:].to_pylist()
    return dict(rows[0]) if rows else dict.fromkeys(tables.schema.names)


def _number(run: RunRecord, metric: str, cell: Any) -> float | None:
    return cell_in(run.meanings.of(metric).unit, cell)


def _named_cells(row: dict[str, Any], label: str, columns: list[str]) -> dict[str, Any]:
    """Return the cells of a row by the names that they may have as metrics, within their table.

    >>> _named_cells({"kind": "fire", "paid": 2}, "kind", ["paid"])
    {'paid.fire': 2, 'fire': 2}
    """
    named = {f"{own_name(column)}.{row[label]}": row[column] for column in columns}
    if len(columns) == 1:
        named[str(row[label])] = row[columns[0]]
    return named


def _with_notes(run: RunRecord, notes: dict[str, dict[str, Any]]) -> RunRecord:
    merged = {kind: run.details.get(kind, {}) | note for kind, note in notes.items()}
    return replace(run, details=run.details | merged)
