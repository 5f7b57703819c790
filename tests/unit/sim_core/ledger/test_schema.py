"""Ledgers of unknown versions of the program are refused."""

from __future__ import annotations

import sqlite3
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.errors import WorkspaceError
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.tables import HEAD


@pytest.mark.parametrize("version", [HEAD + 1, 5])
def test_ledger_of_an_unknown_version_is_refused_and_not_changed(
    tmp_path: Path, open_ledger, version: int
):
    open_ledger().dispose()
    path = tmp_path / "ledger.db"
    with closing(sqlite3.connect(path)) as connection:
        connection.execute(f"PRAGMA user_version = {version}")
    before = path.read_bytes()
    with pytest.raises(WorkspaceError, match=f"schema {version},"):
        open_engine(path)
    assert path.read_bytes() == before


def test_sqlite_without_returning_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 34, 1))
    monkeypatch.setattr(sqlite3, "sqlite_version", "3.34.1")
    with pytest.raises(WorkspaceError, match=r"needs SQLite 3\.35 or newer.* has 3\.34\.1"):
        open_engine(tmp_path / "ledger.db")
    assert not (tmp_path / "ledger.db").exists()


def test_new_ledger_waits_for_another_command_that_is_creating_it(tmp_path: Path):
    path = tmp_path / "ledger.db"
    with ThreadPoolExecutor() as pool, closing(sqlite3.connect(path)) as other:
        other.execute("BEGIN IMMEDIATE")
        opening = pool.submit(open_engine, path)
        wait([opening], timeout=0.5)
    opening.result().dispose()
    with closing(sqlite3.connect(path)) as database:
        assert database.execute("PRAGMA journal_mode").fetchone() == ("wal",)


def test_file_that_is_no_database_is_refused(tmp_path: Path):
    path = tmp_path / "ledger.db"
    path.write_bytes(b"this is not a database" * 100)
    with pytest.raises(WorkspaceError, match=r"ledger\.db"):
        open_engine(path)
