"""Connections to MLflow's SQLite file."""

import sqlite3
from contextlib import closing

import pytest
from sqlalchemy import create_engine

from quorumlab.tasks.mlflow.store.connections import keeping_connections

NORMAL, FULL = 1, 2


@pytest.mark.parametrize(("journal", "expected"), [("wal", NORMAL), ("delete", FULL)])
def test_commits_wait_for_the_disk_if_there_is_no_write_ahead_log(tmp_path, journal, expected):
    with closing(sqlite3.connect(tmp_path / "mlflow.db")) as connection:
        connection.execute(f"PRAGMA journal_mode={journal}")
    with (
        keeping_connections(f"sqlite:///{tmp_path}/mlflow.db") as address,
        create_engine(address).connect() as connection,
    ):
        assert connection.exec_driver_sql("PRAGMA synchronous").scalar() == expected
