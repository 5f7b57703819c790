"""Build test ledgers from real runs and tamper with them."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any

from sqlalchemy import update

from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.entries import ENTRIES, KEPT, digest
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.ledger.database.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.stored_runs.attempts import empty_attempts
from quorumlab.sim_core.ledger.stored_runs.rows import pack_records
from quorumlab.sim_core.ledger.tables import EXPERIMENT_RUNS, Experiment
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.runs.planning.plan import run_key
from quorumlab.sim_core.runs.simulate import RunSpec, simulate
from quorumlab.sim_core.runs.steps.hash_chain import HASH_BYTES, block_hash, first_hash


def open_ledger(folder: Path) -> Ledger:
    """Return the ledger in a folder, a new one if there is none."""
    folder.mkdir(parents=True, exist_ok=True)
    return Ledger(open_engine(folder / "ledger.db"), CheckpointFolder(folder / "checkpoints"))


def run_specs(
    config: Mapping[str, Any], *, replicates: int = 2, detail: str = "all"
) -> list[RunSpec]:
    """Return the runs of one configuration."""
    model = NetworkConfig.model_validate(config)
    return [
        RunSpec(run_key(model, 1, number), model, seed=1, replicate=number, detail=detail)
        for number in range(replicates)
    ]


def register(ledger: Ledger, name: str, specs: Sequence[RunSpec]) -> None:
    """Write an experiment of these runs."""
    experiment = Experiment(
        name=name,
        key=name,
        state="running",
        config={},
        points=[],
        environment={},
        created_at=0,
        updated_at=0,
    )
    ledger.register(experiment, [(0, spec) for spec in specs])


def execute(ledger: Ledger, spec: RunSpec, name: str | None = None) -> None:
    """Simulate a registered run up to its horizon, by default for the latest experiment."""
    [claim] = ledger.claim(name or ledger.experiments()[0].name, [spec]).claims
    checkpoint = ledger._checkpoints.read(claim.checkpoints[0]) if claim.checkpoints else None
    for segment in simulate(spec, checkpoint):
        ledger.commit(claim, segment)


def leave_unfinished(ledger: Ledger, run: int, state: str = "planned", error=None) -> None:
    """Make a run look as if its commands had never got a step of it."""
    links = update(EXPERIMENT_RUNS).where(EXPERIMENT_RUNS.c.run == run)
    ledger.write(lambda connection: empty_attempts(connection, [run]))
    ledger.execute(links.values(run_state=state, run_error=error, steps_done=0, ledger_head=None))


def rechain(database: Path, run_id: str, *, with_links: bool = True) -> None:
    """Recompute a run's hashes after its rows were changed, as an attacker could.

    Updates the digests of stored kinds, all block hashes, and the heads of the run, its summaries and links.
    """
    with closing(sqlite3.connect(database)) as db, db:
        rechain_in(db, run_id, with_links=with_links)


def rechain_in(db: sqlite3.Connection, run_id: str, *, with_links: bool = True) -> None:
    """Do the same within an open transaction."""
    run, detail = db.execute("SELECT id, detail FROM run WHERE run_key = ?", (run_id,)).fetchone()
    previous = first_hash(run_id)
    blocks = db.execute("SELECT step, digests FROM block WHERE run = ? ORDER BY step", (run,))
    for step, stored in blocks.fetchall():
        digests = [stored[at : at + HASH_BYTES] for at in range(0, len(stored), HASH_BYTES)]
        for place, kind in enumerate(ENTRIES):
            if kind.name in KEPT[detail]:
                rows = db.execute(_query_of_step(kind.name), (run, step)).fetchall()
                digests[place] = digest(kind.name, len(rows), pack_records(kind, rows))
        following = block_hash(previous, step, b"".join(digests))
        db.execute(
            "UPDATE block SET previous = ?, hash = ?, digests = ? WHERE run = ? AND step = ?",
            (previous, following, b"".join(digests), run, step),
        )
        previous = following
        db.execute(
            "UPDATE summary SET head = ? WHERE run = ? AND horizon = ?",
            (previous.hex(), run, step + 1),
        )
        db.execute(
            "UPDATE experimentrun SET ledger_head = ? WHERE run = ? AND steps_done = ? AND ?",
            (previous.hex(), run, step + 1, with_links),
        )
    db.execute("UPDATE run SET head = ? WHERE id = ?", (previous.hex(), run))


@cache
def _query_of_step(kind: str) -> str:
    names = ", ".join(column.name for column in list(ENTRY_TABLES[kind].columns)[1:])
    order = ", ".join(column.name for column in ENTRY_TABLES[kind].primary_key.columns)
    return f"SELECT {names} FROM {kind} WHERE run = ? AND step = ? ORDER BY {order}"
