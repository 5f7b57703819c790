"""Great Expectations and PostgreSQL find the same corruptions as SQLite alone."""

from __future__ import annotations

import os
import sqlite3
import traceback
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from sqlalchemy import create_engine
from sqlalchemy.engine import make_url

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.ledger.checks.validation import finished_runs
from quorumlab.sim_core.ledger.checks.verify import MAX_RUNS
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.model_interface.rules import Query, Rules
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.tasks.validation.ledger_rules import validate_with_great_expectations
from tests.support.ledger.corruptions import CORRUPTIONS, copy_run, corrupt, key_of, make_ledger
from tests.support.ledger.ledger_tools import execute, open_ledger, register, run_specs
from tests.support.services.postgres import Postgres, copy_ledger, open_postgres


@pytest.fixture(scope="module")
def corrupted(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a corrupted ledger in a folder whose name looks like a variable."""
    folder = tmp_path_factory.mktemp("a${HOME}$b")
    return corrupt(make_ledger(tmp_path_factory.mktemp("sound")), folder, CORRUPTIONS)


@pytest.fixture
def ledger(corrupted: Path) -> Iterator[Ledger]:
    """Return the corrupted ledger."""
    opened = open_ledger(corrupted.parent)
    yield opened
    opened.engine.dispose()


@pytest.fixture
def postgres_ledger(corrupted: Path, postgres: Postgres) -> Iterator[Ledger]:
    """Return a copy of the corrupted ledger in PostgreSQL."""
    url = postgres.create()
    copy_ledger(corrupted, url)
    engine = open_postgres(url)
    yield Ledger(engine, CheckpointFolder(corrupted.parent))
    engine.dispose()


def test_expectation_of_each_corrupted_rule_fails_in_either_database(
    ledger: Ledger, postgres_ledger: Ledger, capfd: pytest.CaptureFixture[str]
) -> None:
    found = []
    for each in (ledger, postgres_ledger):
        runs = finished_runs(each, "e")
        report = validate_with_great_expectations(each, runs)
        results = [result for suite in report.suites for result in suite.result["results"]]
        by_rule = {result["expectation_config"]["meta"]["rule"]: result for result in results}
        assert len(results) == len(by_rule) == len({c.rule for c in CORRUPTIONS.values()}) == 37
        assert {rule.status for rule in report.rules} == {"failed"}
        for name, corruption in CORRUPTIONS.items():
            assert not by_rule[corruption.rule]["success"], name
            assert (key_of(name), corruption.rule) in {
                (f.run_id, f.expectation) for f in report.failed
            }
        found.append({(failure.run_id, failure.expectation) for failure in report.failed})
    assert found[0] == found[1]
    assert {run_id for run_id, _ in found[0]} == {key_of(name) for name in CORRUPTIONS}
    assert capfd.readouterr() == ("", "")
    assert os.environ["GX_ANALYTICS_ENABLED"] == "false"


@pytest.mark.nightly
def test_every_one_of_many_broken_runs_is_named(tmp_path: Path) -> None:
    ledger = open_ledger(tmp_path)
    [spec] = run_specs({"simulation": {"nodes": 4, "flows_per_node": 4, "steps": 2}}, replicates=1)
    register(ledger, "e", [spec])
    execute(ledger, spec)
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as db, db:
        db.execute("UPDATE metrics SET messages_delivered = messages_delivered + 1")
        keys = {copy_run(db, 1, run, str(run)) for run in range(2, MAX_RUNS + 6)}
    failed = validate_with_great_expectations(ledger, finished_runs(ledger, "e")).failed
    ledger.engine.dispose()
    assert {f.run_id for f in failed if f.expectation == "messages add up"} == keys | {spec.run_key}


def test_query_that_cannot_be_asked_is_an_error(
    ledger: Ledger, monkeypatch: pytest.MonkeyPatch
) -> None:
    wrong = Query("nothing", "SELECT run, step, detail FROM nowhere")
    rules = "quorumlab.sim_core.ledger.checks.validation.rules_of"
    monkeypatch.setattr(rules, lambda _: Rules(queries=(wrong,)))
    with pytest.raises(QuorumlabError, match="no such table: nowhere"):
        validate_with_great_expectations(ledger, finished_runs(ledger, "e")[:1])


def test_password_is_used_and_never_told(
    corrupted: Path,
    postgres: Postgres,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level("DEBUG")
    url = postgres.create()
    copy_ledger(corrupted, url)
    engine = create_engine(make_url(url).set(password="se${same}$"))
    ledger = Ledger(engine, CheckpointFolder(corrupted.parent))
    runs = finished_runs(ledger, "e")[:1]
    assert validate_with_great_expectations(ledger, runs).success
    monkeypatch.setattr(engine, "url", make_url(url).set(password="se${same}$", port=1))
    with pytest.raises(QuorumlabError, match=r":\*\*\*@") as failed:
        validate_with_great_expectations(ledger, runs)
    engine.dispose()
    told = "".join(traceback.format_exception(failed.value)) + caplog.text
    assert "{same}" not in told
    assert "%7Bsame%7D" not in told
