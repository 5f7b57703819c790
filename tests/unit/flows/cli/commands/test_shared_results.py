"""What other commands do with the runs of the built-in model never changes a finished experiment."""

import sqlite3
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest
from rich.console import Console

import quorumlab
from quorumlab.flows.recovery import replay
from tests.support.commands.inline import call, run_inline

WORKSPACE = Path("workspace")


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(name, steps, *more):
    size = (f"simulation={{nodes: 8, steps: {steps}}}", "experiment.replicates=2")
    return run_inline(WORKSPACE.absolute(), f"experiment.name={name}", *size, *more)


def reading(name):
    found = quorumlab.load(name)
    return found.state, found.runs.to_csv(), found.steps.to_csv(), found.warnings


def sql(statement):
    with closing(sqlite3.connect(WORKSPACE / "ledger.db")) as database, database:
        return database.execute(statement).fetchall()


def first_key():
    return sql("SELECT run_key FROM run WHERE id = 1")[0][0]


@pytest.mark.parametrize("steps", [3, 5, 7])
@pytest.mark.parametrize("detail", ["decisions", "all"])
def test_other_steps_and_more_detail(steps, detail):
    run("first", 5, "checkpoint.every=2")
    before = reading("first")
    assert run("other", steps, f"ledger.detail={detail}").state == "finished"
    assert reading("first") == before
    assert call("clean").code == call("clean", "other", "--yes").code == 0
    assert reading("first") == before
    assert call("reconcile").code == 0


def test_clean_removes_the_attempts_that_more_detail_has_left():
    run("one", 4)
    run("one", 4, "ledger.detail=all")
    before = reading("one")
    assert "attempts that no experiment uses" in call("clean").out
    assert sql("SELECT count(*) FROM block") == [(2 * 4,)]
    assert reading("one") == before


@pytest.mark.parametrize(
    "damage",
    [
        "UPDATE metrics SET tn = tn + 1 WHERE run = 1 AND step = 2",
        "DELETE FROM block WHERE run = 1 AND step = 5",
        "UPDATE summary SET head = 'other' WHERE run = 1",
        "UPDATE experimentrun SET ledger_head = 'other' WHERE run = 1",
    ],
)
def test_damage_shows_everywhere_and_replay_restores_every_horizon_with_its_times(damage):
    run("short", 4)
    run("long", 7, "validation.mode=strict")
    before = reading("short"), reading("long")
    sql(damage)
    assert call("resume", "long").code == 1
    assert list(quorumlab.load("short").runs["state"]) == ["quarantined", "finished"]
    assert run("new", 7, "validation.mode=strict").counts["reused"] == 1
    done = call("replay", first_key())
    assert done.code == 0
    assert "quorumlab resume long" in done.out
    assert call("resume", "long").code == 0
    assert (reading("short"), reading("long")) == before


def test_deleted_result_is_reported_and_restored():
    recall = run("one", 4).results.runs["recall"]
    sql("DELETE FROM summary WHERE run = 1")
    assert "its result is missing" in call("verify", first_key()).out
    assert call("replay", first_key()).code == 0
    assert quorumlab.load("one").runs["recall"].equals(recall)


def test_stopped_replay_changes_nothing():
    run("one", 4)
    sql("DELETE FROM block WHERE run = 1 AND step = 1")
    before = reading("one")
    with (
        patch.object(replay, "simulate", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        replay.replay_run(WORKSPACE, first_key(), Console(quiet=True))
    assert reading("one") == before


def test_damaged_run_without_a_result_is_simulated_anew():
    heads = run("one", 4).results.runs["ledger_head"]
    sql("DELETE FROM summary WHERE run = 1")
    sql("UPDATE experimentrun SET run_state = 'running' WHERE run = 1")
    sql("UPDATE run SET state = 'running', head = 'other' WHERE id = 1")
    assert "To simulate it again: quorumlab resume one" in call("replay", first_key()).out
    assert call("resume", "one").code == call("reconcile").code == 0
    assert quorumlab.load("one").runs["ledger_head"].equals(heads)


def test_released_columns_need_no_table_name_in_a_join():
    run("one", 4)
    joined = "run JOIN experimentrun AS e ON id = e.run JOIN summary AS s ON id = s.run"
    found = sql(f"SELECT DISTINCT state, steps, error, wall_seconds > 0 FROM {joined}")
    assert found == [("finished", 4, None, 1)]
