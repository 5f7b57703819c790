"""The validation accepts what runs write, and finds each corruption of a ledger."""

from __future__ import annotations

import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.built_in.adapter.checks import QUERIES
from quorumlab.sim_core.built_in.adapter.comparisons import summary
from quorumlab.sim_core.built_in.adapter.model import NETWORK
from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.ledger.checks.expectations import rules_of
from quorumlab.sim_core.ledger.checks.validation import finished_runs, validate_runs
from quorumlab.sim_core.ledger.checks.validation_report import (
    Failure,
    ValidationReport,
    render_html,
)
from quorumlab.sim_core.ledger.stored_runs.rows import insert_rows
from tests.support.ledger.corruptions import (
    CHAIN,
    CORRUPTIONS,
    PLAIN,
    WRONG_TYPES,
    corrupt,
    key_of,
    make_ledger,
)
from tests.support.ledger.ledger_tools import execute, open_ledger, rechain, register, run_specs

RULES = rules_of(NETWORK)
ALL = CORRUPTIONS | WRONG_TYPES


def validate(database: Path, experiment: str = "e") -> ValidationReport:
    ledger = open_ledger(database.parent)
    try:
        return validate_runs(ledger, finished_runs(ledger, experiment))
    finally:
        ledger.engine.dispose()


@pytest.fixture(scope="module")
def sound(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a ledger as runs write it."""
    return make_ledger(tmp_path_factory.mktemp("sound"))


@pytest.fixture(scope="module")
def found(sound: Path, tmp_path_factory: pytest.TempPathFactory) -> dict[str, dict[str, str]]:
    """Return the broken rules of each run of a corrupted ledger, with their details."""
    failures: dict[str, dict[str, str]] = {}
    for failure in validate(corrupt(sound, tmp_path_factory.mktemp("corrupt"), ALL)).failed:
        failures.setdefault(failure.run_id, {})[failure.expectation] = failure.detail
    return failures


def test_what_runs_write_is_valid(sound: Path) -> None:
    report = validate(sound)
    assert (report.success, report.expectations, report.failed) == (True, RULES.names, ())
    assert RULES.tables.keys() == set(RULES.names)
    assert validate(sound, "another experiment") == ValidationReport(True, (), ())
    with closing(sqlite3.connect(sound)) as db:
        outcomes = db.execute("SELECT DISTINCT outcome FROM decision ORDER BY 1").fetchall()
    assert outcomes == [(1,), (2,), (3,)], "some outcomes were not validated"


@pytest.mark.parametrize("name", ALL)
def test_corruption_is_found(found: dict[str, dict[str, str]], name: str) -> None:
    broken = found[key_of(name)]
    assert ALL[name].rule in broken
    assert (CHAIN in broken) == (not ALL[name].rehash)


def test_corruptions_break_every_rule_and_no_other_run(found: dict[str, dict[str, str]]) -> None:
    assert {corruption.rule for corruption in ALL.values()} == set(RULES.names)
    assert set(found) == {key_of(name) for name in ALL}


@pytest.mark.parametrize("name", [name for name in ALL if "metrics that fit" in name])
def test_consistent_corruption_breaks_one_rule(found: dict[str, dict[str, str]], name: str) -> None:
    assert list(found[key_of(name)]) == [ALL[name].rule]


@pytest.mark.parametrize(
    ("name", "place"),
    [
        ("wrong number of pending proposals", "step 8"),
        ("vote on nothing", "proposal 99"),
        ("one message too many in each step", "(and 29 more)"),
    ],
)
def test_failure_names_the_place(found: dict[str, dict[str, str]], name: str, place: str) -> None:
    assert place in found[key_of(name)][ALL[name].rule]


def test_every_metric_of_the_summary_is_compared(sound: Path) -> None:
    ledger = open_ledger(sound.parent)
    run = ledger.runs_of("e")[0]
    metrics = {
        "precision",
        "recall",
        "f1",
        "mcc",
        "benign_blocked_share",
        "decision_steps",
        "true_confirmations",
        "false_confirmations",
        "rejections",
        "expirations",
        "messages_sent",
        "messages_lost",
        "bytes_sent",
        "missed",
        "benign_blocked",
    }
    run.summary.update(dict.fromkeys(metrics, 1e6))
    with ledger.reading() as connection:
        wrong = {place.at for place in summary(connection, run) if place.expected != place.found}
    ledger.engine.dispose()
    assert wrong == {f"summary {metric}" for metric in metrics}


def test_steps_after_the_horizon_of_an_experiment_are_ignored(tmp_path: Path) -> None:
    ledger = open_ledger(tmp_path)
    for steps in (20, 30):
        [spec] = run_specs(
            {**PLAIN, "simulation": {**PLAIN["simulation"], "steps": steps}}, replicates=1
        )
        register(ledger, f"{steps} steps", [spec])
        execute(ledger, spec, f"{steps} steps")
    ledger.engine.dispose()
    database = tmp_path / "ledger.db"
    with closing(sqlite3.connect(database)) as db, db:
        for change in (
            "metrics SET messages_sent = messages_sent + 1, alerts = alerts + 1",
            "decision SET registered = 99, outcome = 4 - outcome",
            "vote SET node = node + 12",
        ):
            assert db.execute(f"UPDATE {change} WHERE step >= 20").rowcount
    rechain(database, spec.run_key)
    assert validate(database, "20 steps").success
    assert not validate(database, "30 steps").success


def test_page_shows_failures_and_escapes_them() -> None:
    failure = Failure("messages add up", "ab" * 32, "step 3, <b>7</b>")
    page = render_html(ValidationReport(False, (failure.expectation,), (failure,)), "<mine>")
    for text in ("&lt;mine&gt;", "step 3, &lt;b&gt;7&lt;/b&gt;", "ab" * 32):
        assert text in page
    assert not re.search(r"https?:|src=|@import|<script|<mine>|<b>", page)


def test_work_of_validation_grows_with_the_rows_and_not_faster(tmp_path: Path) -> None:
    def instructions_per_row(n: int) -> float:
        """Return the work for a proposal with 10 votes and a decision in each of n steps."""
        ledger = open_ledger(tmp_path / str(n))
        register(ledger, "e", run_specs({"simulation": {"steps": n}}, replicates=1))
        rows = {
            "proposal": [(1, s, s, 0, 1, 0.5, 0, 1, 0, b"", b"") for s in range(n)],
            "vote": [(1, s, s, node, 1) for s in range(n) for node in range(10)],
            "decision": [(1, s, s, 1, 10, 0, 0, 50, b"") for s in range(n)],
        }
        counted = []
        with ledger.engine.begin() as connection:
            for kind, values in rows.items():
                insert_rows(connection, ENTRY_TABLES[kind], values)
            driver = connection.connection.driver_connection
            driver.set_progress_handler(lambda: counted.append(100), 100)  # of SQLite's machine
            for query in QUERIES:
                batch = f"({RULES.batch(ledger.runs_of('e'))})"
                connection.exec_driver_sql(query.by_run.format(batch=batch)).all()
        ledger.dispose()
        return sum(counted) / n

    assert instructions_per_row(1_600) < 1.5 * instructions_per_row(200)
