"""Bring the files of runs into the workspace, and their outputs from there to the user's folder."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from pathlib import Path

from quorumlab.sim_core.ledger.store import Claim, Ledger
from quorumlab.sim_core.runs.run_files import KEY_DIGITS, RunFiles
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.versions.delivery import Delivery
from quorumlab.sim_core.versions.pending import DeliveryRecord


def keep_files(ledger: Ledger, claim: Claim, segment: Segment) -> None:
    """Store the files of a run's last segment, before the ledger gets its result.

    Raises:
        FileWriteError: the workspace cannot be written.
    """
    files, record = RunFiles(ledger.workspace), DeliveryRecord(ledger.workspace)
    if segment.outputs is None:
        files.keep(segment, claim.epoch)
        return
    with record.locked():
        if ledger.is_running(claim):  # or another command has the run, and may have delivered it
            record.add(files.keep(segment, claim.epoch).name, segment.outputs)


def remove_files(workspace: Path, run_keys: Collection[str]) -> None:
    """Delete the files of runs from the workspace. What is pending of them is never delivered."""
    record, starts = DeliveryRecord(workspace), {key[:KEY_DIGITS] for key in run_keys}
    for run in record.pending_runs():
        if run[:KEY_DIGITS] in starts:
            record.finish(run)
    RunFiles(workspace).remove(run_keys)


@contextmanager
def delivering(
    workspace: Path, warn: Callable[[str], None], note: Callable[[str], None] | None = None
) -> Iterator[Delivery]:
    """Yield the delivery of a command, and show its warnings and notes however the block ends."""
    delivery = Delivery(workspace)
    try:
        yield delivery
        delivery.settle()
    finally:
        for text in delivery.warnings():
            warn(text)
        for text in delivery.notes():
            (note or warn)(text)


def deliver_pending(ledger: Ledger, name: str, delivery: Delivery, *, is_last: bool = True) -> None:
    """Deliver what is pending of an experiment's finished runs, by point and replicate.

    For `is_last`, see `Delivery.deliver`.

    Raises:
        FileWriteError: the disk is full.
    """
    if pending := delivery.record.pending_runs():
        files = RunFiles(ledger.workspace)
        rows = ledger.runs_of(name)
        horizons = ledger.horizons_of([row.id for row in rows])
        for row in rows:
            for horizon in horizons[row.id]:
                if (run := files.of(row.run_key, horizon).name) in pending:
                    delivery.deliver(run, is_last=is_last)
