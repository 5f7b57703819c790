"""A run that is simulated again never leaves an experiment with fewer results unnoticed."""

import json
from pathlib import Path
from unittest.mock import patch

import pytest
from mlflow import MlflowClient
from rich.console import Console
from sqlalchemy import delete, update

import quorumlab
from quorumlab.flows.commands import replay
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.tables import RUNS, SUMMARIES
from tests.support.commands.inline import OutcomeListener, call, run_inline

WORKSPACE = Path("workspace")


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(name, steps, *more, replicates=3):
    """Run an experiment; return its warnings."""
    listener = OutcomeListener()
    size = (f"simulation={{nodes: 8, steps: {steps}}}", f"experiment.replicates={replicates}")
    run_inline(WORKSPACE.absolute(), f"experiment.name={name}", *size, *more, listener=listener)
    return [text for text in listener.warnings if "resume" in text]


def rows_of(name):
    with opened(WORKSPACE) as (_, ledger):
        return ledger.runs_of(name)


def expect_loss_until_resumed(name, n_lost, before):
    advice = (
        f"{name} lacks the result of {n_lost} of its runs; to repeat them: quorumlab resume {name}"
    )
    assert advice in quorumlab.load(name).warnings
    assert advice in call("status", name).out
    refusing = ["publish", name], ["export", name, "out"], ["archive", name, "out.zip"]
    for command in (["reconcile"], ["publish"], *refusing):
        done = call(*command)
        assert done.code != 0
        assert advice in done.out + done.err
    assert not list(Path().glob("out*"))
    assert call("resume", name).code == 0
    assert advice not in quorumlab.load(name).warnings
    assert [row.summary for row in rows_of(name)] == before
    assert call("reconcile").code == 0


def stop_a_replay(name):
    """Quarantine the first run of an experiment, and stop its replay; return its key."""
    key = rows_of(name)[0].run_key
    with opened(WORKSPACE) as (_, ledger):
        ledger.quarantine(name, {key: "damaged"})
        ledger.set_experiment(name, state="failed")
    with (
        patch.object(replay, "simulate", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        replay.replay_run(WORKSPACE, key, Console(quiet=True))
    return key


@pytest.mark.parametrize(("steps", "other_steps"), [(4, 7), (7, 4)])
def test_more_detail_with_other_steps(steps, other_steps):
    run("first", steps)
    before = [row.summary for row in rows_of("first")]
    (warning,) = run("detailed", other_steps, "ledger.detail=all", replicates=2)
    assert "lacks the result of 2. To restore it: quorumlab resume first" in warning
    assert [row.state for row in rows_of("first")] == ["planned", "planned", "finished"]
    expect_loss_until_resumed("first", 2, before)


def test_more_detail_with_the_same_steps_loses_nothing():
    run("first", 4)
    before = [row.summary for row in rows_of("first")]
    assert run("detailed", 4, "ledger.detail=all") == []
    assert [row.summary for row in rows_of("first")] == before
    assert call("reconcile").code == 0


def test_run_that_was_erased_and_then_failed_in_a_longer_experiment():
    run("short", 4)
    before = [row.summary for row in rows_of("short")]
    with opened(WORKSPACE) as (_, ledger):
        ledger.erase(rows_of("short")[0].run_key, state="failed", error="too slow")
    expect_loss_until_resumed("short", 1, before)


def test_replay_names_every_experiment_of_the_run():
    run("short", 4)
    run("long", 7)
    before, key = [row.summary for row in rows_of("short")], rows_of("short")[0].run_key
    with opened(WORKSPACE) as (_, ledger):
        ledger.quarantine("long", {key: "damaged"})
    done = call("replay", key)
    assert done.code == 0
    assert "quorumlab resume short" in done.out
    assert "quorumlab resume long" in done.out
    expect_loss_until_resumed("short", 1, before)


def test_replay_of_a_sound_run_erases_nothing():
    run("long", 7)
    run("short", 4, "ledger.detail=all")
    before = rows_of("short")
    assert call("replay", before[0].run_key).code == 0
    assert rows_of("short") == before


def test_replay_agrees_with_a_result_whose_run_another_experiment_has_begun_to_extend():
    run("short", 4)
    run("long", 7)
    with opened(WORKSPACE) as (_, ledger):  # as if `long` had been stopped before its last step
        ledger.execute(delete(SUMMARIES).where(SUMMARIES.c.horizon == 7))
        ledger.execute(update(RUNS).values(state="planned"))
    assert call("replay", rows_of("short")[0].run_key).code == 0


@pytest.mark.parametrize(
    "design",
    [
        ["design=one_at_a_time", "design.factors={adversary.share: {low: 0, high: 0.5}}"],
        ["uncertainty.factors={adversary.share: {low: 0, high: 0.5}}"],
    ],
)
def test_sensitivity_names_the_loss(design):
    run("first", 7, "adversary=flipper", *design)
    assert "lacks" not in call("sensitivity", "first").out
    run("detailed", 4, "adversary=flipper", *design, "ledger.detail=all", replicates=1)
    assert "quorumlab resume first" in call("sensitivity", "first", columns=200).out
    warnings = json.loads(call("sensitivity", "first", "--json").out)["warnings"]
    assert any("quorumlab resume first" in text for text in warnings)


def test_replay_after_a_stopped_one_says_how_to_get_the_result():
    run("one", 4)
    before = [row.summary for row in rows_of("one")]
    assert "to store it: quorumlab resume one" in call("replay", stop_a_replay("one")).out
    assert call("resume", "one").code == 0
    assert [row.summary for row in rows_of("one")] == before


def test_point_without_all_its_runs_is_not_finished_in_mlflow():
    run("one", 4)
    stop_a_replay("one")
    assert call("publish", "one").code == 0
    client = MlflowClient(f"sqlite:///{WORKSPACE.absolute()}/mlflow.db")
    assert client.get_run(rows_of("one")[1].mlflow_run_id).info.status == "FAILED"
