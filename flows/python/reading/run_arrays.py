"""Read one array of many runs, for `Results.arrays`."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any
from warnings import warn

import numpy as np
import pandas as pd
import pyarrow as pa
from numpy.typing import NDArray

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.results.frame import Frame
from quorumlab.sim_core.results.records.record import RunRecord, whole_runs
from quorumlab.sim_core.results.tables.run_tables import Part, RunTables
from quorumlab.sim_core.runs.files.run_files import RunFiles
from quorumlab.sim_core.runs.files.small_files import many_reads
from quorumlab.sim_core.runs.records.checks import check_file
from quorumlab.sim_core.runs.records.stored import (
    arrays_of,
    descriptions,
    fingerprints,
    is_in_empty,
)
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.messages import listed, shown

ARRAY = "array"
MAPPED_BYTES = 2**24
"""A larger array is read from its file as it is used, so that all of them need not fit into memory.
Smaller ones are loaded, because each mapped file stays open, and a process may open only so many."""


def arrays_frame(
    workspace: Path, records: Sequence[RunRecord], name: str, points: Collection[str] | None
) -> pd.DataFrame:
    """Return a row for each finished run of some points, with its factors and its array.

    Nested lists are stacked, and an empty container gives an empty array.

    Raises:
        UserError: no run has such an array, or its nested lists are ragged.
        WorkspaceError: a file is missing or damaged.
    """
    finished = [run for run in whole_runs(records) if run.state == State.FINISHED]
    tables = _nested_lists(workspace, finished, name)
    parts = {part.run.number: part for part in tables.parts} if tables else {}
    rows = [
        row
        for row, run in enumerate(finished)
        if name in arrays_of(run.details) or run.number in parts or is_in_empty(run.details, name)
    ]
    if not rows:
        raise _no_such_array(finished, name)
    is_wanted = [points is None or run.label in points for run in finished]
    rows = [row for row in rows if is_wanted[row]]
    if n_lacking := sum(is_wanted) - len(rows):
        warn(f"{n_lacking:,} finished runs have no array {name}", stacklevel=3)
    files = RunFiles(workspace)
    arrays = np.empty(len(rows), dtype=object)
    with many_reads():
        for place, row in enumerate(rows):
            run = finished[row]
            if tables and run.number in parts:
                arrays[place] = _stack(tables, parts[run.number])
            else:
                arrays[place] = _read(files, run, name)
    runs = _columns_of_runs(Frame(finished)).take(rows).reset_index(drop=True)
    return runs.assign(**{ARRAY: arrays})


def _columns_of_runs(frame: Frame) -> pd.DataFrame:
    """Return the columns that tell the runs apart, as `Results.table` has them."""
    keys = [factor.key for factor in frame.factors]
    keys += [field.name for field in frame.fields if field.name == "draw"]
    runs = frame.table()[["run_id", "label", *keys, "replicate", "model_seed"]]
    taken = {ARRAY, *runs}
    plain = frame.select([*frame.plain_factors(taken), *frame.part], taken)
    return pd.concat([runs, plain], axis=1)


def _nested_lists(workspace: Path, runs: Sequence[RunRecord], name: str) -> RunTables | None:
    """Return the tables of that name, if their only column holds lists."""
    if not any(name in descriptions(run.details) for run in runs):
        return None
    tables = RunTables(workspace, runs, name)
    is_nested = tables.schema.names[1:] == ["value"] and pa.types.is_list(tables.schema.types[1])
    return tables if is_nested else None


def _stack(tables: RunTables, part: Part) -> NDArray[Any]:
    try:
        array = np.array(tables.read(part, ["value"])["value"].to_pylist())
    except ValueError:
        raise UserError(
            f"{shown(tables.name)} is no array, because its lists differ in length "
            f"in the run {part.run.run_id[:12]}",
            subjects=(tables.name,),
            advice=f"Read it with table({tables.name!r}), which has a row for each list",
        ) from None
    with suppress(TypeError, ValueError):  # a missing number becomes NaN
        return array.astype(float) if array.dtype == object else array
    return array


def _read(files: RunFiles, run: RunRecord, name: str) -> NDArray[Any]:
    if name not in arrays_of(run.details):
        return np.empty(0)
    folder = files.of(run.run_id, run.horizon, run.stored.attempt)
    file = check_file(folder, name, fingerprints(run.details)[name])
    return file.read_array(is_mapped=arrays_of(run.details)[name].n_bytes > MAPPED_BYTES)


def _no_such_array(runs: Sequence[RunRecord], name: str) -> UserError:
    names = sorted({each for run in runs for each in arrays_of(run.details)})
    advice = (
        "Let the model or a reporter return it, or name it in collect.attributes. "
        "If collect.keep is set, list it there too"
    )
    if any(name in descriptions(run.details) for run in runs):
        advice = f"It is a table: use table({name!r})"
    return UserError(
        f"no finished run has the array {shown(name)}. They have: {listed(names) or 'none'}",
        subjects=(name,),
        advice=advice,
    )
