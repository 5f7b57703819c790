"""Validate the runs that have changed: in the driver, or in a process that does so for the driver.

    python -P -m quorumlab.tasks.validation_process DESCRIPTOR NICE

That process is served like a worker of `executor=processes`, and only reads the ledger. It does any
`LedgerJob`, so it also writes the table of steps once the runs are valid.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from quorumlab.sim_core.config import LedgerConfig
from quorumlab.sim_core.ledger.engine import open_engine
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.validation import (
    ValidationReport,
    changed_runs,
    expectation_names,
    finished_runs,
    validate_runs,
)
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.workspace import Workspace
from quorumlab.tasks.execution.serving import serve

Valid = tuple[int, int, str]
"""Number, horizon and fingerprint of a run that has passed."""


def validate_changed(
    ledger: Ledger,
    finished: Sequence[Run],
    known: Mapping[int, str],
    *,
    with_great_expectations: bool,
    show: Callable[[str], None] = lambda _: None,
) -> tuple[ValidationReport, list[Valid]]:
    """Validate the finished runs that have changed since they were found valid.

    `known` has the fingerprints of the runs that this command has found valid. `show` gets the
    progress as text, where there is more than one batch.
    """
    changed = changed_runs(ledger, finished, known)
    rows = [row for row in finished if row.id in changed]
    if not rows:
        names = expectation_names(finished)
        return ValidationReport(success=True, expectations=names, failed=()), []

    def show_progress(n_done: int) -> None:
        if n_done < len(rows):
            show(f"validating the ledger: {n_done:,} of {len(rows):,} runs")

    if with_great_expectations:
        from quorumlab.tasks.expectations import validate_with_great_expectations

        report = validate_with_great_expectations(ledger, rows, show_progress)
    else:
        report = validate_runs(ledger, rows, on_progress=show_progress)
    broken = {failure.run_id for failure in report.failed}
    return report, [(r.id, r.horizon, changed[r.id]) for r in rows if r.run_key not in broken]


def valid_among(
    ledger: Ledger, experiment: str, keys: Sequence[str], *, with_great_expectations: bool
) -> list[Valid]:
    """Validate an experiment's runs with these keys, and return those that have passed."""
    runs = finished_runs(ledger, experiment, keys)
    return validate_changed(ledger, runs, {}, with_great_expectations=with_great_expectations)[1]


class LedgerJob(NamedTuple):
    """A function that reads a ledger, and where that ledger is."""

    workspace: Workspace
    settings: LedgerConfig
    work: Callable[[Ledger], Any]


def answer(jobs: Sequence[LedgerJob]) -> Iterator[Any]:
    """Yield the result of each job."""
    for workspace, settings, work in jobs:
        engine = open_engine(workspace.database, settings, as_it_is=True)
        ledger = Ledger(engine, CheckpointFolder(workspace.checkpoints))
        try:
            yield work(ledger)
        finally:
            ledger.dispose()


if __name__ == "__main__":
    gc.set_threshold(100_000, 20, 20)  # as in the driver
    serve(sys.argv[1:], answer)
