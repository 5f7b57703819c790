"""Entries of the ledger: their encoding, their rows in the database, and the hash chain."""

from __future__ import annotations

import hashlib
import sqlite3
import struct
from itertools import pairwise
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra import numpy as hnp

from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.entries import (
    ENTRIES,
    KINDS,
    METRIC_VALUES,
    alert_parts,
    decision_dtype,
    digest,
    digest_step,
    join_alerts,
    make_entries,
    pack_ballots,
    proposal_dtype,
    unpack_ballots,
)
from quorumlab.sim_core.ledger.stored_runs.rows import entry_rows, pack_records
from quorumlab.sim_core.runs.steps.hash_chain import Block, chain_blocks, first_hash

N_VOTERS, N_FEATURES = 6, 3
RECORDS = {kind.name: kind for kind in ENTRIES}
DTYPES = {kind.name: kind.record for kind in ENTRIES} | {
    "proposal": proposal_dtype(N_FEATURES),
    "decision": decision_dtype(N_VOTERS),
}
RUN = 7
every_kind = pytest.mark.parametrize("kind", KINDS)


@st.composite
def entries_of_kind(draw: st.DrawFn, kind: str) -> Any:
    """Return entries with any bits that a run may write.

    SQLite stores -0.0 as 0, and NaN only in the fields that may be undefined.
    """
    dtype = DTYPES[kind]
    n = draw(st.integers(0, 4))
    raw = draw(st.binary(min_size=n * dtype.itemsize, max_size=n * dtype.itemsize))
    entries = np.frombuffer(raw, dtype=dtype).copy()
    for name in dtype.names or ():
        if dtype[name].kind == "f":
            values = entries[name]
            undefined = np.nan if name in METRIC_VALUES else 1.5
            entries[name] = np.where(np.isnan(values), undefined, np.where(values == 0, 0, values))
    return entries


@every_kind
def test_columns_of_a_table_are_the_fields_of_its_record(kind: str):
    columns = ENTRY_TABLES[kind].columns
    assert columns.keys() == ["run", *(DTYPES[kind].names or ())]
    keys = [column.name for column in ENTRY_TABLES[kind].primary_key.columns]
    assert keys == columns.keys()[: len(keys)]
    assert keys[:2] == ["run", "step"]
    nullable = {column.name for column in columns if column.nullable}
    assert nullable == (set(METRIC_VALUES) if kind == "metrics" else set())


@pytest.fixture(scope="module")
def database() -> Any:
    """Return an SQLite connection with the tables of all kinds, without their keys."""
    connection = sqlite3.connect(":memory:")
    for kind, table in ENTRY_TABLES.items():
        columns = ", ".join(f"{c.name} {c.type.compile()}" for c in table.columns)
        connection.execute(f"CREATE TABLE {kind} ({columns})")
    yield connection
    connection.close()


@every_kind
@given(data=st.data())
def test_entries_come_back_from_the_database_bit_for_bit(kind: str, database: Any, data: Any):
    entries = data.draw(entries_of_kind(kind))
    rows = list(entry_rows(RUN, entries))
    assert all(row[0] == RUN for row in rows)
    marks = ", ".join("?" * len(ENTRY_TABLES[kind].columns))
    database.execute(f"DELETE FROM {kind}")
    database.executemany(f"INSERT INTO {kind} VALUES ({marks})", rows)
    keys = ", ".join(column.name for column in ENTRY_TABLES[kind].primary_key)
    stored = database.execute(f"SELECT * FROM {kind} ORDER BY {keys}").fetchall()
    found = np.frombuffer(pack_records(RECORDS[kind], [row[1:] for row in stored]), DTYPES[kind])
    order = np.argsort(entries, order=keys.split(", ")[1:])
    assert found.tobytes() == entries[order].tobytes()


def test_records_are_packed_little_endian_and_as_documented():
    votes = make_entries(DTYPES["vote"], 2, step=3, proposal=[1, 258], node=[0, 5], ballot=[1, 2])
    records = struct.pack("<IIIB", 3, 1, 0, 1) + struct.pack("<IIIB", 3, 258, 5, 2)
    assert votes.tobytes() == records
    expected = hashlib.sha256(b"vote" + struct.pack("<I", 2) + records).digest()
    assert digest("vote", 2, records) == expected
    assert DTYPES["alert"].itemsize == struct.calcsize("<IIIfBqIIqB")
    assert DTYPES["proposal"].itemsize == struct.calcsize(f"<IIIIdBBh{2 * N_FEATURES}f")
    assert DTYPES["support"].itemsize == struct.calcsize("<III")
    assert DTYPES["decision"].itemsize == struct.calcsize("<IIBIIIIBB"), "6 seats: 2 bytes"
    assert DTYPES["metrics"].itemsize == struct.calcsize("<I29q5d")


def alerts_of(nodes: list[int]) -> Any:
    """Return a different alert for each of these nodes."""
    alerts = np.zeros(len(nodes), dtype=DTYPES["alert"])
    alerts["node"], alerts["flow"] = nodes, np.arange(len(nodes))
    return alerts


def test_alerts_of_64_nodes_are_hashed_together():
    alerts = alerts_of([0, 63, 63, 64, 200, 255, 256])
    raw, size = alerts.tobytes(), DTYPES["alert"].itemsize
    parts = [raw[: 3 * size], raw[3 * size : 4 * size], raw[4 * size : 6 * size], raw[6 * size :]]
    hashes = b"".join(hashlib.sha256(part).digest() for part in parts)
    expected = hashlib.sha256(b"alert" + struct.pack("<I", 7) + hashes).digest()
    assert digest("alert", 7, raw) == expected


@given(
    nodes=st.lists(st.integers(0, 500), max_size=40).map(sorted),
    cuts=st.lists(st.integers(0, 8), max_size=3).map(sorted),
)
def test_alerts_of_a_divided_network_have_the_same_digest(nodes: list[int], cuts: list[int]):
    alerts = alerts_of(nodes)
    edges = [0, *(64 * cut for cut in cuts), 64 * 8]
    batches = [
        alerts[(alerts["node"] >= first) & (alerts["node"] < last)]
        for first, last in pairwise(edges)
    ]
    parts = [part for batch in batches for part in alert_parts(batch)]
    assert join_alerts(parts) == digest("alert", len(alerts), alerts.tobytes())
    assert parts == alert_parts(alerts)


def block_of(entries: dict[str, Any], previous: bytes = b"\0" * 32, step: int = 1) -> Block:
    """Return the block over the entries of a step."""
    edges = {kind: np.array([0, len(rows)]) for kind, rows in entries.items()}
    (digests,) = digest_step(entries, edges, [alert_parts(entries["alert"])])
    (block,) = chain_blocks(previous, step, [b"".join(digests)])
    return block


def test_chain_is_as_documented():
    key = "ab" * 32
    assert first_hash(key) == hashlib.sha256(bytes.fromhex(key)).digest()
    empty = {kind: np.zeros(0, dtype=DTYPES[kind]) for kind in KINDS}
    block = block_of(empty, first_hash(key), 9)
    kinds = (b"alert", b"proposal", b"support", b"vote", b"decision", b"metrics")
    digests = b"".join(hashlib.sha256(kind + struct.pack("<I", 0)).digest() for kind in kinds)
    expected = hashlib.sha256(first_hash(key) + struct.pack("<Q", 9) + digests).digest()
    assert block.hash == expected
    assert (block.step, block.previous, block.digests) == (9, first_hash(key), digests)


@every_kind
@given(data=st.data())
def test_every_bit_of_every_entry_changes_the_hash(kind: str, data: Any):
    entries = data.draw(entries_of_kind(kind).filter(len))
    whole = {name: np.zeros(0, dtype=DTYPES[name]) for name in KINDS} | {kind: entries}
    before = block_of(whole)
    raw = bytearray(entries.tobytes())
    bit = data.draw(st.integers(0, 8 * len(raw) - 1))
    raw[bit // 8] ^= 1 << bit % 8
    changed = whole | {kind: np.frombuffer(bytes(raw), dtype=DTYPES[kind])}
    fewer = whole | {kind: entries[1:]}
    others = block_of(whole, b"\1" * 32), block_of(whole, step=2), *map(block_of, (changed, fewer))
    hashes = {block.hash for block in (before, *others)}
    assert len(hashes) == 5


@given(
    ballots=hnp.arrays(
        np.uint8, st.tuples(st.integers(0, 4), st.integers(1, 70)), elements=st.integers(0, 3)
    )
)
def test_packed_ballots_have_two_bits_per_seat(ballots: Any):
    packed = pack_ballots(ballots)
    n, n_seats = ballots.shape
    assert (packed.dtype, packed.shape) == (np.uint8, (n, -(-n_seats // 4)))
    assert unpack_ballots(packed, n_seats).tolist() == ballots.tolist()
    assert decision_dtype(n_seats)["ballots"].shape == packed.shape[1:]
