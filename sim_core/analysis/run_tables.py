"""Read one table of many runs, a run at a time."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq

from quorumlab.sim_core.analysis.frames import plain_factors, runs_frame
from quorumlab.sim_core.analysis.records import RunRecord, part_column
from quorumlab.sim_core.errors import UserError, WorkspaceError
from quorumlab.sim_core.runs.records.schemas import common_schema, conformed
from quorumlab.sim_core.runs.records.stored import (
    EMPTY,
    FINAL_AGENTS,
    Description,
    descriptions,
    table_file,
)
from quorumlab.sim_core.runs.run_files import RunFiles
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.runs.small_files import StoredFile
from quorumlab.sim_core.text.messages import expect_known, listed, shown

LAST = -1
"""In a list of steps, this stands for each run's last collection."""


class Part(NamedTuple):
    """The table of one run."""

    run: RunRecord
    file: StoredFile
    stored: Description


def table_names(records: Iterable[RunRecord]) -> list[str]:
    """Return the tables that any of some runs has."""
    return sorted({name for record in records for name in descriptions(record.details)})


class RunTables:
    """The tables of one name, of the runs that have a valid result."""

    def __init__(
        self, workspace: Path, records: Sequence[RunRecord], name: str, *, at_end: bool = False
    ) -> None:
        """Read nothing yet. With `at_end`, a run's final agents stand in for those that it has collected.

        Raises:
            UserError: no run has such a table.
        """
        self.name = name
        self.parts = list[Part]()
        self.lacking = list[RunRecord]()
        self.empty: list[RunRecord] = []
        """Runs that gave an empty list in its place."""
        files = RunFiles(workspace)
        for run in (record for record in records if record.state == State.FINISHED):
            own = descriptions(run.details)
            if name in own:
                final = name.removesuffix("agents") + FINAL_AGENTS
                key = final if at_end and final in own else name
                folder = files.of(run.run_id, run.horizon, run.attempt)
                self.parts.append(Part(run, StoredFile(folder, table_file(key, own)), own[key]))
            elif name in run.details.get(EMPTY, ()):
                self.empty.append(run)
            else:
                self.lacking.append(run)
        if self.empty and not self.parts:
            raise UserError(f"the table {shown(name)} is empty in all runs", subjects=(name,))
        if not self.parts:
            raise UserError(
                f"no finished run has the table {shown(name)}. They have: {listed(table_names(self.lacking)) or 'none'}",
                subjects=(name,),
                advice="For agents without reporters, set 'collect.attributes=[agents.NAME]'. "
                "Runs from before quorumlab 0.4.0 have no tables: run them again with fresh=true",
            )

    @cached_property
    def _schemas(self) -> dict[str, pa.Schema]:
        found = {}
        for part in self.parts:
            if part.stored.schema not in found:
                with self.reading(part):
                    found[part.stored.schema] = pq.read_schema(part.file.source())
        return found

    @cached_property
    def schema(self) -> pa.Schema:
        """The columns of all runs."""
        return common_schema(self._schemas.values())

    def is_common(self, part: Part) -> bool:
        """Return whether a run's file has the schema of all."""
        return bool(self._schemas[part.stored.schema].equals(self.schema))

    @contextmanager
    def reading(self, part: Part) -> Iterator[None]:
        """Explain a file that the block cannot read."""
        try:
            yield
        except (OSError, pa.ArrowInvalid) as error:
            raise WorkspaceError(
                f"the table {self.name} in {part.file.path} is missing or damaged",
                advice=f"To restore it: quorumlab replay {part.run.run_id[:12]}",
            ) from error

    def read(
        self, part: Part, columns: Iterable[str] | None = None, steps: Iterable[float] | None = None
    ) -> pa.Table:
        """Return some columns and steps of a run's table, with the types of all runs."""
        names = self.schema.names if columns is None else list(dict.fromkeys(columns))
        own = self._schemas[part.stored.schema].names
        with self.reading(part), pq.ParquetFile(part.file.source(), pre_buffer=False) as file:
            wanted = [name for name in own if name in names]
            if steps is None or not part.stored.rows:
                table = file.read(wanted, use_threads=False)
            else:
                kept = [part.stored.last_step if step == LAST else step for step in steps]
                table = _at_steps(file, wanted, np.array(kept, dtype=float))
        return conformed(table, pa.schema(map(self.schema.field, names)))

    @cached_property
    def of_runs(self) -> pd.DataFrame:
        """A row for each part, with the columns that tell its run from the others."""
        runs = [part.run for part in self.parts]
        keys = dict.fromkeys(key for run in runs for key in (*run.point, *(run.drawn or ())))
        further = [*keys, "draw"] if runs[0].drawn else list(keys)
        free = (key for key in further if key not in self.schema.names)
        return runs_frame(runs)[["run_id", "label", *free, "replicate", "model_seed"]]

    def _factors(self) -> pd.DataFrame:
        """Return a row for each run, with its factors by their plain names and the study's part."""
        runs = [part.run for part in self.parts]
        taken = {*self.schema.names, *self.of_runs}
        factors = plain_factors(runs, taken)
        column = part_column(runs, {*taken, *factors})
        if column is not None:
            factors[column] = [run.origin.part for run in runs]
        return factors

    def frame(
        self,
        columns: Sequence[str] | None = None,
        points: Collection[str] | None = None,
        steps: Collection[float] | None = None,
    ) -> pd.DataFrame:
        """Return the rows of the runs of some points, with their labels and settings.

        The last columns have the settings again under their plain names, and the part.

        Raises:
            UserError: there is no such column, or the table has no steps.
        """
        has_steps = self.parts[0].stored.last_step is not None
        own = self.schema.names[1:]
        factors = self._factors()
        expect_known("column", columns or (), [*own, *self.of_runs, *factors])
        if steps is not None and not has_steps:
            raise UserError(f"the table {self.name} is not collected by step. Leave out steps")
        if columns is not None:
            keys = ["step", "agent", "agent_type"] if has_steps else []
            own = [name for name in (*keys, *columns) if name in own]
        places = [n for n, p in enumerate(self.parts) if points is None or p.run.label in points]
        tables = [self.read(self.parts[n], ["replicate", *own], steps) for n in places or [0]]
        # If no run is chosen, the first run has been read only for the types of its columns.
        sizes = [len(table) for table in tables] if places else [0]
        rows = np.repeat(places or [0], sizes)
        whole = pa.concat_tables(tables).slice(0, len(rows)).drop_columns("replicate")
        found: pd.DataFrame = whole.to_pandas()
        for each in whole.schema:
            if pa.types.is_list(each.type) and pa.types.is_list(each.type.value_type):
                found[each.name] = pd.Series(map(_stacked, found[each.name]), dtype=object)
        runs = self.of_runs.iloc[places]
        named = {key: pd.Categorical(runs[key], runs[key].unique()) for key in ("run_id", "label")}
        of_rows: pd.DataFrame = runs.assign(**named).loc[rows].reset_index(drop=True)
        return pd.concat([of_rows, found, factors.take(rows).reset_index(drop=True)], axis=1)


def _at_steps(file: pq.ParquetFile, columns: Sequence[str], steps: Any) -> pa.Table:
    place = file.schema.names.index("step")
    groups = []
    for number in range(file.num_row_groups):
        ends = file.metadata.row_group(number).column(place).statistics
        if ends is None or ((ends.min <= steps) & (steps <= ends.max)).any():
            groups.append(number)
    table = file.read_row_groups(groups, list(dict.fromkeys(["step", *columns])), use_threads=False)
    return table.filter(pa.array(np.isin(table["step"].to_numpy(), steps)))


def _stacked(cell: Any) -> Any:
    """Return an array of arrays as one array, if they have one shape."""
    if not isinstance(cell, np.ndarray) or cell.dtype != object:
        return cell
    rows = list(map(_stacked, cell))
    shapes = {getattr(row, "shape", None) for row in rows}
    return np.stack(rows) if len(shapes) == 1 and None not in shapes else cell
