"""Look up a cell of each run's table by the label in its first column.

    kind   cost
    fire   2
    flood  3

In this table `claims`, `claims.cost.fire` is 2. So is `claims.fire`, since it has only one column of
values. The table's name may be left out if the table is the whole result.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.model_interface.simulation import Metrics
from quorumlab.sim_core.results.records.record import RunRecord, metric_names, with_metrics
from quorumlab.sim_core.results.records.state_counts import COUNTERS
from quorumlab.sim_core.results.records.units import cell_in
from quorumlab.sim_core.results.tables.containers import REPEATED_LABEL
from quorumlab.sim_core.results.tables.run_tables import WHOLE_RESULT, Part, RunTables, table_names
from quorumlab.sim_core.runs.records.schemas import is_number
from quorumlab.sim_core.runs.records.stored import descriptions, list_groups
from quorumlab.sim_core.settings.metrics.expressions import in_group
from quorumlab.sim_core.settings.metrics.names import own_name
from quorumlab.sim_core.text.doubts import Doubt


def labels_in(column: pa.ChunkedArray) -> Any:
    """Return each value of a column as users write it, or None."""
    if pa.types.is_nested(column.type):
        return np.array(list(map(_label_of, column.to_pylist())), dtype=object)
    coded = column.combine_chunks().dictionary_encode(null_encoding="encode")
    texts = list(map(_label_of, coded.dictionary.to_pylist()))
    return np.array(texts, dtype=object)[coded.indices.fill_null(0).to_numpy()]


def _label_of(value: object) -> str | None:
    """Return a cell as users write it. A tuple is stored as a list, or as a record if it is mixed.

    >>> [_label_of(value) for value in (2.0, [1, 2], {"0": "a", "1": 0.5})]
    ['2', '1.2', 'a.0.5']
    """
    if value is None or value != value:  # NaN differs from itself
        return None
    if isinstance(value, list | dict):
        parts = value.values() if isinstance(value, dict) else value
        return ".".join(str(_label_of(part)) for part in parts)
    return str(value).removesuffix(".0") if isinstance(value, float) else str(value)


def is_counter(run: RunRecord, table: str) -> bool:
    """Return whether a run's table is a `Counter`, in which a missing key means 0."""
    counters = run.details.get(COUNTERS, {})
    note = counters.get(table) or counters.get("" if table == WHOLE_RESULT else table)
    return note is not None and not note.get("is_refuted")


def look_up(tables: RunTables, names: Sequence[str]) -> tuple[dict[int, Metrics], list[Doubt]]:
    """Return the cells by the `number` of the run, and a warning for each label that a run repeats.

    A name is left out if no run has its label, unless that is a number and the table a named `Counter`.
    """
    parts = {part.stored.schema: part for part in tables.parts if not part.is_from_metrics}
    queries = defaultdict(list)
    for schema, part in parts.items():
        for name, column, label in _queries(tables, part, names):
            queries[schema, label].append((name, column))
    firsts = {schema: tables.columns_of(parts[schema])[1] for schema, _ in queries}
    columns = [*firsts.values(), *(column for each in queries.values() for _, column in each)]
    values = defaultdict[int, Metrics](dict)
    repeated = {}
    for batch, rows, ends in tables.batches(columns) if queries else ():
        labels = {first: np.split(labels_in(rows[first]), ends) for first in {*firsts.values()}}
        for index, (run, _, stored, _) in enumerate(batch):
            own = labels[firsts[stored.schema]][index] if stored.schema in firsts else ()
            for row, label in enumerate(own, ends[index] - len(own)):
                for name, column in queries.get((stored.schema, label), ()):
                    cell = cell_in(run.meanings.of(name).unit, rows[column][row].as_py())
                    if name in values[run.number]:
                        repeated[name] = _repeated(
                            tables, name, column, firsts[stored.schema], label
                        )
                        cell = None
                    values[run.number][name] = cell
    found = {name for own in values.values() for name in own}
    asked = dict.fromkeys(name for each in queries.values() for name, _ in each)
    for run in (*(part.run for part in tables.parts), *tables.empty, *tables.lacking):
        is_zero = is_counter(run, tables.name)
        for name in asked:
            if name in found or (
                is_zero and re.fullmatch(rf"{re.escape(tables.name)}\.-?[\d.]+", name)
            ):
                values[run.number].setdefault(name, 0.0 if is_zero else None)
    return values, list(repeated.values())


def with_all_cells(
    workspace: Path, records: list[RunRecord]
) -> tuple[list[RunRecord], dict[str, list[str]]]:
    """Return the runs with the cells that other runs have as metrics, and each table's numeric columns."""
    finished = [run for run in records if run.metrics]
    uneven = [
        name for name in metric_names(finished) if any(name not in r.metrics for r in finished)
    ]
    cells = defaultdict[int, Metrics](dict)
    columns = {}
    for name in table_names(finished):
        with suppress(UserError):  # a lost file is reported to those who ask for its table
            having = [run for run in finished if name in descriptions(run.details)]
            tables = RunTables(workspace, having, name)
            if not tables.has_steps:
                columns[name] = [each.name for each in tables.schema if is_number(each.type)][1:]
                for number, own in look_up(tables, uneven)[0].items():
                    cells[number] |= {key: cell for key, cell in own.items() if cell is not None}

    def lacking(run: RunRecord) -> Metrics:
        return {name: cell for name, cell in cells[run.number].items() if name not in run.metrics}

    return with_metrics(records, lacking), columns


def _queries(tables: RunTables, part: Part, names: Sequence[str]) -> Iterator[tuple[str, str, str]]:
    """Yield each column and label that a name could mean in a run's table."""
    first, *others = map(tables.schema.field, tables.columns_of(part)[1:])
    starts = {
        f"{own_name(column.name)}.": column.name
        for column in others
        if is_number(column.type) or pa.types.is_string(column.type)  # such as "5 ms"
    }
    if len(others) == len(starts) == 1:
        starts[""] = others[0].name
    prefixes = [f"{tables.name}.", *([""] if _is_whole_result(part.run, tables.name) else [])]
    for name in names if part.stored.last_step is None else ():
        for start, column in ((p + start, c) for p in prefixes for start, c in starts.items()):
            if name.startswith(start):
                label = name.removeprefix(start)
                yield name, column, label.removesuffix(".0") if is_number(first.type) else label


def _is_whole_result(run: RunRecord, table: str) -> bool:
    groups = (group for group in list_groups(run.details) if group.table == table)
    names = (name for group in groups for name in (*group.series, *(group.cells or ())))
    return table == WHOLE_RESULT or any(not f"{name}.".startswith(f"{table}.") for name in names)


def _repeated(tables: RunTables, name: str, column: str, first: str, label: str) -> Doubt:
    total = in_group(f"sum({tables.name}.{own_name(column)})", own_name(first), label)
    message = f"{name} has no value in runs whose table {tables.name} has several rows for {label}"
    return Doubt(REPEATED_LABEL, message, (name,), f"Combine those rows, as in {total}")
