"""Read the table that a user's expectation refers to, one run at a time.

Unlike the result tables, these tables include quarantined runs, and keep each run's original types
and units. The data that is checked must not depend on the other runs or on an earlier verdict.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq

from quorumlab.sim_core.ledger.earlier.results import empty_containers
from quorumlab.sim_core.ledger.row_checks import model_of
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.stored_runs.series import read_series
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_interface.lengths import stored_steps
from quorumlab.sim_core.runs.files.run_files import RunFiles
from quorumlab.sim_core.runs.records.checks import check_file
from quorumlab.sim_core.runs.records.stored import FINAL_AGENTS, descriptions, fingerprints
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.settings.metrics.names import under_own_names
from quorumlab.sim_core.settings.validation import RUNS, STEPS

STEPS_AT_ONCE = 50_000
RUNS_AT_ONCE = 50


class Part(NamedTuple):
    """A piece of a table: either rows from a single run, or one row from each of several runs."""

    runs: Sequence[str]
    rows: pd.DataFrame


def table_names(runs: Sequence[RunRow]) -> list[str]:
    """Return the names of the tables that any of the runs has."""
    return [
        RUNS,
        STEPS,
        *sorted(
            {
                name
                for run in runs
                for name in (
                    *descriptions(run.details),
                    *(each or "result" for each in empty_containers(run.details)),
                )
            }
        ),
    ]


def table_of_runs(runs: Sequence[RunRow]) -> Part:
    """Return the key and the metrics of each run."""
    keys = [run.run_key for run in runs]
    metrics = pd.DataFrame([under_own_names(run.metrics, ["run"]) for run in runs], dtype=float)
    return Part(keys, pd.concat([pd.Series(keys, name="run"), metrics], axis=1))


def read_table(
    ledger: Ledger, runs: Sequence[RunRow], name: str, wanted: Collection[str]
) -> Iterator[tuple[Part, list[str]]]:
    """Yield, for each run, the wanted columns of its table and the names of all the columns.

    A run that does not have the table yields no rows.

    Args:
        ledger: The ledger that holds the runs.
        runs: The runs to read.
        name: The name of the table.
        wanted: The columns to read, if the table has them.

    Raises:
        WorkspaceError: a file is missing or damaged.
    """
    if name == STEPS:
        longest = max(stored_steps(run.horizon, run.details) for run in runs)
        n = max(1, min(RUNS_AT_ONCE, STEPS_AT_ONCE // longest))
        for first in range(0, len(runs), n):
            steps = dict(_steps(ledger, runs[first : first + n], wanted))
            for run in runs[first : first + n]:
                rows = steps[run.id] if run.id in steps else pd.DataFrame()
                yield Part([run.run_key], rows.filter(list(wanted))), list(rows.columns)
        return
    for run in runs:
        if name not in descriptions(run.details):
            yield Part([run.run_key], pd.DataFrame()), []
            continue
        with _opened(ledger, run, name) as file:
            names = [column for column in file.schema_arrow.names if column != "replicate"]
            rows = _frame(file.read([n for n in names if n in wanted], use_threads=False))
        yield Part([run.run_key], rows), names


def unseen_steps(runs: Sequence[RunRow], table: str) -> str | None:
    """Return a caveat if a table omits some steps, otherwise None.

    The caveat tells the user that a check did not cover every step.
    """
    for run in runs:
        tables = descriptions(run.details)
        if table not in tables or tables[table].last_step is None or table.endswith(FINAL_AGENTS):
            continue
        interval = run.config.get("collect", {}).get("every")
        if interval != 1 and (interval or not table.endswith("model")):
            kept = "the last step" if interval in (None, -1) else f"one step in {interval}"
            return f"only {kept} is kept; to check all, set collect.every=1"
        if (final := table.removesuffix("agents") + FINAL_AGENTS) in tables:
            return f"the state at the end is in the table {final}"
    return None


def _frame(table: pa.Table) -> pd.DataFrame:
    """Convert a table to a data frame, with lists (such as positions) as tuples.

    pandas would treat equal arrays as different values.
    """
    rows: pd.DataFrame = table.to_pandas(integer_object_nulls=True)
    for name in (field.name for field in table.schema if pa.types.is_list(field.type)):
        rows[name] = pd.Series(map(_as_tuple, table[name].to_pylist()), dtype=object)
    return rows


def _as_tuple(value: object) -> object:
    return tuple(map(_as_tuple, value)) if isinstance(value, list) else value


def _steps(
    ledger: Ledger, runs: Sequence[RunRow], wanted: Collection[str]
) -> Iterator[tuple[int, pd.DataFrame]]:
    """Yield the ID and the step table of each run.

    It has the steps of `Results.steps`, with step 0 if the initial state has all series in `wanted`.
    If the model is a function, the table is as long as the longest series in `wanted`.
    """
    horizons = {run.id: run.horizon for run in runs}
    if (
        step_metrics := OwnEntries.of(model_of(runs[0])).step_metrics(ledger, list(horizons))
    ) is not None:
        for run_id, horizon in horizons.items():
            rows = step_metrics[(step_metrics["run"] == run_id) & (step_metrics["step"] < horizon)]
            yield run_id, rows.drop(columns="run").sort_values("step", ignore_index=True)
        return
    details = {run.id: run.details for run in runs}
    for run_id, stored in read_series(ledger, horizons):
        series = under_own_names(stored, ["step"])
        wanted_series = [values for name, values in series.items() if name in wanted]
        n = details[run_id].get(LENGTH)
        n = max(map(len, wanted_series or series.values()), default=0) if n is None else n
        padded = {k: np.append(values, np.full(n, np.nan))[:n] for k, values in series.items()}
        steps = np.arange(n) + details[run_id].get("first_step", 0)
        initial = under_own_names(details[run_id].get("initial_state", {}), ["step"])
        # A series that begins with the first step must not count as missing at step 0.
        if initial and initial.keys() >= series.keys() & set(wanted):
            padded = {k: np.append(initial.get(k, np.nan), values) for k, values in padded.items()}
            steps = np.append(0, steps)
        yield run_id, pd.DataFrame({"step": steps, **padded})


def _opened(ledger: Ledger, run: RunRow, name: str) -> pq.ParquetFile:
    folder = RunFiles(ledger.workspace).of(run.run_key, run.horizon, run.attempt)
    return pq.ParquetFile(check_file(folder, name, fingerprints(run.details)[name]).source())
