"""The ledger database: claiming runs and committing their segments."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from sqlalchemy import Connection, Engine, delete, select, tuple_, update

from quorumlab.sim_core.config.ledger import DETAILS
from quorumlab.sim_core.errors import FileWriteError, LedgerFailed, OwnershipLost, QuorumlabError
from quorumlab.sim_core.ledger.engine import as_json
from quorumlab.sim_core.ledger.experiments import ERASED, ExperimentTables, among, in_parts
from quorumlab.sim_core.ledger.operations import Operations
from quorumlab.sim_core.ledger.row_checks import kept_kinds
from quorumlab.sim_core.ledger.rows import insert_entries, insert_rows
from quorumlab.sim_core.ledger.series import series_rows
from quorumlab.sim_core.ledger.tables import (
    BLOCKS,
    CHECKPOINTS,
    EXPERIMENT_RUNS,
    RUNS,
    SERIES,
    SUMMARIES,
    row_tables,
)
from quorumlab.sim_core.ledger.transactions import execute_many
from quorumlab.sim_core.machine.fault_points import fault_point
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_interface.model import Model
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder, Stored
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.runs.simulate import RunSpec, Segment

CLAIM_RUN = """
    UPDATE run SET state = 'running', error = NULL, epoch = ?, tries = ?, detail = ?, claimed_at = ?
    WHERE id = ?"""
ADVANCE_RUN = """
    UPDATE run SET state = ?, peak_rss_mb = ?,
        wall_seconds = wall_seconds + ?, cpu_seconds = cpu_seconds + ?,
        head = CASE WHEN steps <= ? THEN ? ELSE head END,
        tries = CASE WHEN steps <= ? THEN 0 ELSE tries END,
        steps = CASE WHEN steps <= ? THEN ? ELSE steps END
    WHERE id = ?"""
ADD_SUMMARY = """
    INSERT INTO summary (run, horizon, head, metrics, details) VALUES (?, ?, ?, ?, ?)
    ON CONFLICT DO NOTHING"""
KEPT_CHECKPOINTS = 2
"""Checkpoints kept per run. If the last one is damaged, the run resumes from the one before."""


@dataclass(frozen=True)
class Claim:
    """A run that this driver owns until another one claims it."""

    run: int
    run_key: str
    epoch: int
    steps: int
    detail: str
    """Level of detail of its rows: at least the requested one."""
    checkpoints: tuple[Stored, ...]
    """Newest first; none beyond the horizon asked for."""
    tries: int = 1
    """Attempts alone since the last committed step, including this one."""
    was_abandoned: bool = False
    """Whether its last owner died while running it."""

    def __hash__(self) -> int:
        return self.run


class Ledger(ExperimentTables):
    """All access to one ledger database; may be used from several threads."""

    def __init__(
        self,
        engine: Engine,
        checkpoints: CheckpointFolder,
        *,
        attempts: int = 6,
        operations: Operations | None = None,
    ) -> None:
        """Use a folder for checkpoints; see `Database` for the other arguments."""
        super().__init__(engine, attempts=attempts, operations=operations)
        self._checkpoints = checkpoints

    @property
    def workspace(self) -> Path:
        """The folder with this ledger's checkpoints and versions."""
        return self._checkpoints.folder.parent

    def checkpoints_of(self, runs: Sequence[int]) -> dict[int, list[tuple[int, Stored]]]:
        """Return step and place of the checkpoints of runs, newest first."""
        with self.reading() as connection:
            return _stored(connection, runs)

    def horizons_of(self, runs: Sequence[int]) -> dict[int, list[int]]:
        """Return the horizons at which each run has a result, shortest first."""
        found: dict[int, list[int]] = {run: [] for run in runs}
        with self.reading() as connection:
            for run, horizon in sorted(_summarised(connection, runs)):
                found[run].append(horizon)
        return found

    def claim(self, specs: Sequence[RunSpec]) -> list[Claim]:
        """Take ownership of runs. Their previous owners can no longer write to them.

        Runs that already have their result get no claim. A run with less detail than requested
        restarts at step 0. Claiming a single run counts as one of its tries.

        Raises:
            OwnershipLost: the experiment of a run was deleted.
        """

        def write(connection: Connection) -> tuple[list[Claim], list[str]]:
            rows = _locked(connection, [spec.run_key for spec in specs])
            runs = [row["id"] for row in rows.values()]
            stored, summaries = _stored(connection, runs), _summarised(connection, runs)
            claims, changed, outdated = [], [], []
            now = round(time.time(), 3)
            for spec in specs:
                row = rows[spec.run_key]
                run, steps, detail = row["id"], row["steps"], row["detail"]
                known = [place for step, place in stored[run] if step <= spec.steps]
                is_kept = OwnEntries.of(spec.model).kept(spec.detail) <= kept_kinds(
                    spec.model, spec.run_key, detail
                )
                if is_kept and (run, spec.steps) in summaries:
                    continue
                if not is_kept:
                    detail = _detail_of_both(spec.model, spec.detail, detail)
                    outdated.append(run)
                    steps, known = 0, []
                was_abandoned = row["state"] == State.RUNNING
                # Only deaths in a row count, and only those that this run alone can have caused.
                earlier_tries = row["tries"] if was_abandoned else 0
                is_alone = len(specs) == 1
                epoch, tries = row["epoch"] + 1, earlier_tries + 1 if is_alone else earlier_tries
                changed.append((epoch, tries, detail, row["claimed_at"] or now, run))
                claims.append(
                    Claim(
                        run, spec.run_key, epoch, steps, detail, tuple(known), tries, was_abandoned
                    )
                )
            if not claims:
                return [], []
            old = erase_runs(connection, outdated)
            execute_many(connection, CLAIM_RUN, changed)
            used, runs = set[int](), [claim.run for claim in claims]
            for part in in_parts(runs):
                uses = update(EXPERIMENT_RUNS).where(among(EXPERIMENT_RUNS.c.run, part))
                withdrawn = uses.values(published=False).returning(EXPERIMENT_RUNS.c.run)
                used |= set(connection.execute(withdrawn).scalars().all())
            if not used.issuperset(runs):
                raise OwnershipLost("the experiment was deleted, so this command stops")
            return claims, old

        claims, old = self.write(write)
        self._remove(old)
        return claims

    def is_running(self, claim: Claim) -> bool:
        """Return whether a claim still holds, and its run has not ended."""
        owned = (RUNS.c.id == claim.run) & (RUNS.c.epoch == claim.epoch)
        with self.reading() as connection:
            return connection.execute(select(RUNS.c.state).where(owned)).scalar() == State.RUNNING

    def drop_steps(self, claim: Claim) -> Claim:
        """Delete the steps of a claimed run, unless a result rests on them. Return the claim as it is then.

        Raises:
            OwnershipLost: another driver has claimed the run.
        """

        def write(connection: Connection) -> tuple[Claim, list[str]]:
            row = _locked(connection, [claim.run_key])[claim.run_key]
            if row["epoch"] != claim.epoch:
                raise OwnershipLost(run=claim.run_key[:12])
            if _summarised(connection, [claim.run]):
                return claim, []
            kept = {name: row[name] for name in ("epoch", "state", "tries", "claimed_at")}
            old = erase_runs(connection, [claim.run], **kept)
            return replace(claim, steps=0, checkpoints=()), old

        now, old = self.write(write)
        self._remove(old)
        return now

    def commit(self, claim: Claim, segment: Segment) -> None:
        """Write a segment in one transaction, see `commit_all`.

        Raises:
            OwnershipLost: another driver has claimed the run; nothing was written.
            LedgerFailed: the transaction fails.
            FileWriteError: the checkpoint cannot be written.
        """
        (refused,) = self.commit_all([(claim, segment)])
        if refused is not None:
            raise refused

    def commit_all(self, segments: Sequence[tuple[Claim, Segment]]) -> list[QuorumlabError | None]:
        """Write segments of several runs in one transaction: rows, heads, checkpoints, summaries.

        Only the last segment of a claim gets a checkpoint, whose file is written first. Steps that
        are committed already add nothing.

        Returns:
            None for each segment that was written, the reason for each that was not.

        Raises:
            OwnershipLost: a checkpoint is gone, because the new owner of its run removed it.
            LedgerFailed: the transaction fails.
            FileWriteError: a checkpoint cannot be written.
        """
        newest = dict(segments)
        files = self._write_checkpoints(newest)
        first = next(iter(files), None)

        def write(connection: Connection) -> tuple[list[QuorumlabError | None], list[str]]:
            refused: list[QuorumlabError | None] = []
            fault_point("commit.begin")
            rows = _locked(connection, [claim.run_key for claim in newest])
            steps = {key: row["steps"] for key, row in rows.items()}
            written: list[tuple[Claim, Segment, int]] = []
            kept: set[Claim] = set()
            for claim, segment in segments:
                first_new = steps[claim.run_key]
                # The file is named after the first claim. Once that is lost, it counts as garbage.
                if lost := [c for c in (claim, first) if c and rows[c.run_key]["epoch"] != c.epoch]:
                    refused.append(OwnershipLost(run=lost[0].run_key[:12]))
                elif segment.first_step > first_new:
                    refused.append(_gap(segment, first_new))
                else:
                    refused.append(None)
                    written.append((claim, segment, first_new))
                    steps[claim.run_key] = max(first_new, segment.next_step)
                    if segment is newest[claim] and segment.next_step >= first_new:
                        kept.add(claim)
            _advance(connection, written)
            entered = {claim: stored for claim, stored in files.items() if claim in kept}
            old = _keep_checkpoints(connection, newest, entered)
            if first and not entered:  # an earlier try may have entered it
                old = _without_rows(connection, {files[first].name})
            fault_point("commit.rows")
            _add_rows(connection, written)
            return refused, old

        refused, old = self.write(write)
        fault_point("commit.after")
        self._remove(old)
        return refused

    def _write_checkpoints(self, segments: Mapping[Claim, Segment]) -> dict[Claim, Stored]:
        """Write the checkpoints of claims, all into one file."""
        contents = {
            claim: s.checkpoint for claim, s in segments.items() if s.checkpoint is not None
        }
        if not contents:
            return {}
        first = next(iter(contents))
        try:
            with self.operations.timed("checkpoint.write"):
                stored = self._checkpoints.write(
                    list(contents.values()),
                    run_key=first.run_key,
                    step=segments[first].next_step,
                    epoch=first.epoch,
                )
        except FileWriteError as error:
            epochs = select(RUNS.c.id, RUNS.c.epoch).where(RUNS.c.id.in_({c.run for c in segments}))
            with self.reading() as connection:
                now = {row.id: row.epoch for row in connection.execute(epochs)}
            for claim in segments:
                if now[claim.run] != claim.epoch:
                    raise OwnershipLost(run=claim.run_key[:12]) from error
            raise
        return dict(zip(contents, stored, strict=True))

    def fail(self, claim: Claim, error: str) -> None:
        """Mark a run failed, with the reason; what it has committed stays.

        Raises:
            OwnershipLost: another driver has claimed the run.
        """
        self._end(claim, state=State.FAILED, error=error)

    def release_claim(self, claim: Claim) -> None:
        """Give up a run that is not over; this does not count as a failed try.

        Raises:
            OwnershipLost: another driver has claimed the run.
        """
        self._end(claim, state=State.PLANNED, tries=0)

    def _end(self, claim: Claim, **values: Any) -> None:
        owned = (RUNS.c.id == claim.run) & (RUNS.c.epoch == claim.epoch)
        # Its last segment may have arrived meanwhile, and this statement may be repeated.
        owned &= RUNS.c.state.in_((State.RUNNING, values["state"]))
        if self.execute(update(RUNS).where(owned).values(**values)) != 1:
            raise OwnershipLost(run=claim.run_key[:12])

    def erase(self, run_key: str, **columns: Any) -> None:
        """Delete all rows of a run, so that it starts again from step 0; replace some of its columns."""

        def write(connection: Connection) -> list[str]:
            row = _locked(connection, [run_key])[run_key]
            return erase_runs(connection, [row["id"]], claimed_at=row["claimed_at"], **columns)

        self._remove(self.write(write))

    def _remove(self, names: Iterable[str]) -> None:
        """Remove files of checkpoints that no row names any more."""
        for name in names:
            self._checkpoints.remove(name)


def _locked(connection: Connection, keys: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Return rows of runs, locked until the transaction ends.

    Locking in the order of ids avoids deadlocks.
    """
    columns = ("id", "run_key", "epoch", "tries", "state", "steps", "detail", "claimed_at")
    statement = select(*(RUNS.c[name] for name in columns)).order_by(RUNS.c.id).with_for_update()
    return {
        row[1]: dict(zip(columns, row, strict=True))
        for part in in_parts(keys)
        for row in connection.execute(statement.where(RUNS.c.run_key.in_(part))).all()
    }


def _stored(connection: Connection, runs: Sequence[int]) -> dict[int, list[tuple[int, Stored]]]:
    """Return step and place of the checkpoints of runs, newest first."""
    table, found = CHECKPOINTS.c, defaultdict[int, list[tuple[int, Stored]]](list)
    columns = (table.run, table.step, table.name, table.first_byte, table.n_bytes, table.sha256)
    for part in in_parts(runs):
        rows = select(*columns).where(among(table.run, part)).order_by(table.step.desc())
        for run, step, *place in connection.execute(rows):
            found[run].append((step, Stored(*place)))
    return found


def _summarised(connection: Connection, runs: Sequence[int]) -> set[tuple[int, int]]:
    """Return the runs and horizons that have a result."""
    found = set[tuple[int, int]]()
    for part in in_parts(runs):
        rows = select(SUMMARIES.c.run, SUMMARIES.c.horizon).where(among(SUMMARIES.c.run, part))
        found |= {(run, horizon) for run, horizon in connection.execute(rows)}
    return found


def _keep_checkpoints(
    connection: Connection, segments: Mapping[Claim, Segment], stored: Mapping[Claim, Stored]
) -> list[str]:
    """Enter checkpoints, and drop those before the last ones; return the files that are no longer needed."""
    if not stored:
        return []
    known = _stored(connection, [claim.run for claim in stored])
    dropped, entered = [], []
    for claim, place in stored.items():
        now, steps = segments[claim].next_step, [step for step, _ in known[claim.run]]
        kept = [step for step in steps if step < now][: KEPT_CHECKPOINTS - 1]
        dropped += [(claim.run, step) for step in steps if step not in kept]
        entered.append({"run": claim.run, "step": now, **asdict(place)})
    files = delete_checkpoints(connection, dropped)
    connection.execute(CHECKPOINTS.insert(), entered)
    return [name for name in files if name != entered[0]["name"]]


def delete_checkpoints(connection: Connection, places: Sequence[tuple[int, int]]) -> list[str]:
    """Delete the rows of checkpoints, given by run and step; return the files that no row names any more."""
    names: set[str] = set()
    for part in in_parts(places):
        rows = delete(CHECKPOINTS).where(tuple_(CHECKPOINTS.c.run, CHECKPOINTS.c.step).in_(part))
        names |= set(connection.execute(rows.returning(CHECKPOINTS.c.name)).scalars())
    return _without_rows(connection, names)


def _without_rows(connection: Connection, names: set[str]) -> list[str]:
    """Return the checkpoint files among these that no row refers to."""
    for part in in_parts(sorted(names)):
        used = select(CHECKPOINTS.c.name).where(CHECKPOINTS.c.name.in_(part))
        names -= set(connection.execute(used).scalars())
    return sorted(names)


def _advance(connection: Connection, written: Sequence[tuple[Claim, Segment, int]]) -> None:
    """Update the rows of runs, and add a summary for each step at which a segment has results."""
    progress, summaries = [], []
    for claim, segment, _ in written:
        end, head, used = segment.next_step, segment.head.hex(), segment.resources
        state = State.FINISHED if segment.is_last else State.RUNNING
        usage = used.peak_rss_mb, used.wall_seconds, used.cpu_seconds
        progress.append((state.value, *usage, end, head, end, end, end, claim.run))
        if segment.metrics or segment.is_last:
            details = as_json(dict(segment.details)) if segment.details else None
            summaries.append((claim.run, end, head, as_json(segment.metrics), details))
    execute_many(connection, ADVANCE_RUN, progress)
    execute_many(connection, ADD_SUMMARY, summaries)


def _add_rows(connection: Connection, written: Sequence[tuple[Claim, Segment, int]]) -> None:
    """Write the rows of steps from the first new one on, all runs' rows of a table at once."""
    for table in row_tables():
        parts = [
            (claim.run, rows[rows["step"] >= first_new] if first_new > segment.first_step else rows)
            for claim, segment, first_new in written
            if (rows := segment.rows.get(table.name)) is not None
        ]
        insert_entries(connection, table, parts)
    series = [row for claim, s, new in written for row in series_rows(claim.run, s, new)]
    insert_rows(connection, SERIES, series)
    blocks = [
        (claim.run, *block)
        for claim, segment, first_new in written
        for block in segment.blocks
        if block.step >= first_new
    ]
    insert_rows(connection, BLOCKS, blocks)


def erase_runs(connection: Connection, runs: Sequence[int], **values: Any) -> list[str]:
    """Delete all rows of runs; return the checkpoint files that become unused.

    The runs themselves stay with a higher epoch, so that their owners can no longer write.
    """
    places: list[tuple[int, int]] = []
    for part in in_parts(runs):
        stored = select(CHECKPOINTS.c.run, CHECKPOINTS.c.step).where(CHECKPOINTS.c.run.in_(part))
        places += [(run, step) for run, step in connection.execute(stored)]
        for table in (*row_tables(), SUMMARIES):
            connection.execute(delete(table).where(table.c.run.in_(part)))
        erased = ERASED | {"epoch": RUNS.c.epoch + 1} | values
        connection.execute(update(RUNS).where(RUNS.c.id.in_(part)).values(erased))
    return delete_checkpoints(connection, places)


def _gap(segment: Segment, steps: int) -> LedgerFailed:
    """Return why a segment cannot follow what is committed: one before it was not written."""
    return LedgerFailed(
        f"steps {segment.first_step} to {segment.next_step - 1} of run {segment.run_key[:12]} are "
        f"not written, because steps {steps} to {segment.first_step - 1} are missing. Run the same "
        "command again to continue"
    )


def _detail_of_both(model: Model, one: str, other: str) -> str:
    """Return the smallest detail that keeps what either of two keeps."""
    kept = OwnEntries.of(model).kept
    both = kept(one) | kept(other)
    return min((d for d in DETAILS if both <= kept(d)), key=lambda d: len(kept(d)))
