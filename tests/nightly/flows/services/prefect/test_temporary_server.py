"""The temporary Prefect server in a long-lived Python process, and on PostgreSQL."""

from __future__ import annotations

import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import psycopg

from tests.support.commands.program import Program
from tests.support.services.postgres import Postgres

MODEL = """
import os

def f(seed, x=1):
    return {"passwords": sum(value.startswith("quorumlab:") for value in os.environ.values())}
"""
NOTEBOOK = """
from pathlib import Path
import psutil, quorumlab

def run(*more):
    quick = "experiment.replicates=1", "tracking=off", "validation=off", "output.plots=false"
    done = quorumlab.run(*quick, *more, model="m.py:f", orchestrator="prefect")
    assert done.runs["passwords"].tolist() == [0]

run("executor=ray_local")
run("executor=inline", "parameters.x=2")
(server,) = (
    child for child in psutil.Process().children()
    if {"uvicorn", "quorumlab.flows.services.prefect.temporary_server"} & set(child.cmdline())
)

from prefect import flow
from prefect.settings import get_current_settings

@flow
def mine():
    assert get_current_settings().api.auth_string is None
    run("executor=inline", "parameters.x=3")

mine()
Path("password").write_text(server.environ()["PREFECT_SERVER_API_AUTH_STRING"].split(":")[1])
"""
STATES = "SELECT state_name FROM flow_run"


def test_notebook_shares_neither_password_nor_database(tmp_path: Path) -> None:
    (tmp_path / "m.py").write_text(MODEL)
    program = Program(tmp_path, command=Path(sys.executable))
    done = program.run("-c", NOTEBOOK)
    assert done.returncode == 0, done.stderr
    password = (tmp_path / "password").read_text()
    assert password not in done.stdout + done.stderr
    files = (path for path in tmp_path.rglob("*") if path.is_file())
    assert [path.name for path in files if password.encode() in path.read_bytes()] == ["password"]
    with closing(sqlite3.connect(program.workspace / "prefect.db")) as database:
        assert database.execute(STATES).fetchall() == [("Completed",)] * 2
        for table in ("task_run", "log", "artifact"):
            query = f"SELECT count(DISTINCT flow_run_id) FROM {table}"
            assert database.execute(query).fetchall() == [(2,)], table


def test_server_works_on_postgresql(tmp_path: Path, postgres: Postgres) -> None:
    place = postgres.create().partition("://")[2]
    database = {"PREFECT_SERVER_DATABASE_CONNECTION_URL": f"postgresql+asyncpg://{place}"}
    program = Program(tmp_path, database)
    small = ("simulation={nodes: 6, steps: 4}", "executor=inline", "tracking=off")
    done = program.run(
        "run", *small, "experiment.replicates=5", "output={tables: false, plots: false}"
    )
    assert done.returncode == 0, done.stderr
    assert not (program.workspace / "prefect.db").exists()
    with psycopg.connect(f"postgresql://{place}") as connection:
        assert connection.execute(STATES).fetchall() == [("Completed",)]
