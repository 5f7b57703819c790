"""The database of an older MLflow is upgraded, and a copy of it is kept."""

from __future__ import annotations

import sqlite3
from contextlib import closing

from alembic import command
from mlflow.store.db.utils import _get_alembic_config

from quorumlab.sim_core.settings import TrackingConfig
from quorumlab.tasks.mlflow.store.client import mlflow_client


def revision_of(path):
    with closing(sqlite3.connect(path)) as database:
        return database.execute("SELECT version_num FROM alembic_version").fetchone()[0]


def test_older_database_is_upgraded_with_its_runs(tmp_path):
    with mlflow_client(TrackingConfig(), tmp_path) as client:
        run = client.create_run("0", tags={"mine": "yes"}).info.run_id
        newest = revision_of(tmp_path / "mlflow.db")
        command.downgrade(_get_alembic_config(client.tracking_uri), "-1")
    older = revision_of(tmp_path / "mlflow.db")
    with mlflow_client(TrackingConfig(), tmp_path) as client:
        assert client.get_run(run).data.tags["mine"] == "yes"
    (copy,) = tmp_path.glob("mlflow.before-*.db")
    assert (revision_of(tmp_path / "mlflow.db"), revision_of(copy)) == (newest, older)
    assert newest != older
