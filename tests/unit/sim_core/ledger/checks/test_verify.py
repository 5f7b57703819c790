"""Verification finds each change of a run's stored rows and names the place."""

from __future__ import annotations

import shutil
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import Table

from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.entries import KINDS
from quorumlab.sim_core.ledger.checks.verify import verify_run
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import BLOCKS
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.runs.steps.hash_chain import HASH_BYTES, block_hash
from tests.support.ledger.ledger_rows import one_bit_off, set_value

Find = Callable[[], tuple[int, str] | None]


@pytest.fixture(scope="module")
def valid(make_spec, register, execute, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the ledger of a finished run with entries of all kinds."""
    folder = tmp_path_factory.mktemp("valid")
    spec = make_spec(detail="all", adversary={"kind": "poisoner"}, simulation={"nodes": 10})
    ledger = Ledger(open_engine(folder / "ledger.db"), CheckpointFolder(folder / "checkpoints"))
    register(ledger, spec)
    execute(ledger, spec)
    ledger.dispose()
    return folder / "ledger.db"


@pytest.fixture
def find(valid: Path, tmp_path: Path, open_ledger) -> Find:
    """Return a function that verifies a copy of the run and returns step and entry of a break."""
    shutil.copy(valid, tmp_path / "ledger.db")
    ledger = open_ledger()

    def verify() -> tuple[int, str] | None:
        (run,) = ledger.runs_of("experiment")
        found = verify_run(ledger, run)
        if found is None:
            return None
        assert found.run_key == run["run_key"]
        return found.step, found.entry

    assert verify() is None
    return verify


@pytest.fixture
def database(find: Find, tmp_path: Path) -> Iterator[sqlite3.Connection]:
    """Return a connection that changes the copy without the program."""
    with closing(sqlite3.connect(tmp_path / "ledger.db", isolation_level=None)) as connection:
        connection.row_factory = sqlite3.Row
        yield connection


@pytest.mark.parametrize("kind", KINDS)
def test_change_of_any_column_of_an_entry_is_found(
    kind: str, find: Find, database: sqlite3.Connection
):
    rows = database.execute(f"SELECT * FROM {kind} ORDER BY step").fetchall()
    row = rows[len(rows) // 2]
    for column in row.keys()[2:]:
        changed = one_bit_off(row[column])
        set_value(database, kind, row, column, changed)
        assert find() == (row["step"], kind), column
        set_value(database, kind, {**row, column: changed}, column, row[column])
    assert find() is None


@pytest.mark.parametrize("column", ["previous", "hash"])
def test_change_of_a_hash_is_found(column: str, find: Find, database: sqlite3.Connection):
    row = database.execute("SELECT * FROM block WHERE step = 5").fetchone()
    set_value(database, "block", row, column, one_bit_off(row[column]))
    assert find() == (5, "block")


def with_digest(digests: bytes, kind: str, digest: bytes) -> bytes:
    """Return the digests of a block with another one of a kind."""
    at = HASH_BYTES * KINDS.index(kind)
    return digests[:at] + digest + digests[at + HASH_BYTES :]


@pytest.mark.parametrize("kind", KINDS)
def test_change_of_the_digest_of_any_kind_is_found(
    kind: str, find: Find, database: sqlite3.Connection
):
    row = database.execute("SELECT * FROM block WHERE step = 5").fetchone()
    set_value(database, "block", row, "digests", with_digest(row["digests"], kind, b"\1" * 32))
    assert find() == (5, kind)


@pytest.mark.parametrize("table", [BLOCKS, *ENTRY_TABLES.values()], ids=str)
def test_missing_and_additional_rows_are_found(
    table: Table, find: Find, database: sqlite3.Connection
):
    names = table.columns.keys()
    columns, copied = ", ".join(names), ", ".join(names).replace("step", "?", 1)
    (last,) = database.execute(f"SELECT max(step) FROM {table}").fetchone()
    insert = f"INSERT INTO {table} ({columns}) SELECT {copied} FROM {table} WHERE step = ? LIMIT 1"
    for step in (-1, 12, 5_000):
        database.execute(insert, (step, last))
        assert find() == (step, table.name)
        database.execute(f"DELETE FROM {table} WHERE step = ?", (step,))
    assert find() is None
    database.execute(f"DELETE FROM {table} WHERE step = ?", (last,))
    assert find() == (last, table.name)


@pytest.mark.parametrize(
    ("table", "column", "value"),
    [
        ("vote", "ballot", 300),
        ("vote", "ballot", -1),
        ("vote", "ballot", "accept"),
        ("metrics", "tp", 1.5),
        ("metrics", "auroc", "high"),
        ("proposal", "centroid", b"short"),
        ("proposal", "centroid", "x" * 32),
        ("decision", "ballots", "xxx"),
        ("block", "hash", "text"),
        ("block", "digests", b"short"),
        ("block", "digests", 5),
    ],
)
def test_value_of_another_type_is_a_break_and_no_crash(
    table: str, column: str, value: Any, find: Find, database: sqlite3.Connection
):
    row = database.execute(f"SELECT * FROM {table} LIMIT 1").fetchone()
    set_value(database, table, row, column, value)
    assert find() == (row["step"], table)


def test_rewritten_last_block_is_found_by_the_stored_heads(
    find: Find, database: sqlite3.Connection
):
    """Whoever recomputes all hashes still gets another head."""
    row = database.execute("SELECT * FROM block WHERE step = 11").fetchone()
    database.execute("DELETE FROM alert WHERE step = 11")
    database.execute("UPDATE run SET detail = 'votes'")  # alerts are not kept then
    digests = with_digest(row["digests"], "alert", b"\1" * 32)
    forged = block_hash(row["previous"], 11, digests)
    set_value(database, "block", row, "digests", digests)
    assert find() == (11, "block")
    set_value(database, "block", row, "hash", forged)
    assert find() == (11, "head")
    database.execute("UPDATE run SET head = ?", (forged.hex(),))
    assert find() == (11, "head"), "the summary has the right head"


def test_chain_that_begins_anew_in_the_middle_is_found(find: Find, database: sqlite3.Connection):
    """All hashes recompute, and head and summary match."""
    previous = b"\0" * 32
    for row in database.execute("SELECT * FROM block WHERE step >= 5 ORDER BY step").fetchall():
        set_value(database, "block", row, "previous", previous)
        previous = block_hash(previous, row["step"], row["digests"])
        set_value(database, "block", row, "hash", previous)
        change = "UPDATE summary SET head = ? WHERE horizon = ?"
        database.execute(change, (previous.hex(), row["step"] + 1))
    database.execute("UPDATE run SET head = ?", (previous.hex(),))
    assert find() == (5, "block")


@pytest.mark.parametrize(
    ("change", "place"),
    [
        ("UPDATE summary SET head = 'beef'", (3, "head")),
        ("UPDATE run SET seed = seed + 1", (0, "run")),
        ("UPDATE run SET replicate = 7", (0, "run")),
        ("UPDATE run SET config = json_set(config, '$.consensus.min_turnout', 0.25)", (0, "run")),
        ("UPDATE run SET head = 'beef'", (11, "head")),
        ("UPDATE run SET steps = 13", (12, "block")),
        ("UPDATE run SET detail = 'everything'", (0, "run")),
    ],
)
def test_changed_row_of_a_run_is_found(
    change: str, place: tuple[int, str], find: Find, database: sqlite3.Connection
):
    database.execute(change)
    assert find() == place


@pytest.mark.parametrize("at_once", [1, 5])
def test_long_runs_are_verified_in_parts(
    at_once: int, find: Find, database: sqlite3.Connection, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("quorumlab.sim_core.ledger.checks.verify.ROWS_AT_ONCE", at_once)
    assert find() is None
    for step in range(12):
        database.execute("UPDATE metrics SET tp = tp + 1 WHERE step = ?", (step,))
        assert find() == (step, "metrics")
        database.execute("UPDATE metrics SET tp = tp - 1 WHERE step = ?", (step,))
