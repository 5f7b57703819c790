"""Runs that are written with plain SQL have the rows that MLflow's own client writes."""

import math
import sqlite3
from contextlib import closing

import pytest
from mlflow import MlflowClient
from mlflow.entities import Metric, Param, RunTag
from mlflow.exceptions import MlflowException

from quorumlab.sim_core.settings import TrackingConfig
from quorumlab.tasks.mlflow.store.client import MANY_RUNS, find_experiment, mlflow_client
from quorumlab.tasks.mlflow.store.direct import COLUMNS, DirectClient

VALUES = [1.5, math.nan, -2.0, math.inf, 0.0, 7]


def connected(workspace, n_runs):
    return mlflow_client(TrackingConfig(), workspace, n_runs=n_runs)


def fill(client, workspace):
    group = find_experiment(client, "shop", workspace)
    runs = []
    for n, value in enumerate(VALUES):
        tags = {"mlflow.user": "ada", "note": "é" * (7_000 if n == 2 else n)}
        run = client.create_run(group, 1_000 + n, tags, f"point {n}")
        assert dict(run.info) == dict(client.get_run(run.info.run_id).info)
        run_id = run.info.run_id
        curve = [Metric("wait", step * value, 50, step) for step in (2, 3, 1, 3)]
        client.log_batch(run_id, [*curve, Metric("cost", value, 50, 0)], [Param("tills", str(n))])
        later = [Metric("wait", 9.0, 40, 3), Metric("cost", 4.0, 60, 0)]
        client.log_batch(run_id, later, [Param("tills", str(n))], [RunTag("note", "changed")])
        if n == 4:
            client.log_batch(run_id, tags=[RunTag("mlflow.runName", "renamed")])
        client.set_terminated(run_id, "FAILED" if n == 1 else "FINISHED", 2_000 + n)
        runs.append(run_id)
    return runs


def rows_of(workspace, runs):
    with closing(sqlite3.connect(workspace / "mlflow.db")) as database:
        tables = {
            t: database.execute(f"SELECT * FROM {t} ORDER BY rowid").fetchall() for t in COLUMNS
        }
    found = {}
    for table, rows in tables.items():
        lines = [repr(row).replace(str(workspace), "") for row in rows]
        for n, run_id in enumerate(runs):
            lines = [line.replace(run_id, f"run {n}") for line in lines]
        # MLflow's comparison opens on the metric that comes first.
        found[table] = lines if table == "latest_metrics" else sorted(lines)
    return found


def test_rows_equal_those_of_mlflow(tmp_path, monkeypatch):
    with connected(tmp_path / "own", 0) as client:
        expected = fill(client, tmp_path / "own")
    created = []
    create_run = MlflowClient.create_run
    monkeypatch.setattr(MlflowClient, "create_run", lambda *a: created.append(a) or create_run(*a))
    with connected(tmp_path / "direct", MANY_RUNS) as client:
        found = fill(client, tmp_path / "direct")
    assert rows_of(tmp_path / "direct", found) == rows_of(tmp_path / "own", expected)
    assert [arguments[-1] for arguments in created] == ["point 0", "point 2"]


def test_mlflow_refuses_what_it_would_refuse_anyway(tmp_path):
    with connected(tmp_path, MANY_RUNS) as client:
        *_, changed, deleted = fill(client, tmp_path)
        client.delete_run(deleted)
        with pytest.raises(MlflowException, match="Changing param values"):
            client.log_batch(changed, params=[Param("tills", "99")])
        with pytest.raises(MlflowException, match="Invalid value"):
            client.log_batch(changed, [Metric("wait?", 1.0, 1, 1)])
        with pytest.raises(MlflowException, match="active"):
            client.log_batch(deleted, [Metric("wait", 1.0, 1, 1)])
        with pytest.raises(MlflowException, match="active"):
            client.set_terminated(deleted)


def test_unknown_tables_are_left_to_mlflow(tmp_path):
    with connected(tmp_path, MANY_RUNS) as client:
        assert isinstance(client, DirectClient)
    with closing(sqlite3.connect(tmp_path / "mlflow.db")) as database:
        database.execute("ALTER TABLE tags ADD COLUMN owner TEXT")
    with connected(tmp_path, MANY_RUNS) as client:
        assert not isinstance(client, DirectClient)
