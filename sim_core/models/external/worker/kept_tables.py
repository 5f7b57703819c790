"""Find the tables in what a model returns, and add tables to the report of a run."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from .columns import Encoder, as_text
from .protocol import MAX_LINE_BYTES, Values, doubt
from .report import MAX_DEPTH, MAX_NESTED, Report, fields_of

MAX_BYTES = MAX_LINE_BYTES * 3 // 4
MAX_TABLES, MAX_COLUMNS = 50, 2_000
SCALARS = (int, float, str, bool, type(None))


class Table(NamedTuple):
    """Columns of one length by name."""

    columns: Mapping[Any, Any]
    last_step: Any = None
    """If it has the column `step`: that of its last collection, which may have no rows."""


def tables_in(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[str, Table]]:
    """Yield each data frame and list of records in a value, named by the way to it."""
    if type(value) in SCALARS or len(path) > MAX_DEPTH:
        return
    if (columns := _columns_of(value)) is not None:
        if 0 < len(columns) <= MAX_COLUMNS:
            yield ".".join(path) or "result", Table(columns)
    elif not hasattr(type(value), "iloc") and len(fields := fields_of(value) or ()) <= MAX_NESTED:
        for key, part in fields:
            yield from tables_in(part, (*path, str(key)))


def _columns_of(value: Any) -> Values | None:
    kind = type(value)
    if hasattr(kind, "iloc"):
        return _of_data_frame(value) if value.ndim == 2 else None
    if hasattr(kind, "to_pydict"):
        return dict(value.to_pydict())
    if hasattr(kind, "get_columns"):  # of Polars
        return {each.name: each.to_list() for each in value.get_columns()}
    if kind.__name__ in ("ndarray", "recarray") and value.dtype.names and value.ndim == 1:
        return {name: value[name] for name in value.dtype.names}
    return _of_records(value) if kind in (list, tuple) or kind.__name__ == "deque" else None


def _of_records(items: Iterable[Any]) -> Values | None:
    rows = []
    for item in items:
        if (
            type(item) in SCALARS
            or hasattr(type(item), "columns")
            or not (fields := fields_of(item))
        ):
            return None
        rows.append(dict(fields))
    names = dict.fromkeys(name for row in rows for name in row)
    return {n: [row.get(n) for row in rows] for n in names} if len(names) <= MAX_COLUMNS else None


def _of_data_frame(frame: Any) -> Values:
    index, columns = frame.index, Values()
    is_plain = index.names == [None] and type(index).__name__ == "RangeIndex" and index.start == 0
    levels = [] if is_plain else [index.get_level_values(k) for k in range(index.nlevels)]
    of_index = [("index" if each.name is None else each.name, each) for each in levels]
    for key, values in (*of_index, *frame.items()):
        name = ".".join(filter(None, map(str, key))) if isinstance(key, tuple) else str(key)
        while name in columns:
            name += "_"
        is_numpy = type(values.dtype).__module__.startswith("numpy")
        columns[name] = values.to_numpy() if is_numpy else values.tolist()
    return columns


def keep(report: Report, tables: Iterable[tuple[str, Table]]) -> None:
    """Encode tables for the last response. One that cannot be kept costs a warning, not the run."""
    room = MAX_BYTES
    try:
        for name, table in tables:
            encoders = {key: Encoder() for key in table.columns}
            columns = {as_text(k): encoders[k].encode(v) for k, v in table.columns.items()}
            size = sum(each.n_bytes for each in encoders.values())
            if len({column["n"] for column in columns.values()}) != 1:
                text = "The table {subject} is not kept, as it has no columns of one length."
                report.warn(doubt("ragged-table", text, [name]))
            elif size > room or len(report.records) >= MAX_TABLES:
                text = f"The table {{subject}} is not kept: a run may have {MAX_TABLES} tables of {MAX_BYTES * 3 // 4 >> 20} MiB in all"
                report.warn(
                    doubt("table-too-large", text, [name], "Keep fewer steps with collect.every=N.")
                )
            else:
                room -= size
                step = table.last_step
                step = step if type(step) in SCALARS else float(step)
                report.records[as_text(name)] = {"columns": columns, "last_step": step}
                if texts := [f"{name}.{k}" for k, each in encoders.items() if each.has_made_text]:
                    text = "Kept as text, because no type of column holds their values: {subjects}."
                    report.warn(doubt("kept-as-text", text, texts))
    except Exception as error:  # noqa: BLE001 - any value of the model can refuse in its own way
        reason = f"{type(error).__name__}: {error!s:.200}"
        report.warn(doubt("tables-failed", "Some tables are not kept: {subjects}.", [reason]))
