"""Bring the files of runs into the workspace, and their outputs from there to the user's folder."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from quorumlab.sim_core.ledger.experiments import in_parts
from quorumlab.sim_core.ledger.run_queries import keys_in_order
from quorumlab.sim_core.ledger.store import Claim, Ledger
from quorumlab.sim_core.runs.run_files import RunFiles, Sender
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.versions.delivery import Delivery
from quorumlab.sim_core.versions.pending import DeliveryRecord


def keep_files(ledger: Ledger, claim: Claim, segment: Segment, sender: Sender) -> None:
    """Store the files of a run's last segment, before the ledger gets its result.

    Raises:
        FileWriteError: the workspace cannot be written.
    """
    files = RunFiles(ledger.workspace)
    record = DeliveryRecord(ledger.workspace)
    if segment.outputs is None:
        is_new = not files.has(files.of(claim.run_key, segment.next_step, claim.attempt))
        if is_new or ledger.is_running(claim):  # or they are the files of another command's result
            files.keep(segment, claim.attempt, sender)
        return
    with record.locked():
        if ledger.is_running(claim):  # or another command has the run, and may have delivered it
            record.add(files.keep(segment, claim.attempt, sender).name, segment.outputs)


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
        keys = keys_in_order(ledger, name)
        for part in in_parts(keys):
            for key, own in ledger.results_of(part).items():
                for horizon, attempt in own:
                    if (run := files.of(key, horizon, attempt).name) in pending:
                        delivery.deliver(run, is_last=is_last)
