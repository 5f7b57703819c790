"""Find the results that a finished experiment has lost.

A run that starts again, for more detail or in `replay`, loses its results at all horizons.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.runs.run_row import RunRow, State

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.tables import Experiment


def lost_runs(experiment: Experiment, rows: Sequence[RunRow]) -> list[RunRow]:
    """Return the runs of a finished experiment that no longer have a result."""
    if experiment.state != State.FINISHED:
        return []
    if experiment.config.get("calibrate", {}).get("factors"):  # failed runs are part of its result
        rows = [row for row in rows if row.state != State.FAILED]
    return [row for row in rows if not row.has_result]


def describe_loss(name: str, n_runs: int) -> str:
    """Return what an experiment lacks, and how to get it back."""
    return (
        f"{name} lacks the result of {n_runs} of its runs; to repeat them: quorumlab resume {name}"
    )


def expect_no_loss(experiment: Experiment, rows: Sequence[RunRow]) -> None:
    """Refuse to pass on a part of an experiment as the whole.

    Raises:
        UserError: it has finished, and has lost results since.
    """
    if lost := lost_runs(experiment, rows):
        raise UserError(describe_loss(experiment.name, len(lost)))
