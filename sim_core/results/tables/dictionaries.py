"""Give all runs both forms of a dictionary that is small in some runs, and large in others.

A small dictionary gives metrics such as `cases.flu`, and a large one is stored as a table of `key` and
`value` (`model_process/reading/kept_data.py`). A mean of the metric would thus cover only the runs with few
entries, and the table only those with many. So a run with the table gets each metric that any other run
has. In the other runs, `RunTables` makes the rows from the metrics that are noted here.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.results.records.metric_columns import MetricColumns
from quorumlab.sim_core.results.records.record import RunRecord, metric_names
from quorumlab.sim_core.results.records.state_counts import COUNTERS
from quorumlab.sim_core.runs.records.stored import (
    EMPTY,
    EMPTY_DICTIONARIES,
    KEYS,
    SMALL,
    descriptions,
    is_in_empty_list,
)
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.doubts import Doubt


def with_large_dictionaries(workspace: Path, records: list[RunRecord]) -> list[RunRecord]:
    """Return the runs with those metrics, or with a warning if a table cannot be read."""
    for table, names in _small_forms(records):
        try:
            records = _with_entries(workspace, records, table, names)
        except UserError as error:
            doubt = Doubt("dictionary-unread", str(error), (table,))
            records = [records[0].with_warnings([doubt]), *records[1:]]
    return records


def may_need_larger_runs(name: str, records: Sequence[RunRecord]) -> bool:
    """Return whether a name asks for a part of a list or dictionary that may have more in later runs."""
    words = re.findall(r"[\w.]+", name)
    if any(is_in_empty_list(run.details, word) for run in records for word in words):
        return True
    kinds = (EMPTY, EMPTY_DICTIONARIES)
    empty = {each for run in records for kind in kinds for each in run.details.get(kind, ())}
    if any(word.startswith(f"{each}.") for each in empty for word in words):
        return True
    tables = re.findall(r"([\w.]+)\.(?:key|value)\b", name)
    known = metric_names(records)
    return any(metric.startswith(f"{table}.") for table in tables for metric in known)


def _small_forms(records: Sequence[RunRecord]) -> Iterator[tuple[str, set[str]]]:
    """Yield each table's name with the metrics under that name, of the runs that lack the table."""
    finished = [run for run in records if run.state == State.FINISHED]
    tables = [tuple(descriptions(run.details)) for run in finished]
    for table in sorted(set[str]().union(*tables)):
        lacking = [run for run, own in zip(finished, tables, strict=True) if table not in own]
        names = {name for name in metric_names(lacking) if name.startswith(f"{table}.")}
        if names:
            yield table, names


def _with_entries(
    workspace: Path, records: list[RunRecord], table: str, names: set[str]
) -> list[RunRecord]:
    from quorumlab.sim_core.results.tables.entries import noted_keys
    from quorumlab.sim_core.results.tables.run_tables import RunTables  # imports pandas
    from quorumlab.sim_core.runs.records.schemas import is_number

    tables = RunTables(workspace, records, table)
    if not {"key", "value"} <= {*tables.schema.names}:
        return records
    is_counter = any(table in run.details.get(COUNTERS, ()) for run in records)
    columns = MetricColumns()
    updated = {}
    noted = dict[Any, str]()
    for run in (run for run in tables.lacking if table in run.details.get(KEYS, ())):
        metrics, keys = noted_keys(run, table)
        noted |= zip(map(_hashable, keys.to_pylist()), metrics, strict=True)
    for part in tables.parts:
        run = part.run
        rows = tables.read(part, ["key", "value"]).to_pylist()
        entries = {
            name: float(row["value"])
            for row in rows
            if isinstance(row["value"], int | float)
            for name in names.intersection(_names_of(table, row["key"], noted))
        }
        counters = run.details.get(COUNTERS, {})
        counter = counters.get(table, {"names": [], "steps": []}) | {"at_end": True}
        note = {COUNTERS: counters | {table: counter}} if is_counter else {}
        whole = columns.add({**run.metrics, **entries})
        updated[run.number] = replace(run, metrics=whole, details=run.details | note)
    for run in tables.lacking if is_number(tables.schema.field("value").type) else ():
        own = [name for name in run.metrics if name in names]
        if own or table in run.details.get(COUNTERS, ()):
            small = run.details.get(SMALL, {}) | {table: own}
            updated[run.number] = replace(run, details=run.details | {SMALL: small})
    return [updated.get(run.number, run) for run in records]


def _names_of(table: str, key: Any, noted: Mapping[Any, str]) -> list[str]:
    """Return the names that a key of the table may have as a metric.

    >>> _names_of("d", "flu", {}), _names_of("d", [1.0], {(1,): "d.1"}), _names_of("d", 2.0, {})
    (['d.flu'], ['d.1'], ['d.2.0', 'd.2'])
    """
    if name := noted.get(_hashable(key)):
        return [name]
    is_whole = isinstance(key, float) and key.is_integer()  # a column has one type for all keys
    return [f"{table}.{each}" for each in ((key, int(key)) if is_whole else (key,))]


def _hashable(key: Any) -> Any:
    parts = list(key.values()) if isinstance(key, dict) else key
    return tuple(map(_hashable, parts)) if isinstance(parts, list) else parts
