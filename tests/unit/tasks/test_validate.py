"""Runs are validated while others are simulated, and the end finds what was missed."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import text

from quorumlab.flows.commands.inspect import stored_plan
from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.errors import LedgerFailed
from quorumlab.sim_core.ledger import verify
from quorumlab.tasks import early_validation
from quorumlab.tasks.session import Session, open_session
from quorumlab.tasks.validate import validate
from tests.inline import run_inline

SMALL = (
    "experiment.name=early",
    "simulation={nodes: 8, flows_per_node: 6, steps: 6}",
    "experiment.replicates=5",
)
PATIENCE_SECONDS = 120
ADD_A_MESSAGE = text(
    "UPDATE metrics SET messages_sent = messages_sent + 1 WHERE step = 3 "
    "AND run = (SELECT id FROM run WHERE run_key = :key)"
)


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Session]:
    """Return an experiment whose runs are simulated and not validated; two are validated at once."""
    monkeypatch.setattr(verify, "MAX_RUNS", 2)
    run_inline(tmp_path, *SMALL)
    config, _ = compose_experiment(["profile=edge", *SMALL, f"workspace={tmp_path}"])
    with open_session("early", config) as made:
        yield made


def in_thread(run: Session) -> early_validation.EarlyValidation:
    first = stored_plan(run.ledger, run.experiment()).runs[0]
    return early_validation.EarlyValidation(run, [first.spec])


def keys_of(run: Session) -> list[str]:
    return [row.run_key for row in run.ledger.runs_of("early")]


def await_valid(run: Session, keys: set[str]) -> None:
    """Wait until just these runs are valid."""
    end = time.monotonic() + PATIENCE_SECONDS
    while {r["run_key"] for r in run.ledger.runs_of("early") if r["validated"]} != keys:
        assert time.monotonic() < end
        time.sleep(0.01)  # between two looks


def test_broken_run_is_quarantined_whether_it_broke_before_or_after(run: Session) -> None:
    first, second, third, fourth, _ = keys_of(run)
    run.ledger.write(lambda connection: connection.execute(ADD_A_MESSAGE, {"key": first}))
    with closing(in_thread(run)) as early:
        for key in (first, second, third, fourth):
            early.ended(key)
        await_valid(run, {second, third, fourth})
    run.ledger.write(lambda connection: connection.execute(ADD_A_MESSAGE, {"key": third}))
    report = validate(run)
    assert report is not None
    assert {failure.run_id for failure in report.failed} == {first, third}
    states = {r["run_key"]: r["state"] for r in run.ledger.runs_of("early")}
    assert {key for key, state in states.items() if state == "quarantined"} == {first, third}


def test_failure_beside_the_simulation_costs_nothing(
    run: Session, monkeypatch: pytest.MonkeyPatch
) -> None:
    real, failed = early_validation.valid_among, threading.Event()

    def away(*arguments: Any, **options: Any) -> Any:
        if threading.current_thread().name.startswith("validation"):
            failed.set()
            raise LedgerFailed("the database is away")
        return real(*arguments, **options)

    monkeypatch.setattr(early_validation, "valid_among", away)
    with closing(in_thread(run)) as early:
        for key in keys_of(run):
            early.ended(key)
        assert failed.wait(PATIENCE_SECONDS)
    report = validate(run)
    assert report is not None
    assert report.success
    await_valid(run, set(keys_of(run)))
