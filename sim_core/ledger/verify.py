"""Recompute the hash chains of runs from the database and the documented encoding alone."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import groupby
from operator import itemgetter
from typing import Any

from sqlalchemy import select

from quorumlab.sim_core.config.ledger import DETAILS
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.row_checks import model_of
from quorumlab.sim_core.ledger.rows import Row, pack_records
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import RUNS, SUMMARIES, row_tables
from quorumlab.sim_core.messages import shown
from quorumlab.sim_core.runs.hash_chain import HASH_BYTES, block_hash, first_hash
from quorumlab.sim_core.simulation import STEP_METRIC, EntryKind, Model

Columns = Mapping[str, Any]
"""A row of the table `run`, unchecked."""
MAX_RUNS, MAX_STEPS = 200, 10_000
"""Maximum runs and total steps per read transaction."""
ROWS_AT_ONCE = 1_000
"""`yield_per` of large reads: without it, PostgreSQL's client holds all rows in memory."""


@dataclass(frozen=True)
class Break:
    """The first mismatch in a run's hash chain."""

    run_key: str
    step: int
    entry: str
    """Kind of the entries whose digest differs, `block`, `head` or `run`."""
    message: str


def verify_run(ledger: Ledger, run: Columns) -> Break | None:
    """Return the first break of a run, see `verify_runs`."""
    return _verify(ledger, [run["id"]]).get(run["id"])


def verify_runs(ledger: Ledger, runs: Iterable[Run]) -> dict[int, Break]:
    """Return the first break of each run whose hash chain is invalid, by run id.

    Recomputes the run key from configuration, seed and replicate, the digests of stored entry kinds
    from their rows, and every block hash up to the head. Digests of other kinds are trusted. Each
    run is read again from a consistent snapshot.
    """
    found: dict[int, Break] = {}
    for part in in_batches(runs):
        found |= _verify(ledger, [run["id"] for run in part])
    return found


def in_batches(runs: Iterable[Run]) -> Iterator[list[Run]]:
    """Yield runs in id order, in batches small enough to read within seconds."""
    batch: list[Run] = []
    n_steps = 0
    for run in sorted(runs, key=itemgetter("id")):
        if batch and (len(batch) == MAX_RUNS or n_steps + run["steps"] > MAX_STEPS):
            yield batch
            batch, n_steps = [], 0
        batch.append(run)
        n_steps += run["steps"]
    if batch:
        yield batch


def _verify(ledger: Ledger, run_ids: Sequence[int]) -> dict[int, Break]:
    """Return the first break of each run, reading all tables in one transaction."""
    heads = select(SUMMARIES.c.run, SUMMARIES.c.horizon, SUMMARIES.c.head)
    with ledger.reading() as connection, ExitStack() as stack:
        rows = connection.execute(select(RUNS).where(RUNS.c.id.in_(run_ids)).order_by(RUNS.c.id))
        runs = [dict(row) for row in rows.mappings()]
        summaries = {
            (run, horizon): head
            for run, horizon, head in connection.execute(heads.where(SUMMARIES.c.run.in_(run_ids)))
        }
        steps = {}
        for table in row_tables():
            ordered = select(table).where(table.c.run.in_(run_ids)).order_by(*table.primary_key)
            found = connection.execute(ordered.execution_options(yield_per=ROWS_AT_ONCE))
            steps[table.name] = _Steps(stack.enter_context(found))
        breaks = {run["id"]: next(_breaks(run, steps, summaries), None) for run in runs}
        return {run["id"]: Break(run["run_key"], *f) for run in runs if (f := breaks[run["id"]])}


class _Steps:
    """A cursor over one table's rows, grouped by run and step."""

    def __init__(self, rows: Iterable[Row]) -> None:
        self._groups = groupby(rows, key=itemgetter(0, 1))
        self._next = next(self._groups, None)

    def take(self, run: int, step: int) -> list[Row]:
        """Return the rows of a step without their first column."""
        if self._next is None or self._next[0] != (run, step):
            return []
        rows = [row[1:] for row in self._next[1]]
        self._next = next(self._groups, None)
        return rows

    def stray(self, run: int) -> Any:
        """Return the step of the next row if it belongs to this run, otherwise None."""
        while self._next is not None and self._next[0][0] < run:  # left from a broken run
            self._next = next(self._groups, None)
        return self._next[0][1] if self._next is not None and self._next[0][0] == run else None


Mismatches = Iterator[tuple[int, str, str]]
"""Step, entry and message of each break. Callers must consume only the first."""


def _breaks(
    run: Columns, steps: Mapping[str, _Steps], summaries: Mapping[tuple[int, int], str]
) -> Mismatches:
    """Yield the breaks in a run."""
    if run["detail"] not in DETAILS:
        yield 0, "run", f"unknown detail {shown(run['detail'])}"
    identity = {name: run[name] for name in ("config", "seed", "replicate")}
    if content_hash(identity | {"model": run["model_version"]}) != run["run_key"]:
        yield 0, "run", "configuration, seed, replicate and model do not match the run's key"
    yield from _strays(run, steps, before=0)
    yield from _chain(run, steps, summaries)
    yield from _strays(run, steps)


def _strays(run: Columns, steps: Mapping[str, _Steps], before: int | None = None) -> Mismatches:
    """Yield a break for leftover rows outside the run's steps or stored entry kinds."""
    for name, rows in steps.items():
        step = rows.stray(run["id"])
        if not isinstance(step, int | None):
            yield 0, name, f"{name} rows of step {step!r:.40}"
        elif step is not None and (before is None or step < before):
            yield step, name, f"unexpected {name} rows of step {step}"


def _chain(
    run: Columns, steps: Mapping[str, _Steps], summaries: Mapping[tuple[int, int], str]
) -> Mismatches:
    """Yield a break for each digest or hash that differs from its recomputed value."""
    model = model_of(run).as_of(run["model_version"])
    wanted = model.kept(run["detail"])
    kept = [
        (index, kind, model.digest(kind.name, 0, b""))
        for index, kind in enumerate(model.entries)
        if kind.name in wanted
    ]
    previous = first_hash(run["run_key"])
    for step in range(run["steps"]):
        block = steps["block"].take(run["id"], step)
        if not block:
            yield step, "block", f"block {step} is missing"
        _, stored_previous, stored_hash, digests = block[0]
        hashes = stored_previous, stored_hash
        is_complete = isinstance(digests, bytes) and len(digests) == HASH_BYTES * len(model.entries)
        if not is_complete or not all(
            isinstance(h, bytes) and len(h) == HASH_BYTES for h in hashes
        ):
            yield step, "block", f"block {step} contains an invalid hash"
            return
        for index, kind, empty_digest in kept:
            cursor = steps[kind.name]
            is_series = kind is STEP_METRIC
            rows = _series_rows(cursor, run, step) if is_series else cursor.take(run["id"], step)
            found = _digest(model, kind, rows) if rows else empty_digest
            if found != digests[HASH_BYTES * index : HASH_BYTES * (index + 1)]:
                reason = found if isinstance(found, str) else "rows do not match the digest"
                yield step, kind.name, f"{kind.name} entries of step {step}: {reason}"
        if stored_previous != previous:
            yield step, "block", f"block {step} does not follow block {step - 1}"
        previous = block_hash(previous, step, digests)
        if stored_hash != previous:
            yield step, "block", f"the hash of block {step} does not match its content"
        if summaries.get((run["id"], step + 1), previous.hex()) != previous.hex():
            yield step, "head", f"the summary at step {step + 1} has a different head"
    if run["head"] is not None and run["head"] != previous.hex():
        yield run["steps"] - 1, "head", "the stored head is not the hash of the last block"


def _series_rows(cursor: _Steps, run: Columns, step: int) -> list[Row]:
    """Return the values that a step's digest covers, sorted without the database's collation."""
    rows = cursor.take(run["id"], step)
    while run["steps"] == 1 and isinstance(later := cursor.stray(run["id"]), int):
        rows += cursor.take(run["id"], later)
    return sorted(rows, key=lambda row: (row[0], str(row[1])))


def _digest(model: Model, kind: EntryKind, rows: Sequence[Row]) -> bytes | str:
    """Return the digest of a step's rows, or an error message if they cannot be packed."""
    try:
        return model.digest(kind.name, len(rows), pack_records(kind, rows))
    except ValueError as error:
        return str(error)
