"""The stage `validate` finds damage, also in runs that it has passed before."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from sqlalchemy import text

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.ledger.checks import verify
from quorumlab.tasks.session import Session, open_session
from quorumlab.tasks.stages.validate import validate
from tests.support.commands.inline import run_inline

SMALL = (
    "experiment.name=early",
    "simulation={nodes: 8, flows_per_node: 6, steps: 6}",
    "experiment.replicates=5",
)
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


def keys_of(run: Session) -> list[str]:
    return [row.run_key for row in run.ledger.runs_of("early")]


def quarantined_after_breaking(run: Session, key: str) -> set[str]:
    run.ledger.write(lambda connection: connection.execute(ADD_A_MESSAGE, {"key": key}))
    validate(run)
    return {row.run_key for row in run.ledger.runs_of("early") if row.state == "quarantined"}


def test_broken_run_is_quarantined_whether_it_broke_before_or_after(run: Session) -> None:
    first, _, third, _, _ = keys_of(run)
    assert quarantined_after_breaking(run, first) == {first}
    assert [bool(row.validated) for row in run.ledger.runs_of("early")] == [False, *[True] * 4]
    assert quarantined_after_breaking(run, third) == {first, third}


def test_rules_say_what_they_saw_also_when_the_runs_have_passed_before(run: Session) -> None:
    first = validate(run)
    rules = {rule.name: rule for rule in first.rules}
    assert (rules["messages add up"].status, rules["messages add up"].rows) == ("passed", 5 * 6)
    votes = rules["one vote per node and proposal"]
    assert (votes.status, votes.rows) == ("not_checked", 0)
    assert "set ledger.detail=votes" in votes.reason
    assert validate(run) == first
