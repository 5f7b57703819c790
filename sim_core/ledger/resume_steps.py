"""The steps of stored runs that need not be simulated again."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.errors import CheckpointMismatch
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.model_interface.registry import stored_model
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder, Stored
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.runs.signatures import verified


def kept_steps(
    ledger: Ledger, rows: Sequence[RunRow], folder: CheckpointFolder | None = None
) -> dict[str, int]:
    """Return by run key all steps of a result, or else those up to the newest checkpoint.

    With their `folder`, a checkpoint counts only if it is whole and has the user's signature.
    """
    steps = {row.run_key: row.steps_done for row in rows if row.has_result}
    unfinished = [row for row in rows if not row.has_result]
    checkpoints = ledger.checkpoints_of([row.id for row in unfinished]) if unfinished else {}
    for row in unfinished:
        usable = (
            step
            for step, place in checkpoints[row.id]
            if step <= row.horizon and (folder is None or _is_accepted(folder, place, row))
        )
        steps[row.run_key] = next(usable, 0)
    return steps


def _is_accepted(folder: CheckpointFolder, place: Stored, row: RunRow) -> bool:
    try:
        verified(folder.read(place), row.run_key, stored_model(row.config["model"]), place.name)
    except CheckpointMismatch:  # the run passes over it too, and says so
        return False
    return True
