"""The page about the ledger is enough to recompute its hashes."""

from __future__ import annotations

import hashlib
import itertools
import json
import sqlite3
import struct
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from tests.support.docs.pages import ROOT
from tests.support.ledger.ledger_tools import execute, open_ledger, register, run_specs

PAGE = ROOT / "docs" / "reference" / "ledger.md"
KINDS = ("alert", "proposal", "support", "vote", "decision", "metrics")
FORMATS = {
    "support": "<III",
    "vote": "<IIIB",
    "metrics": "<I29q5d",
    "proposal": "<IIIIdBBh",
    "decision": "<IIBIIII",
}


@pytest.fixture
def database(make_config: Callable[..., NetworkConfig], tmp_path: Path) -> Path:
    """Return a ledger with all entries of one run."""
    config = make_config(simulation={"nodes": 70}, adversary={"kind": "flipper", "share": 0.25})
    (spec,) = run_specs(config.model_dump(mode="json"), replicates=1, detail="all")
    ledger = open_ledger(tmp_path)
    register(ledger, "documented", [spec])
    execute(ledger, spec)
    ledger.dispose()
    return tmp_path / "ledger.db"


@pytest.fixture
def connection(database: Path) -> Iterator[sqlite3.Connection]:
    with closing(sqlite3.connect(database)) as found:
        yield found


def test_example_recomputes_the_head_and_notices_a_change(
    database: Path, connection: sqlite3.Connection
) -> None:
    example = ROOT / "docs" / "examples" / "recompute.py"
    # Without any package but Python's own.
    argv = [sys.executable, "-I", "-S", str(example), str(database), ""]
    ((head,),) = connection.execute("SELECT head FROM run")
    assert head in subprocess.run(argv, capture_output=True, text=True, check=True).stdout
    connection.execute("UPDATE alert SET flow = flow + 40 WHERE node = 69")
    connection.commit()
    changed = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert changed.returncode == 1
    assert "alert" in changed.stderr


@pytest.mark.parametrize("kind", FORMATS)
def test_formats_of_the_page_give_the_stored_digests(
    connection: sqlite3.Connection, kind: str
) -> None:
    assert FORMATS[kind] in PAGE.read_text("utf-8")
    keys = ", ".join(column.name for column in ENTRY_TABLES[kind].primary_key.columns)
    rows = connection.execute(f"SELECT * FROM {kind} ORDER BY {keys}").fetchall()
    assert rows
    for step, group in itertools.groupby(rows, key=lambda row: row[1]):
        records = [record(FORMATS[kind], row[1:]) for row in group]
        content = kind.encode() + struct.pack("<I", len(records)) + b"".join(records)
        ((digests,),) = connection.execute("SELECT digests FROM block WHERE step = ?", (step,))
        start = 32 * KINDS.index(kind)
        assert digests[start : start + 32] == hashlib.sha256(content).digest()


def record(layout: str, row: tuple[object, ...]) -> bytes:
    """Return a row's bytes: NULL is a NaN, and BLOBs follow the numbers."""
    numbers = [float("nan") if v is None else v for v in row if not isinstance(v, bytes)]
    return struct.pack(layout, *numbers) + b"".join(v for v in row if isinstance(v, bytes))


def test_run_key_follows_from_the_columns_of_the_page(connection: sqlite3.Connection) -> None:
    ((key, config, model, replicate, seed),) = connection.execute(
        "SELECT run_key, config, model_version, replicate, seed FROM run"
    )
    value = {"config": json.loads(config), "model": model, "replicate": replicate, "seed": seed}
    text = json.dumps(value, sort_keys=True, separators=(",", ":"))
    assert hashlib.sha256(text.encode()).hexdigest() == key
