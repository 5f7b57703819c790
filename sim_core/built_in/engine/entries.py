"""The network's ledger entries and their digests.

A step's entries of each kind are packed as little-endian records in key order. Alerts are first
hashed per non-empty block of 64 nodes, and the digest covers those hashes.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import BLOCK_NODES
from quorumlab.sim_core.model_interface.entries import Entries, EntryKind, digest_records

KINDS = ("alert", "proposal", "support", "vote", "decision", "metrics")
KEPT: dict[str, frozenset[str]] = {
    "decisions": frozenset({"proposal", "support", "decision", "metrics"}),
    "votes": frozenset({"proposal", "support", "decision", "metrics", "vote"}),
    "alerts": frozenset({"proposal", "support", "decision", "metrics", "alert"}),
    "all": frozenset(KINDS),
}
"""Kinds whose rows are kept, by `ledger.detail`."""

ALERT = np.dtype(
    [
        ("step", "<u4"),
        ("node", "<u4"),
        ("flow", "<u4"),
        ("score", "<f4"),
        ("matched", "u1"),
        ("timestamp", "<i8"),
        ("source_ip", "<u4"),
        ("destination_ip", "<u4"),
        ("bytes_transferred", "<i8"),
        ("protocol", "u1"),
    ]
)
SUPPORT = np.dtype([("step", "<u4"), ("proposal", "<u4"), ("node", "<u4")])
VOTE = np.dtype([("step", "<u4"), ("proposal", "<u4"), ("node", "<u4"), ("ballot", "u1")])
METRIC_COUNTS = (
    "tp",
    "fp",
    "tn",
    "fn",
    "honest_tp",
    "honest_fp",
    "honest_tn",
    "honest_fn",
    "benign_blocked",
    "alerts",
    "proposals",
    "supports",
    "votes_accept",
    "votes_reject",
    "votes_abstain",
    "confirmed",
    "rejected",
    "expired",
    "true_confirmations",
    "false_confirmations",
    "decision_steps",
    "pending",
    "infected",
    "messages_sent",
    "messages_delivered",
    "messages_lost",
    "messages_in_flight",
    "bytes_sent",
    "nodes_up",
)
METRIC_VALUES = (
    "auroc",
    "blacklist_coverage",
    "immunity_share",
    "reputation_honest",
    "reputation_dishonest",
)
METRICS = np.dtype(
    [("step", "<u4")] + [(n, "<i8") for n in METRIC_COUNTS] + [(n, "<f8") for n in METRIC_VALUES]
)

MAX_COUNT = 10**15
"""Upper bound on per-step counts, to guard their sums against overflow."""


def proposal_dtype(n_features: int) -> np.dtype[np.void]:
    """Return the record type of a proposal: proposer, signature and ground truth."""
    return np.dtype(
        [
            ("step", "<u4"),
            ("proposal", "<u4"),
            ("proposer", "<u4"),
            ("n_support", "<u4"),
            ("confidence", "<f8"),
            ("protocol", "u1"),
            ("is_true", "u1"),
            ("family", "<i2"),
            ("centroid", "<f4", (n_features,)),
            ("scale", "<f4", (n_features,)),
        ]
    )


def decision_dtype(n_voters: int) -> np.dtype[np.void]:
    """Return the record type of a decision: outcome, tallies and ballots at 2 bits per seat."""
    return np.dtype(
        [
            ("step", "<u4"),
            ("proposal", "<u4"),
            ("outcome", "u1"),
            ("accept", "<u4"),
            ("reject", "<u4"),
            ("abstain", "<u4"),
            ("registered", "<u4"),
            ("ballots", "u1", (-(-n_voters // 4),)),
        ]
    )


ENTRIES = (
    EntryKind("alert", ALERT, ("step", "node", "flow")),
    EntryKind("proposal", proposal_dtype(n_features=1), ("step", "proposal")),
    EntryKind("support", SUPPORT, ("step", "proposal", "node")),
    EntryKind("vote", VOTE, ("step", "proposal", "node")),
    EntryKind("decision", decision_dtype(n_voters=1), ("step", "proposal")),
    EntryKind("metrics", METRICS, ("step",), optional=METRIC_VALUES),
)
"""Kinds of entries, in the order of KINDS."""


def entry_dtypes(n_voters: int, n_features: int) -> dict[str, np.dtype[np.void]]:
    """Return the record of each kind."""
    sized = {"proposal": proposal_dtype(n_features), "decision": decision_dtype(n_voters)}
    return {kind.name: kind.record for kind in ENTRIES} | sized


def make_entries(dtype: np.dtype[np.void], n: int, **columns: Any) -> Entries:
    """Return `n` records with these columns; every field must be given."""
    entries = np.zeros(n, dtype=dtype)
    assert set(columns) == set(dtype.names or ()), set(columns) ^ set(dtype.names or ())
    for name, values in columns.items():
        entries[name] = values
    return entries


def pack_ballots(ballots: NDArray[np.uint8]) -> NDArray[np.uint8]:
    """Return ballots `[n, n_seats]` at 2 bits each, seat 0 in the lowest bits of byte 0.

    >>> pack_ballots(np.array([[1, 2, 3, 0, 1]], dtype=np.uint8)).tolist()
    [[57, 1]]
    """
    n, n_seats = ballots.shape
    bits = np.unpackbits(ballots[..., None], axis=2, count=2, bitorder="little")
    return np.packbits(bits.reshape(n, 2 * n_seats), axis=1, bitorder="little")


def unpack_ballots(packed: NDArray[np.uint8], n_seats: int) -> NDArray[np.uint8]:
    """Return ballots `[n, n_seats]` from their packed form.

    >>> unpack_ballots(np.array([[57, 1]], dtype=np.uint8), 5).tolist()
    [[1, 2, 3, 0, 1]]
    """
    bits = np.unpackbits(packed, axis=1, count=2 * n_seats, bitorder="little")
    return bits[:, ::2] | bits[:, 1::2] << np.uint8(1)


def alert_parts(alerts: Entries, replicate: NDArray[np.int64] | int = 0) -> list[tuple[bytes, int]]:
    """Return the SHA-256 and alert count of each non-empty node block, in order.

    Each partition hashes its own alerts, and `join_alerts` combines the results.
    A node block never spans two replicates.
    """
    block = alerts["node"] // BLOCK_NODES + (np.int64(replicate) << 32)
    edges = [0, *(np.flatnonzero(np.diff(block)) + 1).tolist(), len(alerts)]
    size, records = alerts.itemsize, alerts.tobytes()
    return [
        (hashlib.sha256(records[start * size : stop * size]).digest(), stop - start)
        for start, stop in pairwise(edges)
        if stop > start
    ]


def join_alerts(parts: Sequence[tuple[bytes, int]]) -> bytes:
    """Return the digest of a step's alerts from those of its blocks of nodes."""
    return digest_records("alert", sum(n for _, n in parts), b"".join(part for part, _ in parts))


def digest(kind: str, n: int, records: bytes) -> bytes:
    """Return the digest of one kind's entries of one step, from their `n` records."""
    if kind == "alert":
        return join_alerts(alert_parts(np.frombuffer(records, dtype=ALERT)))
    return digest_records(kind, n, records)


def digest_step(
    entries: Mapping[str, Entries],
    edges: Mapping[str, NDArray[np.int64]],
    parts: Sequence[Sequence[tuple[bytes, int]]],
) -> list[tuple[bytes, ...]]:
    """Return the digests of a step's entries for each replicate, in the order of KINDS.

    `edges` has each replicate's offsets into the entries `[n_replicates + 1]`. `parts` has each
    replicate's `alert_parts`, since the alerts themselves may be in another process.
    """
    digests = [[join_alerts(own) for own in parts]]
    for kind in KINDS[1:]:
        size, records = entries[kind].itemsize, entries[kind].tobytes()
        digests.append(
            [
                digest_records(kind, stop - start, records[start * size : stop * size])
                for start, stop in pairwise(edges[kind].tolist())
            ]
        )
    return list(zip(*digests, strict=True))
