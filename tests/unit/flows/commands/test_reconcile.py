"""`reconcile` resumes abandoned experiments, publishes results and corrects Prefect's records."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace
from io import StringIO
from pathlib import Path
from unittest.mock import patch

import pytest
from rich.console import Console

from quorumlab.flows.commands import replay
from quorumlab.flows.commands.reconcile import (
    GRACE_SECONDS,
    find_repairs,
    publish_experiments,
    reconcile_workspace,
    repair,
)
from quorumlab.flows.commands.run import resume_experiment
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.dead_claims import release_dead_claims
from quorumlab.sim_core.ledger.experiment_locks import present
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.tasks.prefect.flow_run_states import Record
from tests.support.commands.inline import run_inline

RECORD = Record((), "left", "RUNNING", {}, is_deployed=False, seconds_in_state=GRACE_SECONDS)
DEPLOYED, CRASHED = replace(RECORD, is_deployed=True), replace(RECORD, state="CRASHED")


@pytest.fixture
def ledger(tmp_path: Path) -> Iterator[Ledger]:
    run_inline(tmp_path, "experiment.name=left", "simulation={nodes: 8, steps: 5}")
    with opened(tmp_path) as (_, found):
        yield found


def test_abandoned_experiment_is_resumed(tmp_path: Path, ledger: Ledger) -> None:
    ledger.erase(ledger.runs_of("left")[0]["run_key"])
    ledger.set_experiment("left", state="running")
    output = StringIO()
    assert reconcile_workspace(tmp_path, Console(file=output, width=120))
    assert "5 of 5 runs finished" in output.getvalue()


def leave_a_run_running(ledger: Ledger) -> None:
    """Do what a command does that dies in a run, after another one has recorded the end."""
    ledger.erase(ledger.runs_of("left")[0].run_key, state="running")
    ledger.set_experiment("left", state="failed")


def first_state_after_release(ledger: Ledger) -> str:
    release_dead_claims(ledger, "left")
    return ledger.runs_of("left")[0].state


@pytest.mark.parametrize("command", ["reconcile", "publish"])
def test_run_left_running_is_not_executed_and_does_not_hold_up_publishing(
    tmp_path: Path, ledger: Ledger, command: str
) -> None:
    leave_a_run_running(ledger)
    config = ledger.experiment("left").config | {"tracking": {"kind": "mlflow_local"}}
    ledger.set_experiment("left", config=config)
    if command == "reconcile":
        assert reconcile_workspace(tmp_path, Console(quiet=True))
    else:
        publish_experiments(tmp_path, "left", None, Console(quiet=True))
    found = [(row.state, row.published) for row in ledger.runs_of("left")]
    assert found == [("planned", False)] + [("finished", True)] * 4


def test_claim_stays_while_a_command_may_want_it(tmp_path: Path, ledger: Ledger) -> None:
    run_inline(tmp_path, "experiment.name=other", "simulation={nodes: 8, steps: 5}")
    leave_a_run_running(ledger)
    for name in ("left", "other"):
        with present(ledger.engine, name):
            assert first_state_after_release(ledger) == "running"
    ledger.set_experiment("other", state="running")
    assert first_state_after_release(ledger) == "running"
    ledger.set_experiment("other", state="interrupted")
    assert first_state_after_release(ledger) == "planned"


def test_run_that_replay_is_restoring_is_left_alone(tmp_path: Path, ledger: Ledger) -> None:
    key, simulate, found = ledger.runs_of("left")[0].run_key, replay.simulate, []
    ledger.quarantine("left", {key: "damaged"})

    def releasing(spec):
        found.append(first_state_after_release(ledger))
        return simulate(spec)

    with patch.object(replay, "simulate", releasing):
        assert replay.replay_run(tmp_path, key, Console(quiet=True))
    assert found == ["running"]


def test_result_that_a_stopped_replay_has_erased_is_reported_and_not_published(
    tmp_path: Path, ledger: Ledger
) -> None:
    before = [row.summary for row in ledger.runs_of("left")]
    key = ledger.runs_of("left")[0].run_key
    ledger.quarantine("left", {key: "damaged"})
    with (
        patch.object(replay, "simulate", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        replay.replay_run(tmp_path, key, Console(quiet=True))
    advice = "left lacks the result of 1 of its runs; to repeat them: quorumlab resume left"
    with pytest.raises(UserError, match=advice):
        publish_experiments(tmp_path, "left", None, Console(quiet=True))
    output = StringIO()
    assert not reconcile_workspace(tmp_path, Console(file=output, width=120))
    assert advice in output.getvalue()
    resume_experiment(tmp_path, "left", Console(quiet=True))
    assert [row.summary for row in ledger.runs_of("left")] == before
    assert reconcile_workspace(tmp_path, Console(quiet=True))


def test_mlflow_is_not_blamed_for_a_run_that_a_command_works_on(
    tmp_path: Path, ledger: Ledger
) -> None:
    leave_a_run_running(ledger)
    with present(ledger.engine, "left"), pytest.raises(UserError, match="left is running again"):
        publish_experiments(tmp_path, "left", None, Console(quiet=True))


def test_repairs_follow_from_the_ledger_and_the_records_of_prefect(ledger: Ledger) -> None:
    for state, is_alive, records, actions in [
        ("finished", False, [], []),
        ("finished", False, [RECORD, CRASHED], ["finished"] * 2),
        ("finished", False, [replace(RECORD, seconds_in_state=1)], []),
        ("failed", False, [DEPLOYED], ["failed"]),
        ("interrupted", False, [RECORD, CRASHED], ["crashed"]),
        ("running", True, [RECORD], []),
        ("running", False, [RECORD], ["crashed", "resume"]),
        ("running", False, [DEPLOYED, DEPLOYED], ["scheduled", "crashed"]),
    ]:
        ledger.set_experiment("left", state=state)
        with present(ledger.engine, "left") if is_alive else nullcontext():
            assert [each.action for each in find_repairs(ledger, records)] == actions, state


def test_cancelled_flow_stays_cancelled(tmp_path: Path, ledger: Ledger) -> None:
    ledger.set_experiment("left", state="running")
    records = [replace(DEPLOYED, state="CANCELLING")]
    repairs = find_repairs(ledger, records, was_cancelled=lambda name: name == "left")
    assert [each.action for each in repairs] == ["cancelled", "stop"]
    repair(repairs[1], tmp_path, Console(quiet=True))
    assert ledger.experiment("left").state == "interrupted"
    assert find_repairs(ledger, []) == []


def test_record_is_corrected_in_prefect(tmp_path: Path, ledger: Ledger) -> None:
    """`tests/nightly/end_to_end/faults/test_services.py` does this with a real server."""
    (found,) = find_repairs(ledger, [RECORD])
    with patch("quorumlab.tasks.prefect.flow_run_states.correct") as correct:
        repair(found, tmp_path, Console(quiet=True))
    correct.assert_called_once_with(RECORD, "finished")


def test_experiment_that_has_ended_is_published_once(ledger: Ledger) -> None:
    config = ledger.experiment("left").config | {"tracking": {"kind": "mlflow_local"}}
    ledger.set_experiment("left", config=config, state="interrupted")
    assert find_repairs(ledger, []) == []
    ledger.set_experiment("left", state="finished")
    assert [each.action for each in find_repairs(ledger, [])] == ["publish"]
    ledger.set_published("left", {row["id"]: "id" for row in ledger.runs_of("left")})
    assert find_repairs(ledger, []) == []


def test_program_that_is_not_registered_is_not_resumed(tmp_path: Path, ledger: Ledger) -> None:
    config = {"model": "external", "program": "evil.py:run"}
    ledger.set_experiment("left", config=config, state="running")
    output = StringIO()
    assert not reconcile_workspace(tmp_path, Console(file=output, width=300))
    assert "conf/model" in output.getvalue()


@pytest.mark.parametrize("has_failed_run", [False, True])
@pytest.mark.parametrize(("model", "expected"), [("network", "not published,"), ("gone", "gone")])
def test_failed_publication_is_reported(
    tmp_path: Path,
    ledger: Ledger,
    monkeypatch: pytest.MonkeyPatch,
    model: str,
    expected: str,
    has_failed_run: bool,
) -> None:
    if has_failed_run:
        ledger.erase(ledger.runs_of("left")[0].run_key, state="failed", error="too steep")
        ledger.set_experiment("left", state="failed")
    monkeypatch.setenv("MLFLOW_HTTP_REQUEST_MAX_RETRIES", "0")
    changes = {"model": model, "tracking": {"kind": "mlflow_server", "uri": "http://127.0.0.1:9"}}
    ledger.set_experiment("left", config=ledger.experiment("left").config | changes)
    (found,) = find_repairs(ledger, [])
    assert expected in repair(found, tmp_path, Console(quiet=True))
