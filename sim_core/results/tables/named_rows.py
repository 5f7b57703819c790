"""Give all runs both readings of a table whose rows have names of their own only in some runs.

    kind   cost
    fire   2
    flood  3

This table gives the metrics `claims.fire` and `claims.flood`. With one row, with hundreds, or with a
repeated name, it gives the series `claims.cost` instead. A mean of either would thus cover only some
runs. So the first kind of run reads the series from its table, and a run with one row gets that row's
metric. The rows are no steps in time, so `conditions.py` then drops the last value of the series.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.results.records.record import RunRecord, metric_names, with_metrics
from quorumlab.sim_core.runs.records.conditions import CONDITIONS
from quorumlab.sim_core.runs.records.stored import IN_TABLES, descriptions
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.runs.steps.series import Series
from quorumlab.sim_core.settings.metrics.names import own_name, stored_name
from quorumlab.sim_core.text.doubts import Doubt

if TYPE_CHECKING:
    from quorumlab.sim_core.results.tables.run_tables import RunTables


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
            series[name] = tables.read(tables.parts[0], [column])[column].to_numpy().astype(float)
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
            if description.rows and description.last_step is None:
                by_table.setdefault(table, []).append(run)
    for table, runs in by_table.items():
        if len(metric_names(runs)) > min(len(run.metrics) for run in runs):
            yield table, runs


def _with_both_readings(records: list[RunRecord], tables: RunTables) -> list[RunRecord]:
    strings, numbers = tables.strings_and_numbers()
    known = set(metric_names([part.run for part in tables.parts]))
    is_nested = any(name.startswith(f"{tables.name}.") for name in known)
    prefix = f"{tables.name}." if is_nested else ""
    columns = {stored_name(prefix + own_name(column)): column for column in numbers}
    series = {name: column for name, column in columns.items() if name in known}
    lacking: dict[int, dict[str, tuple[str, str]]] = {}
    for part in tables.parts:
        for name, column in series.items():
            if name not in part.run.metrics and column in tables.columns_of(part):
                lacking.setdefault(part.run.number, {})[name] = tables.name, column
    if not (strings and lacking):
        return records
    of_one_row = {
        part.run.number: _named_metrics(tables.read(part).to_pylist()[0], strings[0], numbers)
        for part in tables.parts
        if part.stored.rows == 1
    }
    records = with_metrics(
        records,
        lambda run: {
            prefix + name: value
            for name, value in of_one_row.get(run.number, {}).items()
            if prefix + name in known and prefix + name not in run.metrics
        },
    )
    note = {tables.name: {"strings": strings, "series": list(series)}}
    return [
        _with_notes(run, {IN_TABLES: lacking[run.number], CONDITIONS: note})
        if run.number in lacking
        else run
        for run in records
    ]


def _named_metrics(row: dict[str, Any], label: str, columns: list[str]) -> dict[str, float]:
    """Return the names that the numbers of a row may have as metrics, within their table.

    >>> _named_metrics({"kind": "fire", "paid": 2}, "kind", ["paid"])
    {'paid.fire': 2.0, 'fire': 2.0}
    """
    values = {own_name(each): float(row[each]) for each in columns if row[each] is not None}
    named = {f"{column}.{row[label]}": value for column, value in values.items()}
    if len(columns) == 1:
        named |= {str(row[label]): value for value in values.values()}
    return named


def _with_notes(run: RunRecord, notes: dict[str, dict[str, Any]]) -> RunRecord:
    merged = {kind: run.details.get(kind, {}) | note for kind, note in notes.items()}
    return replace(run, details=run.details | merged)
