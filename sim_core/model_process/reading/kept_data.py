"""Keep the parts of a result that are neither numbers, series nor kept as tables already.

`Report.flatten` notes them in `Report.data` and `Report.frames`. At the end of the run, each gets the form that fits it:

    an array with several dimensions, or too long for a series     a file `.npy` (`arrays.py`)
    a sparse matrix                                                a table of `row`, `column` and `value`
    a large dictionary                                             a table of `key` and `value`
    a data frame of a stepped model                                a table of its columns
    any other list or set                                          a table of `value`

An array does not travel in the response, which both processes would hold in memory several times. It is
written to a file, and the worker takes it from there (`user_models/running/outputs.py`).
A trial only measures these data, so that an experiment can be refused if it would store too much.

Other objects, such as a graph, could only be stored as pickles. `Report.done` names them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Sequence, Set
from pathlib import Path
from typing import Any

from .. import opened
from ..libraries import copy
from ..messages import Request, Response
from ..protocol import KEEP_KEY, MAX_TABLE_BYTES, Unusable, Values
from .arrays import Array, array_of, is_grid
from .columns import as_text, fits_a_column, in_order
from .kept_tables import Table, add, encoded, room_in, tables_in
from .leaves import MAX_SERIES, Column, dimensions_of, fields_of
from .report import Report, listed


def keep_data(report: Report, metrics: Values, request: Request) -> Response:
    """Add the tables to the report. Return the `arrays`, and the `data_bytes` of both.

    Raises:
        Unusable: `collect.keep` has an unknown name, a table is too large, or the disk is full.
    """
    if not (report.data or report.frames):
        return {}
    frames = {
        name: table
        for name, frame in report.frames.items()
        if name not in report.records
        for _, table in tables_in(frame)
    }
    columns = {name for name in report.data if any(_is_in(name, frame) for frame in frames)}
    found = frames | {
        name: form
        for name, value in report.data.items()
        if name not in metrics and name not in columns
        if (form := _form_of(name, value, report)) is not None
    }
    report.dropped -= {*found, *columns}
    attributes = request["collect"]["attributes"]
    known = [*found, *metrics, *report.records, *report.empty_dictionaries, *attributes]
    wanted = request["collect"].get("keep")
    if wanted is not None:  # these are kept anyway once they have several rows
        wanted = [*wanted, *(name for name in frames if any(_is_in(name, a) for a in attributes))]
    arrays = Values()
    sizes = {}
    for name in _chosen(found, wanted, known):
        form = found[name]
        if isinstance(form, Table):
            sizes[name] = _keep_table(report, name, form)
            continue
        sizes[name] = form.n_bytes
        if request["task"] is None:
            file = _write(form, name, len(arrays))
            arrays[as_text(name)] = {"file": str(file), "shape": form.shape}
    return {"arrays": arrays, "data_bytes": sizes}


def _form_of(name: str, value: Any, report: Report) -> Array | Table | None:
    """Return how a value is stored. Return None if a table has it already, or it is no data."""
    is_part_of_table = isinstance(value, Column) or hasattr(type(value), "columns")
    if name in report.records or (is_part_of_table and report.has_table_with(name)):
        return None
    if hasattr(type(value), "tocoo"):
        cells = value.tocoo()
        return Table({"row": cells.row, "column": cells.col, "value": cells.data})
    array = _array_in(value)
    if array is not None:
        return array
    fields = None if is_grid(value) else fields_of(value)
    if fields is not None:
        columns = {"key": [key for key, _ in fields], "value": [part for _, part in fields]}
    elif _is_collection(value) and not report.has_table_with(name):
        columns = {"value": list(in_order(value))}
    else:
        return None
    return Table(columns) if fits_a_column(columns["value"]) else None


def _array_in(value: Any) -> Array | None:
    try:
        array = array_of(value)
    except (TypeError, ValueError, RuntimeError):  # NumPy cannot convert it, so its items are tried
        return None
    return array if array and (len(array.shape) > 1 or array.shape[0] > MAX_SERIES) else None


def _is_collection(value: Any) -> bool:
    return isinstance(value, (list, tuple, deque, range, Set)) or bool(dimensions_of(value))


def _chosen(
    names: Collection[str], wanted: Sequence[str] | None, known: Sequence[str]
) -> list[str]:
    """Return the names that `collect.keep` selects. One such as `fields` includes `fields.heat`.

    Raises:
        Unusable: something would be left out, perhaps only because a name is misspelt.
    """
    if wanted is None:
        return list(names)
    chosen = [name for name in names if any(_is_in(name, each) for each in wanted)]
    unknown = [each for each in wanted if not any(_is_in(name, each) for name in known)]
    if unknown and len(chosen) < len(names):
        raise Unusable(
            f"{KEEP_KEY}: the run has no {unknown[0]}. Choose among: {listed(list(names))}"
        )
    return chosen


def _is_in(name: str, whole: str) -> bool:
    return f"{name}.".startswith(f"{whole}.")


def _keep_table(report: Report, name: str, table: Table) -> int:
    record, texts = encoded(table)
    if record["bytes"] > room_in(report):
        raise Unusable(
            f"{name} does not fit into the {MAX_TABLE_BYTES * 3 // 4 >> 20} MiB of a run's tables. "
            f"Return it as an array, or name the data that you need without it: {KEEP_KEY}=[NAME,...]"
        )
    add(report, as_text(name), record, texts)
    return int(record["bytes"]) * 3 // 4


def _write(array: Array, name: str, number: int) -> Path:
    path = Path(copy()["top"], "__pycache__", f"array-{number}")  # so that it is no output
    try:
        with opened.unnoticed(), path.open("wb") as file:
            array.write(file)
    except OSError as error:
        raise Unusable(
            f"the array {name} cannot be written to {path.parent}: {error.strerror or error}. "
            "Free space there, or set TMPDIR to another folder"
        ) from error
    return path
