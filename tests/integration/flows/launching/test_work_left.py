"""A repeated command is a flow run only if it may simulate. Without one, every check still applies."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest

from quorumlab.flows.launching import launch
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import write

MODEL = """
import random

def f(a=1, seed=0):
    return {"y": a + random.Random(seed).random()}
"""
STUDY = (
    *("run", "-m", "--model", "model.py:f", "parameters.a=1,2", "experiment.name=crop"),
    *("experiment.replicates=3", "executor=inline", "output.plots=false"),
)
OFF = "tracking=off"
FOLDER = Path("workspace/experiments/crop")


class NeedsServer(BaseException):
    """Raised in place of starting Prefect's server."""


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    def refuse(_workspace):
        raise NeedsServer

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(launch, "begin_server", refuse)
    write({"model.py": MODEL})
    with own_environment():
        yield


def run(*more, code=0):
    done = call(*STUDY, *more, columns=2_000)
    assert done.code == code, done.out + done.err
    return done.out + done.err


def test_changed_checks_lost_files_and_damage_are_found_without_a_flow_run():
    run(OFF, "orchestrator=none")
    table = (FOLDER / "results.csv").read_bytes()
    (FOLDER / "results.csv").unlink()
    assert "ledger valid; nothing simulated" in run(OFF)
    assert (FOLDER / "results.csv").read_bytes() == table
    assert (FOLDER / "expectations/ledger.result.json").is_file()

    below_two = "{type: expect_column_values_to_be_between, kwargs: {column: y, max_value: 2}}"
    assert "3 quarantined" in run(OFF, f"validation.expectations=[{below_two}]", code=1)
    assert "6 of 6 runs finished" in run(OFF)

    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        ledger.execute(
            "UPDATE block SET hash = randomblob(32) WHERE run = (SELECT min(run) FROM block)"
        )
    assert "1 quarantined; ledger NOT valid" in run(OFF, code=1)


def test_deleted_mlflow_gets_the_experiment_again():
    run("orchestrator=none", "validation=off")
    run("validation=off")
    other = "orchestrator=none", "validation=off", "experiment.name=other"
    assert call(*STUDY, *other).code == 0
    for file in Path("workspace").glob("mlflow.db*"):
        file.unlink()
    run("validation=off")
    assert call(*STUDY, *other).code == 0  # it finds a database, but not its runs
    with closing(sqlite3.connect("workspace/mlflow.db")) as mlflow:
        assert mlflow.execute("SELECT status FROM runs").fetchall() == [("FINISHED",)] * 6


def test_stopping_rule_needs_a_flow_run_only_with_other_settings():
    def until(maximum):
        return f"experiment.until={{metrics: [y], half_width: 0.001, maximum: {maximum}}}"

    settings = OFF, "validation=off"
    first = call(*STUDY, *settings, until(5), "orchestrator=none")
    assert first.code == 0, first.err
    assert "nothing simulated" in run(*settings, until(5), "+titles.y=Yield")
    with pytest.raises(NeedsServer):
        run(*settings, until(8))


def test_further_replicate_or_running_server_gives_a_flow_run(monkeypatch):
    run(OFF, "validation=off", "orchestrator=none")
    with pytest.raises(NeedsServer):
        run(OFF, "validation=off", "experiment.replicates=4")
    monkeypatch.setattr(launch, "has_lasting_server", lambda _: True)
    with pytest.raises(NeedsServer):
        run(OFF, "validation=off")


def test_other_title_keeps_the_large_tables_unless_one_is_gone():
    write({"model.py": MODEL.replace('{"y"', '{"trips": [{"km": a}, {"km": 7}], "y"')})

    def written(*more):
        run(OFF, "validation=off", *more)
        files = [FOLDER / "steps.parquet", *sorted(FOLDER.glob("tables/**/*.parquet"))]
        return {file: (file.stat().st_ino, file.stat().st_mtime_ns) for file in files}

    first = written("orchestrator=none")
    assert len(first) == 1 + 2
    assert written("+titles.y=Harvest") == first
    assert "Harvest" in (FOLDER / "report.html").read_text("utf-8")
    assert written("+titles.y=Yield") == first
    list(first)[-1].unlink()
    assert written("+titles.y=Crop").keys() == first.keys()
    written("orchestrator=none", "experiment.replicates=4")
    assert pd.read_parquet(FOLDER / "tables/trips")["km"].sum() == 4 * (1 + 7 + 2 + 7)
    assert pd.read_parquet(FOLDER / "steps.parquet")["run_id"].nunique() == 2 * 4
