"""Find the results that a finished experiment has lost.

A run that starts again, for more detail or in `replay`, loses its results at all horizons.

Failed runs are part of a calibration's result, and no loss. A run's state cannot tell which these are,
because other experiments share it and may try it again. So a calibration keeps its own list.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.runs.run_row import RunRow, State

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.tables import Experiment

FAILED_REPLICATES = "failed"
"""Key of that list in the calibration's point."""
TRIED_AGAIN = "its error is no longer stored, because the run was tried again"


def as_it_finished(experiment: Experiment, rows: Sequence[RunRow]) -> Sequence[RunRow]:
    """Return the runs of an experiment. In a finished calibration, exactly those of its list have failed."""
    if experiment.state != State.FINISHED or not _is_calibration(experiment):
        return rows
    failed = set(experiment.points[0].get(FAILED_REPLICATES, ()))
    return [_failed(row) if row.replicate in failed else _not_failed(row) for row in rows]


def _is_calibration(experiment: Experiment) -> bool:
    return bool(experiment.config.get("calibrate", {}).get("factors"))


def _failed(row: RunRow) -> RunRow:
    error = row.error or TRIED_AGAIN
    return replace(
        row, state=State.FAILED, error=error, summary=None, summary_head=None, details={}
    )


def _not_failed(row: RunRow) -> RunRow:
    if row.state != State.FAILED:
        return row
    return replace(row, state=State.FINISHED if row.has_result else State.PLANNED, error=None)


def lost_runs(experiment: Experiment, rows: Sequence[RunRow]) -> list[RunRow]:
    """Return the runs of a finished experiment that no longer have a result."""
    if experiment.state != State.FINISHED:
        return []
    if _is_calibration(experiment):
        rows = [row for row in as_it_finished(experiment, rows) if row.state != State.FAILED]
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
