"""The tables of an experiment's runs as Parquet that other programs read in one line.

The files are hard links to those of the runs, and the settings are in the names of folders. Experiments
that share a run can so give it different labels without copying it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import groupby
from pathlib import Path
from urllib.parse import quote

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.run_tables import Part, RunTables, table_names
from quorumlab.sim_core.runs.records.arrow import as_parquet
from quorumlab.sim_core.runs.records.stored import TABLES, table_file
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.system.folders.result_folder import ResultFolder
from quorumlab.sim_core.system.folders.workspace import link_whole, write_whole, writing_whole
from quorumlab.sim_core.text.escaping import for_file

MAX_KEYS = 6
MAX_NAME_BYTES = 120
"""Settings that become folders, and the length of such a folder's name."""
MAX_ROWS = 250_000
LEAST_ROWS = 250
"""Rows of a file that replicates share, and how many each counts as at least. That bounds the memory."""


def write_data_sets(
    workspace: Path, folder: Path, records: Sequence[RunRecord], warn: Callable[[str], None]
) -> list[Path]:
    """Write `tables/NAME/label=POINT/KEY=VALUE/REPLICATE.parquet`, and return the files.

    A table with a file of its own is linked, unless its types differ from the others'. The small tables
    of consecutive replicates share a file, which is named after the first.
    """
    names = table_names(r for r in records if r.state == State.FINISHED)
    data_sets = {name: f"{TABLES}/{for_file(name, names)}" for name in names}
    results = ResultFolder(folder)
    files = list[Path]()
    results.keep_data_sets(data_sets.values(), warn)
    for name, data_set in data_sets.items():
        with results.new_data_set(data_set, warn) as new:
            written = _write_data_set(RunTables(workspace, records, name), new)
        files += [folder / data_set / file for file in written]
    return files


def _write_data_set(tables: RunTables, folder: Path) -> list[Path]:
    """Write the files of one table into a new folder, and return their paths within it."""
    places = _folders_of_points(tables)
    files = []
    for parts in _by_file(tables.parts):
        first = parts[0]
        file = places[first.run.label] / f"{first.run.replicate:05d}.parquet"
        if len(parts) == 1 and _has_own_file(first) and tables.is_common(first):
            link_whole(folder / file, first.file.path)
        else:
            write_whole(folder / file, as_parquet(pa.concat_tables(map(tables.read, parts))))
        files.append(file)
    return files


def _has_own_file(part: Part) -> bool:
    return part.file.path.is_file() and not part.file.is_small()


def _by_file(parts: Sequence[Part]) -> Iterator[list[Part]]:
    """Yield the parts that go into each file of a data set."""
    for (_, has_file), alike in groupby(parts, lambda p: (p.run.label, _has_own_file(p))):
        together = list[Part]()
        n_rows = 0
        for part in alike:
            if together and (has_file or n_rows + part.stored.rows > MAX_ROWS):
                yield together
                together = []
                n_rows = 0
            together.append(part)
            n_rows += max(LEAST_ROWS, part.stored.rows)
        yield together


def _folder(key: str, value: object) -> str:
    texts = (
        re.sub(r"[^\w.+-]", lambda sign: quote(sign[0], safe=""), str(x)) for x in (key, value)
    )
    return "=".join(texts)


def _folders_of_points(tables: RunTables) -> dict[str, Path]:
    """Return a folder for each point, whose name has the settings that all points have."""
    points = {part.run.label: part.run.point for part in tables.parts}

    def is_usable(key: str) -> bool:
        values = [point.get(key) for point in points.values()]
        is_short = all(len(_folder(key, value).encode()) <= MAX_NAME_BYTES for value in values)
        return (
            is_short and None not in values and "" not in values and key not in tables.schema.names
        )

    keys = list(filter(is_usable, next(iter(points.values()))))[:MAX_KEYS]
    return {
        label: Path(
            _folder("label", label if len(_folder("", label).encode()) < 245 else for_file(label)),
            *(_folder(key, point[key]) for key in keys),
        )
        for label, point in points.items()
    }


def export_tables(workspace: Path, target: Path, records: Sequence[RunRecord]) -> None:
    """Write `tables/NAME.parquet`, with the columns of `Results.table`. One run is in memory at a time."""
    names = table_names(r for r in records if r.state == State.FINISHED)
    for name in names:
        tables = RunTables(workspace, records, name)
        runs = pa.Table.from_pandas(tables.of_runs, preserve_index=False)
        schema = pa.schema([*runs.schema, *list(tables.schema)[1:]])
        with (
            writing_whole(target / table_file(name, names)) as file,
            pq.ParquetWriter(file, schema, compression="zstd") as writer,
        ):
            for number, part in enumerate(tables.parts):
                own = tables.read(part)
                columns = [*runs.take(np.full(len(own), number)).columns, *own.columns[1:]]
                writer.write_table(pa.Table.from_arrays(columns, schema=schema))
