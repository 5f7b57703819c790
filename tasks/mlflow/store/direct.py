"""Write many runs directly into the tables of the workspace's `mlflow.db`.

MLflow's client needs about 45 ms per point: seven transactions, each of which builds an object for
every row. For a phase diagram of 1,000 points, publishing then takes half as long as the
simulation. Raw SQL writes the same rows in 2 ms per point.

MLflow has no public API for bulk writes, so `DirectClient` overrides three methods. It only repeats
operations that MLflow has just performed, and delegates everything else to MLflow:

- MLflow creates the first run of each MLflow experiment, and that run's row is the template for
  later runs.
- A metric, parameter or tag is written directly only after MLflow has accepted its name once.
- MLflow handles long strings, infinite values, changed parameters and inactive runs.
- If the columns of the five tables differ from `COLUMNS`, as they may after an upgrade, MLflow
  handles everything.

For example, MLflow writes the first of 1,000 points, and this module writes the other 999. A test
compares the rows that this module writes with the rows that MLflow writes. Import this module
lazily, because it imports MLflow.
"""

from __future__ import annotations

import math
import sqlite3
import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from mlflow import MlflowClient
from mlflow.entities import Metric, Param, Run, RunData, RunInfo, RunTag

from quorumlab.tasks.mlflow.store.connections import flush_at_checkpoints

COLUMNS = {
    "runs": "run_uuid name source_type source_name entry_point_name user_id status start_time "
    "end_time source_version lifecycle_stage artifact_uri experiment_id deleted_time",
    "metrics": "key value timestamp run_uuid step is_nan",
    "latest_metrics": "key value timestamp step is_nan run_uuid",
    "params": "key value run_uuid",
    "tags": "key value run_uuid",
}
MAX_LENGTH = 5_000
"""Longest string that is written directly. MLflow truncates or rejects somewhat longer strings."""
WAIT_SECONDS = 20.0
RUN_NAME = "mlflow.runName"
USER = "mlflow.user"
NEW_RUN = """
    INSERT INTO runs (run_uuid, name, user_id, start_time, artifact_uri, status, lifecycle_stage,
                      source_type, source_name, entry_point_name, source_version, experiment_id)
    SELECT ?, ?, ?, ?, ?, 'RUNNING', 'active',
           source_type, source_name, entry_point_name, source_version, experiment_id
    FROM runs WHERE run_uuid = ? AND lifecycle_stage = 'active'
"""
SET_TAG = """
    INSERT INTO tags (key, value, run_uuid) VALUES (?, ?, ?)
    ON CONFLICT (key, run_uuid) DO UPDATE SET value = excluded.value
"""
ADD_PARAM = "INSERT INTO params (key, value, run_uuid) VALUES (?, ?, ?) ON CONFLICT DO NOTHING"
ADD_METRIC = """
    INSERT INTO metrics (key, value, timestamp, step, is_nan, run_uuid) VALUES (?, ?, ?, ?, ?, ?)
    ON CONFLICT DO NOTHING
"""
KEEP_LATEST = """
    INSERT INTO latest_metrics (key, value, timestamp, step, is_nan, run_uuid) VALUES (?, ?, ?, ?, ?, ?)
    ON CONFLICT (key, run_uuid) DO UPDATE
    SET value = excluded.value, timestamp = excluded.timestamp, step = excluded.step, is_nan = excluded.is_nan
    WHERE (excluded.step, excluded.timestamp, excluded.value) > (step, timestamp, value)
"""
END_RUN = (
    "UPDATE runs SET status = ?, end_time = ? WHERE run_uuid = ? AND lifecycle_stage = 'active'"
)


@contextmanager
def direct_client(address: str, path: Path) -> Iterator[MlflowClient]:
    """Yield a client for the database at `path`, whose tracking URI is `address`."""
    with closing(sqlite3.connect(path, timeout=WAIT_SECONDS)) as database:
        flush_at_checkpoints(database, None)
        has_known_schema = all(
            {row[1] for row in database.execute(f"PRAGMA table_info({table})")} == {*names.split()}
            for table, names in COLUMNS.items()
        )
        yield (
            DirectClient(address, database)
            if has_known_schema
            else MlflowClient(tracking_uri=address)
        )


class DirectClient(MlflowClient):
    """An MLflow client that creates, fills and ends runs with raw SQL."""

    def __init__(self, address: str, database: sqlite3.Connection) -> None:
        super().__init__(tracking_uri=address)
        self._database = database
        self._first_runs: dict[str, RunInfo] = {}
        self._accepted: set[tuple[type, str]] = set()
        """The type and key of each metric, parameter and tag that MLflow has accepted."""

    def create_run(
        self,
        experiment_id: str,
        start_time: int | None = None,
        tags: dict[str, Any] | None = None,
        run_name: str | None = None,
    ) -> Run:
        """Create a run, as `MlflowClient` does."""
        all_tags: dict[str, Any] = {RUN_NAME: run_name} | (tags or {})
        entries = [RunTag(key, value) for key, value in all_tags.items()]
        first_run = self._first_runs.get(experiment_id)
        if first_run is not None and all_tags[RUN_NAME] == run_name and self._are_plain(entries):
            run_id = uuid.uuid4().hex
            user = all_tags.get(USER, "unknown")
            start = start_time or round(1e3 * time.time())
            files = first_run.artifact_uri.replace(first_run.run_id, run_id)
            with self._database as database:
                row = (run_id, run_name, user, start, files, first_run.run_id)
                if database.execute(NEW_RUN, row).rowcount:
                    database.executemany(SET_TAG, [(*tag, run_id) for tag in all_tags.items()])
                    state = ("RUNNING", start, None, "active", files, run_name)
                    info = RunInfo(run_id, experiment_id, user, *state)
                    return Run(info, RunData(metrics=[], params=[], tags=entries))
        run = super().create_run(experiment_id, start_time, tags, run_name)
        self._first_runs[experiment_id] = run.info
        self._accept(entries)
        return run

    def log_batch(
        self,
        run_id: str,
        metrics: Sequence[Metric] = (),
        params: Sequence[Param] = (),
        tags: Sequence[RunTag] = (),
        synchronous: bool | None = None,  # noqa: FBT001 - as in `MlflowClient`
    ) -> Any:
        """Add values to a run, as `MlflowClient` does."""
        entries: list[Metric | Param | RunTag] = [*metrics, *params, *tags]
        if not (self._are_plain(entries) and self._can_write(run_id, params, tags)):
            super().log_batch(run_id, metrics, params, tags, synchronous)
            self._accept(entries)
            return
        values = [(entry.key, *_to_columns(entry), run_id) for entry in metrics]
        with self._database as database:
            database.executemany(ADD_PARAM, [(entry.key, entry.value, run_id) for entry in params])
            database.executemany(ADD_METRIC, values)
            database.executemany(KEEP_LATEST, values)
            database.executemany(SET_TAG, [(entry.key, entry.value, run_id) for entry in tags])

    def set_terminated(
        self, run_id: str, status: str | None = None, end_time: int | None = None
    ) -> None:
        """End a run, as `MlflowClient` does."""
        row = (status or "FINISHED", end_time or round(1e3 * time.time()), run_id)
        with self._database as database:
            has_ended = database.execute(END_RUN, row).rowcount
        if not has_ended:  # let MLflow raise the appropriate error
            super().set_terminated(run_id, status, end_time)

    def _accept(self, entries: Sequence[Metric | Param | RunTag]) -> None:
        self._accepted.update((type(entry), entry.key) for entry in entries)

    def _are_plain(self, entries: Sequence[Metric | Param | RunTag]) -> bool:
        return all(
            (type(entry), entry.key) in self._accepted
            and (
                not math.isinf(entry.value)
                if isinstance(entry, Metric)
                else isinstance(entry.value, str) and len(entry.value) <= MAX_LENGTH
            )
            for entry in entries
        )

    def _can_write(self, run_id: str, params: Sequence[Param], tags: Sequence[RunTag]) -> bool:
        """Return whether a run is active and the batch changes neither its name nor a parameter."""
        query = "SELECT name FROM runs WHERE run_uuid = ? AND lifecycle_stage = 'active'"
        rows = self._database.execute(query, [run_id]).fetchall()
        if not rows or any(entry.key == RUN_NAME and entry.value != rows[0][0] for entry in tags):
            return False
        query = "SELECT key, value FROM params WHERE run_uuid = ?"
        stored = dict(self._database.execute(query, [run_id]).fetchall())
        return all(stored.get(entry.key, entry.value) == entry.value for entry in params)


def _to_columns(metric: Metric) -> tuple[float, int, int, bool]:
    """Return a metric's value, timestamp, step and NaN flag. MLflow stores NaN as 0."""
    is_nan = math.isnan(metric.value)
    return 0.0 if is_nan else float(metric.value), int(metric.timestamp), int(metric.step), is_nan
