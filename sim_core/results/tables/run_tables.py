"""Read one table of many runs, a run at a time."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.results.frame import Frame
from quorumlab.sim_core.results.records.record import RunRecord, whole_runs
from quorumlab.sim_core.results.tables.entries import entries_of
from quorumlab.sim_core.runs.files.run_files import RunFiles
from quorumlab.sim_core.runs.files.small_files import StoredFile
from quorumlab.sim_core.runs.records.checks import check_file
from quorumlab.sim_core.runs.records.schemas import common_schema, conformed, is_number
from quorumlab.sim_core.runs.records.stored import (
    EMPTY,
    EMPTY_DICTIONARIES,
    FINAL_AGENTS,
    SMALL,
    Description,
    Fingerprint,
    arrays_of,
    descriptions,
    table_file,
)
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.messages import expect_known, listed, shown

LAST = -1
"""In a list of steps, this stands for each run's last collection."""


class Part(NamedTuple):
    """The table of one run."""

    run: RunRecord
    file: StoredFile
    stored: Description
    is_from_metrics: bool = False
    """Whether the run has a small dictionary in place of the file, see `dictionaries.py`."""


def table_names(records: Iterable[RunRecord]) -> list[str]:
    """Return the names of the tables that any of the runs has."""
    return sorted({name for record in records for name in descriptions(record.details)})


class RunTables:
    """The tables with a given name, from all runs that have a valid result."""

    def __init__(
        self, workspace: Path, records: Sequence[RunRecord], name: str, *, at_end: bool = False
    ) -> None:
        """Locate the tables, without reading them.

        Args:
            workspace: The workspace that holds the runs' files.
            records: The runs. Only finished runs are used.
            name: The name of the table.
            at_end: Whether to use a run's final agents, if stored, instead of its collected agents.

        Raises:
            UserError: no run has such a table.
        """
        self.name = name
        self.parts = list[Part]()
        self.lacking = list[RunRecord]()
        self.empty: list[RunRecord] = []
        """Runs that returned an empty list or dictionary instead of the table."""
        files = RunFiles(workspace)
        for run in (record for record in whole_runs(records) if record.state == State.FINISHED):
            run_tables = descriptions(run.details)
            if name in run.details.get(SMALL, ()):
                folder = files.of(run.run_id, run.horizon, run.stored.attempt)
                file = StoredFile(folder, table_file(name, [*run_tables, name]))
                entries = Description(len(run.details[SMALL][name]), "", "", None)
                self.parts.append(Part(run, file, entries, is_from_metrics=True))
            elif name in run_tables:
                final = name.removesuffix("agents") + FINAL_AGENTS
                key = final if at_end and final in run_tables else name
                folder = files.of(run.run_id, run.horizon, run.stored.attempt)
                self.parts.append(
                    Part(run, StoredFile(folder, table_file(key, run_tables)), run_tables[key])
                )
            elif name in (*run.details.get(EMPTY, ()), *run.details.get(EMPTY_DICTIONARIES, ())):
                self.empty.append(run)
            else:
                self.lacking.append(run)
        if self.empty and not (self.parts or self.lacking):
            raise UserError(f"the table {shown(name)} is empty in all runs", subjects=(name,))
        if not self.parts and any(name in arrays_of(run.details) for run in self.lacking):
            raise UserError(
                f"{shown(name)} is an array, and no table",
                subjects=(name,),
                advice=f"Read it with results.arrays({name!r})",
            )
        if not self.parts:
            raise UserError(
                f"no finished run has the table {shown(name)}. They have: {listed(table_names(self.lacking)) or 'none'}",
                subjects=(name,),
                advice="For agents without reporters, set 'collect.attributes=[agents.NAME]'. "
                "Runs from before quorumlab 0.4.0 have no tables: run them again with fresh=true",
            )

    @cached_property
    def _schemas(self) -> dict[str, pa.Schema]:
        schemas = {}
        for part in self.parts:
            if part.stored.schema not in schemas and not part.is_from_metrics:
                schemas[part.stored.schema] = pq.read_schema(self.checked(part).source())
        return schemas

    @cached_property
    def _from_metrics(self) -> dict[int, pa.Table]:
        """The tables of the runs with a small dictionary, by the run's number."""
        like = common_schema(self._schemas.values())
        runs = (part.run for part in self.parts if part.is_from_metrics)
        return {run.number: entries_of(run, self.name, like) for run in runs}

    @cached_property
    def schema(self) -> pa.Schema:
        """The columns of all runs."""
        made = {table.schema: None for table in self._from_metrics.values()}
        return common_schema([*self._schemas.values(), *made])

    def columns_of(self, part: Part) -> list[str]:
        """Return the columns that a run's file has."""
        return list(self._schemas[part.stored.schema].names)

    def strings_and_numbers(self) -> tuple[list[str], list[str]]:
        """Return the model's columns of these two kinds."""
        own = list(self.schema)[1:]
        strings = [each.name for each in own if pa.types.is_string(each.type)]
        return strings, [each.name for each in own if is_number(each.type)]

    def is_common(self, part: Part) -> bool:
        """Return whether a run's file has the common schema of all runs."""
        return bool(self._schemas[part.stored.schema].equals(self.schema))

    def checked(self, part: Part) -> StoredFile:
        """Return the file of a part.

        Raises:
            WorkspaceError: it is missing, or its content differs from the hash in the ledger.
        """
        stored = Fingerprint("table", part.file.name, part.stored.sha256)
        return check_file(part.file.folder, self.name, stored)

    def read(
        self, part: Part, columns: Iterable[str] | None = None, steps: Iterable[float] | None = None
    ) -> pa.Table:
        """Return some columns and steps of a run's table, converted to the common types."""
        names = self.schema.names if columns is None else list(dict.fromkeys(columns))
        schema = pa.schema(map(self.schema.field, names))
        if part.is_from_metrics:
            return conformed(self._from_metrics[part.run.number], schema)
        stored_names = self._schemas[part.stored.schema].names
        with pq.ParquetFile(self.checked(part).source(), pre_buffer=False) as file:
            wanted = [name for name in stored_names if name in names]
            if steps is None or not part.stored.rows:
                table = file.read(wanted, use_threads=False)
            else:
                kept = [part.stored.last_step if step == LAST else step for step in steps]
                table = _at_steps(file, wanted, np.array(kept, dtype=float))
        return conformed(table, schema)

    @cached_property
    def _frame(self) -> Frame:
        return Frame([part.run for part in self.parts])

    @cached_property
    def of_runs(self) -> pd.DataFrame:
        """A row for each part, with the columns that distinguish its run from the other runs."""
        keys = [factor.key for factor in self._frame.factors]
        keys += [field.name for field in self._frame.fields if field.name == "draw"]
        free = (key for key in keys if key not in self.schema.names)
        return self._frame.table()[["run_id", "label", *free, "replicate", "model_seed"]]

    def _factors(self) -> pd.DataFrame:
        """Return a row for each run, with its factors by their plain names and the study's part."""
        taken = {*self.schema.names, *self.of_runs}
        return self._frame.select([*self._frame.plain_factors(taken), *self._frame.part], taken)

    def frame(
        self,
        columns: Sequence[str] | None = None,
        points: Collection[str] | None = None,
        steps: Collection[float] | None = None,
    ) -> pd.DataFrame:
        """Return the rows of the runs of some points, with their labels and settings.

        The last columns repeat the settings under their plain names, and give the study's part.

        Raises:
            UserError: there is no such column, or the table has no steps.
        """
        has_steps = self.parts[0].stored.last_step is not None
        table_columns = self.schema.names[1:]
        factors = self._factors()
        expect_known("column", columns or (), [*table_columns, *self.of_runs, *factors])
        if steps is not None and not has_steps:
            raise UserError(f"the table {self.name} is not collected by step. Leave out steps")
        if columns is not None:
            keys = ["step", "agent", "agent_type"] if has_steps else []
            table_columns = [name for name in (*keys, *columns) if name in table_columns]
        indices = [
            index
            for index, part in enumerate(self.parts)
            if points is None or part.run.label in points
        ]
        tables = [
            self.read(self.parts[index], ["replicate", *table_columns], steps)
            for index in indices or [0]
        ]
        # If no run is chosen, the first run has been read only for the types of its columns.
        sizes = [len(table) for table in tables] if indices else [0]
        rows = np.repeat(indices or [0], sizes)
        combined = pa.concat_tables(tables).slice(0, len(rows)).drop_columns("replicate")
        data: pd.DataFrame = combined.to_pandas()
        for column in combined.schema:
            if pa.types.is_list(column.type) and pa.types.is_list(column.type.value_type):
                data[column.name] = pd.Series(map(_stacked, data[column.name]), dtype=object)
        runs = self.of_runs.iloc[indices]
        named = {key: pd.Categorical(runs[key], runs[key].unique()) for key in ("run_id", "label")}
        run_columns: pd.DataFrame = runs.assign(**named).loc[rows].reset_index(drop=True)
        return pd.concat([run_columns, data, factors.take(rows).reset_index(drop=True)], axis=1)


def columns_of_run(
    workspace: Path, run: RunRecord, table: str, columns: Sequence[str]
) -> dict[str, NDArray[np.float64]]:
    """Return numeric columns of one finished run's table. An empty cell is NaN."""
    tables = RunTables(workspace, [run], table)
    rows = tables.read(tables.parts[0], columns)
    return {name: rows[name].cast(pa.float64(), safe=False).to_numpy() for name in columns}


def _at_steps(file: pq.ParquetFile, columns: Sequence[str], steps: Any) -> pa.Table:
    step_column = file.schema.names.index("step")
    groups = []
    for number in range(file.num_row_groups):
        statistics = file.metadata.row_group(number).column(step_column).statistics
        if statistics is None or ((statistics.min <= steps) & (steps <= statistics.max)).any():
            groups.append(number)
    table = file.read_row_groups(groups, list(dict.fromkeys(["step", *columns])), use_threads=False)
    return table.filter(pa.array(np.isin(table["step"].to_numpy(), steps)))


def _stacked(cell: Any) -> Any:
    """Stack an array of arrays into one array, if all have the same shape."""
    if not isinstance(cell, np.ndarray) or cell.dtype != object:
        return cell
    rows = list(map(_stacked, cell))
    shapes = {getattr(row, "shape", None) for row in rows}
    return np.stack(rows) if len(shapes) == 1 and None not in shapes else cell
