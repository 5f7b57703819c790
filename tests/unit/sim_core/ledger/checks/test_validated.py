"""Only runs that have not changed since their validation are spared the next one."""

from __future__ import annotations

import shutil
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest
from sqlalchemy import Table

from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.ledger.checks import validation
from quorumlab.sim_core.ledger.checks.validation import changed_runs, finished_runs
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import BLOCKS
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from tests.support.ledger.ledger_rows import one_bit_off, set_value


@pytest.fixture(scope="module")
def valid(make_spec, register, execute, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a ledger of two runs that have passed validation."""
    folder = tmp_path_factory.mktemp("valid")
    ledger = Ledger(open_engine(folder / "ledger.db"), CheckpointFolder(folder / "checkpoints"))
    specs = [make_spec(detail="all", adversary={"kind": "poisoner"}, replicate=r) for r in (0, 1)]
    register(ledger, *specs)
    for spec in specs:
        execute(ledger, spec)
    runs = finished_runs(ledger, "experiment")
    changed = changed_runs(ledger, runs)
    assert list(changed) == [1, 2]
    ledger.set_validated((run["id"], run["horizon"], changed[run["id"]]) for run in runs)
    ledger.dispose()
    return folder / "ledger.db"


@pytest.fixture
def database(valid: Path, tmp_path: Path) -> Iterator[sqlite3.Connection]:
    """Return a connection to a copy of the ledger."""
    path = shutil.copy(valid, tmp_path / "ledger.db")
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.row_factory = sqlite3.Row
        yield connection


@pytest.fixture
def changed(database: sqlite3.Connection, open_ledger) -> Callable[[], list[int]]:
    """Return a function that returns the runs that have changed since their validation."""
    ledger = open_ledger()
    return lambda: list(changed_runs(ledger, finished_runs(ledger, "experiment")))


@pytest.mark.parametrize("table", [BLOCKS, *ENTRY_TABLES.values()], ids=str)
def test_change_of_any_column_and_missing_rows_are_noticed(
    table: Table, database: sqlite3.Connection, changed: Callable[[], list[int]]
):
    assert changed() == []
    row = database.execute(f"SELECT * FROM {table} WHERE run = 2 ORDER BY step DESC").fetchone()
    for column in row.keys()[1:]:
        value = one_bit_off(row[column])
        set_value(database, table.name, row, column, value)
        assert changed() == [2], column
        set_value(database, table.name, {**row, column: value}, column, row[column])
    assert changed() == []
    database.execute(f"DELETE FROM {table} WHERE run = 2 AND step = ?", (row["step"],))
    assert changed() == [2]


@pytest.mark.parametrize(
    "change",
    [
        "seed = 2",
        "replicate = 7",
        "detail = 'votes'",
        "steps = 21",
        "head = 'abab'",
        "config = json_set(config, '$.consensus.vote_deadline', 9)",
    ],
)
def test_changed_row_of_a_run_is_noticed(
    change: str, database: sqlite3.Connection, changed: Callable[[], list[int]]
):
    database.execute(f"UPDATE run SET {change} WHERE id = 2")
    assert changed() == [2]


def test_changed_summary_is_noticed(database: sqlite3.Connection, changed: Callable[[], list[int]]):
    database.execute("UPDATE summary SET metrics = json_set(metrics, '$.f1', 0.125) WHERE run = 2")
    assert changed() == [2]


def test_changed_rules_apply_to_all_runs(
    changed: Callable[[], list[int]], monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(validation, "hash_of_rules", lambda _: "other rules")
    assert changed() == [1, 2]
