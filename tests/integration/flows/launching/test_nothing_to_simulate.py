"""A command that has nothing to simulate starts and imports only what its changes need."""

import json
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.system.machine.operating_system import can_fork
from tests.support.commands.program import Program

pytestmark = pytest.mark.skipif(not can_fork(), reason="only forked helpers start early")

COMMAND = """
import atexit, json, sys
from pathlib import Path
from quorumlab.flows.cli.main import main
from quorumlab.tasks.processes import child_process

started = set()
start = child_process._start

def noting(module, *arguments, **options):
    started.add(module.rpartition(".")[2])
    return start(module, *arguments, **options)

def report():
    slow = {"prefect", "mlflow", "great_expectations", "matplotlib"} & set(sys.modules)
    Path(sys.argv[0]).with_name("used.json").write_text(json.dumps([*started, *slow]))

child_process._start = noting
atexit.register(report)
main()
"""
MODEL = """
import random

def f(a=1, seed=0):
    return {"y": a + random.Random(seed).random()}
"""
STUDY = """
model: model.py:f
experiment: {name: crop, replicates: 3}
points: {grid: ["parameters.a=1,2"]}
figures: {main: {x: a, y: y}}
"""


def rows(database: Path, query: str) -> list[tuple]:
    with closing(sqlite3.connect(database)) as connection:
        return connection.execute(query).fetchall()


def test_only_the_first_command_needs_prefect_and_workers(tmp_path):
    command = tmp_path / "bin/quorumlab"
    study = tmp_path / "project/conf/study/s.yaml"
    for file, text in {command: COMMAND, study: "", tmp_path / "project/model.py": MODEL}.items():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    program = Program(tmp_path / "project", command=Path(sys.executable), is_cold=True)
    folder = program.workspace / "experiments/crop"

    def used(title: str) -> set[str]:
        study.write_text(f"{STUDY}titles: {{y: {title}}}\n")
        done = program.run(str(command), "run", "+study=s")
        assert done.returncode == 0, done.stderr
        assert title in (folder / "plots/main.svg").read_text()
        (published,) = program.workspace.glob("mlartifacts/**/main.svg")
        assert title in published.read_text()
        return set(json.loads(command.with_name("used.json").read_text()))

    assert used("Harvest") >= {"prefect", "temporary_server", "prepared_pool", "worker_process"}
    assert used("Yield") == {"matplotlib", "publisher"}
    assert used("Yield") == set()

    prefect = program.workspace / "prefect.db"
    assert rows(prefect, "SELECT state_name FROM flow_run") == [("Completed",)]
    # The server writes in batches, and has lost none at its end.
    assert rows(prefect, "SELECT DISTINCT state_name FROM task_run") == [("Completed",)]
    assert rows(prefect, "SELECT name FROM task_run WHERE name = 'publish'")
    assert rows(prefect, "SELECT 1 FROM events WHERE event = 'prefect.flow-run.Completed'")
    mlflow = program.workspace / "mlflow.db"
    ((whole,),) = rows(
        mlflow, "SELECT run_uuid FROM runs WHERE name = 'crop' AND lifecycle_stage = 'active'"
    )
    assert rows(mlflow, "SELECT value FROM tags WHERE key = 'mlflow.parentRunId'") == [(whole,)] * 2
