"""Characters that mean something in a URL do no harm in the path of a workspace."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
import sqlalchemy

from quorumlab.flows.assembly.callers_mlflow import _absolute
from quorumlab.flows.services.prefect.database import database_of, file_of
from quorumlab.sim_core.ledger.database.sqlite_urls import sqlite_url
from tests.support.commands.program import Program
from tests.support.commands.projects import attempt, ran, write

CAN_ESCAPE = not sqlalchemy.__version__.startswith("2.0.")
NAME = "My%20Model #2 é" + ("?a=b" if CAN_ESCAPE else "")
MODEL = {"m.py": "def run(seed=0): return {'y': seed % 7}"}


@pytest.fixture
def folder(tmp_path, monkeypatch):
    made = tmp_path / "parent" / NAME
    made.mkdir(parents=True)
    monkeypatch.chdir(made)
    write(MODEL)
    yield made
    assert list(made.parent.iterdir()) == [made]


def count(file, table):
    with closing(sqlite3.connect(file)) as database:
        return database.execute(f"SELECT count(*) FROM {table}").fetchone()[0]


def test_every_address_opens_its_file(folder):
    addresses = {
        "a.db": sqlite_url(folder / "a.db"),
        "ours.db": _absolute("sqlite:///ours.db?timeout=3"),
        "prefect.db": database_of(folder).replace("+aiosqlite", ""),
    }
    for name, address in addresses.items():
        engine = sqlalchemy.create_engine(address, poolclass=sqlalchemy.NullPool)
        with engine.connect() as connection:
            assert (
                connection.exec_driver_sql("PRAGMA database_list").one().file == f"{folder}/{name}"
            )
    assert addresses["ours.db"].endswith("?timeout=3")
    assert file_of(database_of(folder)) == folder / "prefect.db"


def test_ledger_and_mlflow_are_in_the_workspace(folder):
    ran("--model", "m.py:run", "tracking=mlflow_local")
    assert count("workspace/ledger.db", "run") == 2
    assert count("workspace/mlflow.db", "runs") > 0
    assert list(Path("workspace/mlartifacts").rglob("summary.json"))


@pytest.mark.nightly
def test_whole_command_with_prefect_and_validation(folder):
    settings = ("executor=inline", "experiment.replicates=2", "output.plots=false")
    done = Program(folder).run("run", "--model", "m.py:run", *settings)
    assert (done.returncode, "warning" in done.stdout + done.stderr) == (0, False), done
    assert count("workspace/prefect.db", "flow_run") == 1
    assert count("workspace/mlflow.db", "runs") > 0


@pytest.mark.skipif(CAN_ESCAPE, reason="only SQLAlchemy 2.0 cannot escape a question mark")
def test_question_mark_is_refused_with_advice_that_works(folder):
    done = attempt("--model", "m.py:run", "workspace='what?'")
    assert (done.code, "without a question mark" in done.err) == (2, True), done.err
    ran("--model", "m.py:run")
