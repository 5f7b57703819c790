"""Validate finished runs during the simulation, and the remaining ones at its end."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from quorumlab.sim_core.config.experiment import OwnExpectation
from quorumlab.sim_core.errors import RunInvalid
from quorumlab.sim_core.fault_points import fault_point
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.validation import (
    ValidationReport,
    changed_runs,
    expectation_names,
    finished_runs,
    validate_runs,
)
from quorumlab.tasks.experiment_run import ExperimentRun

RUNS_AT_ONCE = 200
"""Batch size. Smaller batches increase the overhead of Great Expectations."""
LAST_RUNS_AT_ONCE = 25
"""Minimum batch size. Batches shrink near the end to shorten the final validation."""


def validate(run: ExperimentRun) -> ValidationReport | None:
    """Validate the ledger of all finished runs; quarantine those that break the protocol."""
    if run.config.validation.mode == "off":
        return None
    with run.stage("validate", "validating the ledger"):
        fault_point("validate.begin")
        finished = finished_runs(run.ledger, run.plan.name)
        report = validate_changed(run, finished, run.listener.stage)
        report = with_own_expectations(report, finished, run.config.validation.expectations)
    reasons: dict[str, str] = {}
    for failure in report.failed:
        rule, detail = failure.expectation, failure.detail
        run.log.error("%s", RunInvalid(run=failure.run_id[:12], rule=rule, detail=detail))
        reasons.setdefault(failure.run_id, f"{rule}: {detail}")
    n_failed = len(report.failed)
    run.log.info("validation: %d expectations, %d failures", len(report.expectations), n_failed)
    fault_point("validate.end")
    if run.config.validation.mode == "strict":
        run.ledger.quarantine(run.plan.name, reasons)
    return report


def validate_changed(
    run: ExperimentRun, finished: Sequence[Run], show: Callable[[str], None] = lambda _: None
) -> ValidationReport:
    """Validate the finished runs that have changed since they were found valid.

    `show` gets the progress as text, where there is more than one batch.
    """
    changed = changed_runs(run.ledger, finished, run.validated)
    rows = [row for row in finished if row.id in changed]
    if not rows:
        return ValidationReport(success=True, expectations=expectation_names(finished), failed=())

    def show_progress(n_done: int) -> None:
        if n_done < len(rows):
            show(f"validating the ledger: {n_done:,} of {len(rows):,} runs")

    if run.config.orchestrator.kind == "none":  # for a quick start
        report = validate_runs(run.ledger, rows, on_progress=show_progress)
    else:
        from quorumlab.tasks.expectations import validate_with_great_expectations

        report = validate_with_great_expectations(run.ledger, rows, show_progress)
    broken = {failure.run_id for failure in report.failed}
    valid = [row for row in rows if row.run_key not in broken]
    run.ledger.set_validated((r.id, r.horizon, changed[r.id]) for r in valid)
    run.validated |= {row.id: changed[row.id] for row in valid}
    return report


def with_own_expectations(
    report: ValidationReport, runs: Sequence[Run], expectations: Sequence[OwnExpectation]
) -> ValidationReport:
    """Check the user's expectations on the metrics of finished runs, and add them to the report.

    Raises:
        ConfigurationError: an expectation cannot be used.
        ValidationFailed: no run has such a metric.
    """
    if not expectations or not runs:
        return report
    from quorumlab.tasks.expectations import check_results

    failed = (*report.failed, *check_results(runs, expectations))
    names = (*report.expectations, *(each.type for each in expectations))
    return ValidationReport(success=not failed, expectations=names, failed=failed)


class EarlyValidation:
    """Validates finished runs while workers simulate others, in a thread, until it is closed.

    `validate` handles the runs that remain when the simulation ends.
    """

    def __init__(self, run: ExperimentRun) -> None:
        self._run = run
        self._pending: list[str] = []
        self._lock = threading.Lock()
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="validation")

    def close(self) -> None:
        """Stop the thread after its current batch."""
        self._thread.shutdown(cancel_futures=True)

    def ended(self, run_key: str) -> None:
        """Add a finished run."""
        counts = self._run.telemetry.runs
        n_remaining = self._run.n_executed - counts["finished"] - counts["failed"]
        with self._lock:
            self._pending.append(run_key)
            enough = max(LAST_RUNS_AT_ONCE, n_remaining)
            if len(self._pending) < min(RUNS_AT_ONCE, enough):
                return
            batch, self._pending = self._pending, []
        self._thread.submit(self._validate, batch)

    def _validate(self, keys: Sequence[str]) -> None:
        try:
            runs = finished_runs(self._run.ledger, self._run.plan.name, keys)
            validate_changed(self._run, runs)
        except Exception as error:  # noqa: BLE001 - `validate` will report it
            self._run.log.warning("validation waits until all runs have ended: %s", error)
