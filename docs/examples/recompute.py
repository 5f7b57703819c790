"""Recompute the hash chain of a run, as docs/reference/ledger.md describes it.

Usage: python recompute.py workspace/ledger.db START_OF_RUN_KEY
"""

import hashlib
import itertools
import sqlite3
import struct
import sys
from pathlib import Path

KINDS = ("alert", "proposal", "support", "vote", "decision", "metrics")


def sha256(content):
    """Return the hash as 32 bytes."""
    return hashlib.sha256(content).digest()


def digest_of_decisions(rows):
    """Rows are the columns of table decision from step on, in order of proposal."""
    records = b"".join(struct.pack("<IIBIIII", *row[:7]) + row[7] for row in rows)
    return sha256(b"decision" + struct.pack("<I", len(rows)) + records)


def digest_of_alerts(rows):
    """Rows are the columns of table alert from step on, in order of node and flow."""
    parts = [
        sha256(b"".join(struct.pack("<IIIfBqIIqB", *row) for row in block))
        for _, block in itertools.groupby(rows, key=lambda row: row[1] // 64)
    ]
    return sha256(b"alert" + struct.pack("<I", len(rows)) + b"".join(parts))


DECISIONS = (
    "SELECT step, proposal, outcome, accept, reject, abstain, registered, ballots "
    "FROM decision WHERE run = ? AND step = ? ORDER BY proposal"
)
ALERTS = (
    "SELECT step, node, flow, score, matched, timestamp, source_ip, destination_ip, "
    "bytes_transferred, protocol FROM alert WHERE run = ? AND step = ? ORDER BY node, flow"
)


def main(path, start):
    """Print the head of a run, or exit with the first mismatch."""
    database = sqlite3.connect(f"{Path(path).absolute().as_uri()}?mode=ro", uri=True)
    number, run_key, head, detail = database.execute(
        "SELECT id, run_key, head, detail FROM run WHERE run_key LIKE ? || '%' AND steps > 0",
        (start,),
    ).fetchone()
    kept = [("decision", DECISIONS, digest_of_decisions)]
    if detail in ("alerts", "all"):
        kept.append(("alert", ALERTS, digest_of_alerts))
    blocks = database.execute(
        "SELECT step, hash, digests FROM block WHERE run = ? ORDER BY step", (number,)
    ).fetchall()
    previous = sha256(bytes.fromhex(run_key))
    for step, stored, digests in blocks:
        for kind, query, digest in kept:
            rows = database.execute(query, (number, step)).fetchall()
            start = 32 * KINDS.index(kind)
            if digest(rows) != digests[start : start + 32]:
                sys.exit(f"step {step}: these are not the {kind}s that were hashed")
        previous = sha256(previous + struct.pack("<Q", step) + digests)
        if previous != stored:
            sys.exit(f"step {step}: the hash does not recompute")
    database.close()
    if previous.hex() != head:
        sys.exit("the head is not the last hash")
    print(f"{len(blocks)} blocks, head {head}")


main(*sys.argv[1:])
