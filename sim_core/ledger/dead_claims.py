"""Find and release runs that a dead command has left running, in an experiment that has ended.

This happens when one of two commands records the end and the other dies, or when `replay` is stopped.
Such a run would keep the experiment from being published, since its command is expected to do that.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from quorumlab.sim_core.errors import OwnershipLost
from quorumlab.sim_core.ledger.experiment_locks import is_at_work
from quorumlab.sim_core.ledger.lost_results import lost_runs
from quorumlab.sim_core.ledger.store import Claim, Ledger
from quorumlab.sim_core.runs.run_row import RunRow, State


def release_dead_claims(ledger: Ledger, name: str) -> None:
    """Mark the running runs of an experiment as planned, unless a command or its resumption wants them."""
    running = (row for row in ledger.runs_of(name) if row.state == State.RUNNING)
    for row in _left_alone(ledger, running):
        with suppress(OwnershipLost):  # a command has claimed it since it was read
            ledger.release_claim(Claim(row.id, row.run_key, row.epoch, row.steps, row.detail, ()))


def count_lost_results(ledger: Ledger, name: str) -> int:
    """Return how many runs of a finished experiment were erased, with no command to repeat them."""
    experiment = ledger.experiment(name)
    if experiment is None or experiment.state != State.FINISHED:
        return 0
    return len(_left_alone(ledger, lost_runs(experiment, ledger.runs_of(name))))


def _left_alone(ledger: Ledger, rows: Iterable[RunRow]) -> list[RunRow]:
    """Return the runs that have no result, and that no command or its resumption wants."""
    left = {row.run_key: row for row in rows if not row.has_result}
    if not left:
        return []
    for experiment in ledger.experiments():
        if experiment.state == State.RUNNING or is_at_work(ledger.engine, experiment.name):
            for row in ledger.runs_of(experiment.name):
                left.pop(row.run_key, None)
    return list(left.values())
