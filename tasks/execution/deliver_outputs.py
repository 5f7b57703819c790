"""Store the files of runs in the workspace, and deliver their outputs to the user's folder."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from quorumlab.sim_core.ledger.experiments import in_parts
from quorumlab.sim_core.ledger.run_queries import keys_in_order
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.stored_runs.claims import Claim
from quorumlab.sim_core.runs.files.run_files import RunFiles, Sender
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.versions.delivering.delivery import Delivery
from quorumlab.sim_core.versions.delivering.pending import DeliveryRecord


def keep_files(ledger: Ledger, claim: Claim, segment: Segment, sender: Sender) -> None:
    """Store the files of a run's last segment, before its result is written to the ledger.

    Args:
        ledger: The workspace's ledger.
        claim: This command's claim on the run.
        segment: The segment that carries the files.
        sender: The attempt and claim number (epoch) under which the parts of large files were
            received.

    Raises:
        FileWriteError: the workspace cannot be written.
    """
    files = RunFiles(ledger.workspace)
    record = DeliveryRecord(ledger.workspace)
    if segment.outputs is None:
        is_new = not files.has(files.of(claim.run_key, segment.next_step, claim.attempt))
        # If the claim is lost, existing files belong to another command's result.
        if is_new or ledger.is_running(claim):
            files.keep(segment, claim.attempt, sender)
        return
    with record.locked():
        # If the claim is lost, another command has the run, and may have delivered its outputs.
        if ledger.is_running(claim):
            record.add(files.keep(segment, claim.attempt, sender).name, segment.outputs)


@contextmanager
def delivering(
    workspace: Path, warn: Callable[[str], None], note: Callable[[str], None] | None = None
) -> Iterator[Delivery]:
    """Yield a command's `Delivery`, and report its warnings and notes even if the block fails."""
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
    """Deliver the pending outputs of an experiment's finished runs.

    The runs are handled in order of point, and then of replicate.

    Args:
        ledger: The workspace's ledger.
        name: The experiment's name.
        delivery: The command's delivery.
        is_last: Whether no further runs will follow. If False, an output stays pending if later
            runs need it (see `Delivery.deliver`).

    Raises:
        FileWriteError: the disk is full.
    """
    if pending := delivery.record.pending_runs():
        files = RunFiles(ledger.workspace)
        keys = keys_in_order(ledger, name)
        for part in in_parts(keys):
            for key, results in ledger.results_of(part).items():
                for horizon, attempt in results:
                    if (run := files.of(key, horizon, attempt).name) in pending:
                        delivery.deliver(run, is_last=is_last)
