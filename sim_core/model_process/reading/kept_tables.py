"""Find the tables in what a model returns, and add tables to the report of a run."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

from ..protocol import MAX_TABLE_BYTES, Values, doubt
from .columns import Encoder, as_text
from .leaves import MAX_DEPTH, MAX_NESTED, fields_of
from .report import Report

MAX_TABLES = 50
MAX_COLUMNS = 2_000
SCALARS = (int, float, str, bool, type(None))
RAGGED = doubt("ragged-table", "The table {subject} is not kept, as its columns differ in length.")
TOO_LARGE = doubt(
    "table-too-large",
    f"The table {{subject}} is not kept: a run may have {MAX_TABLES} tables of "
    f"{MAX_TABLE_BYTES * 3 // 4 >> 20} MiB in all",
    advice="Keep fewer steps with collect.every=N.",
)
AS_TEXT = doubt(
    "kept-as-text", "Kept as text, because no type of column holds their values: {subjects}."
)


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
        if len(columns) <= MAX_COLUMNS:
            yield ".".join(path) or "result", Table(columns)
    elif not hasattr(type(value), "iloc"):
        fields = fields_of(value) or []
        if len(fields) <= MAX_NESTED:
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
    if isinstance(value, dict):
        return value if _are_columns_with_text(list(value.values())) else None
    return _of_records(value) if kind in (list, tuple) or kind.__name__ == "deque" else None


def _are_columns_with_text(parts: list[Any]) -> bool:
    """Return whether lists form a table with text. Lists of numbers alone are kept as series."""
    return (
        all(type(part) is list for part in parts)
        and len(set(map(len, parts))) == 1
        and any(isinstance(cell, str) for part in parts for cell in part[:1])
    )


def _of_records(items: Iterable[Any]) -> Values | None:
    rows = []
    for item in items:
        if type(item) in SCALARS or hasattr(type(item), "columns"):
            return None
        fields = fields_of(item)
        if not fields:
            return None
        rows.append(dict(fields))
    names = dict.fromkeys(name for row in rows for name in row)
    return {n: [row.get(n) for row in rows] for n in names} if len(names) <= MAX_COLUMNS else None


def _of_data_frame(frame: Any) -> Values:
    index = frame.index
    columns = Values()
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
    with _warning_of_errors(report):
        for name, table in tables:
            with _warning_of_errors(report, f"{name}, with "):
                _keep(report, as_text(name), table)


@contextmanager
def _warning_of_errors(report: Report, place: str = "") -> Iterator[None]:
    try:
        yield
    except Exception as error:  # noqa: BLE001 - any value of the model can refuse in its own way
        reason = f"{place}{type(error).__name__}: {error!s:.200}"
        report.warn(doubt("tables-failed", "Some tables are not kept: {subjects}.", [reason]))


def _keep(report: Report, name: str, table: Table) -> None:
    if not table.columns:
        report.empty_tables = [*report.empty_tables, name][:MAX_TABLES]
        return
    if len(set(map(len, table.columns.values()))) != 1:
        report.warn(RAGGED | {"subjects": [name]})
        return
    record, texts = encoded(table)
    if record["bytes"] > room_in(report) or len(report.records) >= MAX_TABLES:
        report.warn(TOO_LARGE | {"subjects": [name]})
        return
    add(report, name, record, texts)


def encoded(table: Table) -> tuple[Values, list[str]]:
    """Return a table as a response has it, and the columns whose values have become text."""
    encoders = {key: Encoder() for key in table.columns}
    columns = {as_text(key): encoders[key].encode(each) for key, each in table.columns.items()}
    size = sum(each.n_bytes for each in encoders.values())
    step = table.last_step if type(table.last_step) in SCALARS else float(table.last_step)
    texts = [key for key, each in encoders.items() if each.has_made_text and key != "agent"]
    return {"columns": columns, "last_step": step, "bytes": size}, texts


def room_in(report: Report) -> int:
    """Return the bytes that further tables of a run may take."""
    return MAX_TABLE_BYTES - sum(int(each["bytes"]) for each in report.records.values())


def add(report: Report, name: str, record: Values, texts: list[str]) -> None:
    """Add what `encoded` has returned, under a name that is still free."""
    while name in report.records:
        name += "_"
    report.records[name] = record
    if texts:
        report.warn(AS_TEXT | {"subjects": [f"{name}.{key}" for key in texts]})
