"""Transactions while the database is locked or the disk is full; addresses of databases."""

from __future__ import annotations

import logging
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from sqlalchemy import text
from sqlalchemy.exc import OperationalError

from quorumlab.sim_core.errors import ConfigurationError, LedgerFailed, LedgerFull, LedgerSlow
from quorumlab.sim_core.ledger.database.engine import open_engine, watch_queries
from quorumlab.sim_core.ledger.database.transactions import Database, kind_of
from quorumlab.sim_core.runs.simulate import simulate
from quorumlab.sim_core.settings import PostgresLedger, SqliteLedger


def test_transaction_is_repeated_until_the_database_is_free(
    ledger,
    register,
    make_spec,
    tmp_path: Path,
    caplog: pytest.LogCaptureFixture,
    monkeypatch: pytest.MonkeyPatch,
):
    register(ledger, make_spec())
    ledger.dispose()
    engine = open_engine(tmp_path / "ledger.db", SqliteLedger(lock_timeout_seconds=0.01))
    with closing(sqlite3.connect(tmp_path / "ledger.db", isolation_level=None)) as other:

        class EndOther(logging.Handler):
            def emit(self, _: logging.LogRecord) -> None:
                if other.in_transaction:
                    other.execute("COMMIT")

        monkeypatch.setattr(logging.getLogger("quorumlab.ledger"), "handlers", [EndOther()])
        other.execute("BEGIN IMMEDIATE")
        change = text("UPDATE experiment SET state = 'late'")
        Database(engine).write(lambda connection: connection.execute(change))
    engine.dispose()
    assert "database is locked" in caplog.text
    assert ledger.experiment("experiment").state == "late"


def test_run_goes_on_after_the_disk_was_full(ledger, register, make_spec, execute):
    spec = make_spec(detail="all", simulation={"flows_per_node": 200})
    register(ledger, spec)
    (claim,) = ledger.claim("experiment", [spec]).claims
    first, second, *_ = simulate(spec)
    ledger.commit(claim, first)
    with ledger.engine.connect() as connection:
        pages = connection.exec_driver_sql("PRAGMA page_count").scalar_one()
        connection.exec_driver_sql(f"PRAGMA max_page_count = {pages + 1}")
    with pytest.raises(LedgerFailed, match="full"):
        ledger.commit(claim, second)
    (row,) = ledger.runs_of("experiment")
    assert (row["steps"], row["state"]) == (4, "running")
    with ledger.engine.connect() as connection:
        connection.exec_driver_sql("PRAGMA max_page_count = 1000000")
    execute(ledger, spec)
    assert ledger.runs_of("experiment")[0]["state"] == "finished"


def test_full_disk_of_postgresql_is_recognised():
    class DiskFull(Exception):
        sqlstate = "53100"

    assert kind_of(OperationalError("INSERT", {}, DiskFull())) is LedgerFull


def test_slow_query_is_logged_with_its_plan_and_without_its_values(
    open_ledger, caplog: pytest.LogCaptureFixture
):
    ledger = open_ledger()
    watch_queries(ledger.engine, slow_seconds=0)
    with ledger.reading() as connection:
        connection.execute(text("SELECT 1 FROM run WHERE error = :e"), {"e": "secret"}).all()
    (message,) = (r.getMessage() for r in caplog.records if "FROM run WHERE" in r.getMessage())
    query, plan = message.split("\n", maxsplit=1)
    assert "secret" not in query
    assert "scan" in plan.lower()


def test_query_that_is_stopped_is_logged(tmp_path: Path, caplog: pytest.LogCaptureFixture):
    settings = SqliteLedger(statement_timeout_seconds=0.05)
    database = Database(open_engine(tmp_path / "ledger.db", settings))
    watch_queries(database.engine, slow_seconds=0.01)
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"
    with pytest.raises(LedgerSlow, match="statement_timeout"), database.reading() as connection:
        connection.execute(text(endless))
    database.dispose()
    assert f"{endless} (stopped)" in caplog.text


def test_ledger_in_postgresql_needs_an_address(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.delenv("QUORUMLAB_LEDGER_URL", raising=False)
    with pytest.raises(ConfigurationError, match=r"ledger\.url"):
        open_engine(Path("unused"), PostgresLedger())
    monkeypatch.setenv("QUORUMLAB_LEDGER_URL", "postgresql://me:secret@localhost/ledger")
    with pytest.raises(ConfigurationError, match="QUORUMLAB_LEDGER_URL") as refused:
        open_engine(Path("unused"), PostgresLedger())
    assert "secret" not in str(refused.value)


@pytest.mark.parametrize(
    "url", ["mysql://a@b/c", "postgresql://host", "no address", "postgresql://a:b@c/d"]
)
def test_address_that_is_none_or_holds_a_password_is_refused(url: str):
    with pytest.raises(ValueError, match=r"postgresql|password"):
        PostgresLedger(url=url)


def test_reading_after_dispose_leaves_no_connection_open(tmp_path) -> None:
    database = Database(open_engine(tmp_path / "ledger.db"))
    database.dispose()
    with database.reading() as connection:
        assert connection.exec_driver_sql("SELECT count(*) FROM run").scalar() == 0
    assert not (tmp_path / "ledger.db-wal").exists()  # SQLite removes it with the last connection
