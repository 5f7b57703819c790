"""Validate finished runs during the simulation, and the remaining ones at its end."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping, Sequence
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
from quorumlab.tasks.outcome import Effort
from quorumlab.tasks.session import Session

RUNS_AT_ONCE = 200
"""Batch size. Smaller batches increase the overhead of Great Expectations."""
LAST_RUNS_AT_ONCE = 25
"""Minimum batch size. Batches shrink near the end to shorten the final validation."""


def validate(session: Session, effort: Effort | None = None) -> ValidationReport | None:
    """Validate the ledger of all finished runs; quarantine those that break the protocol."""
    if session.config.validation.mode == "off":
        return None
    with session.stage("validate", "validating the ledger"):
        fault_point("validate.begin")
        finished = finished_runs(session.ledger, session.name)
        known = effort.validated if effort else {}
        report, _ = validate_changed(session, finished, known, session.listener.stage)
        report = with_own_expectations(report, finished, session.config.validation.expectations)
    reasons: dict[str, str] = {}
    for failure in report.failed:
        rule, detail = failure.expectation, failure.detail
        session.log.error("%s", RunInvalid(run=failure.run_id[:12], rule=rule, detail=detail))
        reasons.setdefault(failure.run_id, f"{rule}: {detail}")
    n_failed = len(report.failed)
    session.log.info("validation: %d expectations, %d failures", len(report.expectations), n_failed)
    fault_point("validate.end")
    if session.config.validation.mode == "strict":
        session.ledger.quarantine(session.name, reasons)
    return report


def validate_changed(
    session: Session,
    finished: Sequence[Run],
    known: Mapping[int, str],
    show: Callable[[str], None] = lambda _: None,
) -> tuple[ValidationReport, dict[int, str]]:
    """Validate the finished runs that have changed since they were found valid.

    Return the report and the fingerprints of the valid ones, which a later call takes as `known`.
    `show` gets the progress as text, where there is more than one batch.
    """
    changed = changed_runs(session.ledger, finished, known)
    rows = [row for row in finished if row.id in changed]
    if not rows:
        return ValidationReport(
            success=True, expectations=expectation_names(finished), failed=()
        ), {}

    def show_progress(n_done: int) -> None:
        if n_done < len(rows):
            show(f"validating the ledger: {n_done:,} of {len(rows):,} runs")

    if session.config.orchestrator.kind == "none":  # for a quick start
        report = validate_runs(session.ledger, rows, on_progress=show_progress)
    else:
        from quorumlab.tasks.expectations import validate_with_great_expectations

        report = validate_with_great_expectations(session.ledger, rows, show_progress)
    broken = {failure.run_id for failure in report.failed}
    valid = [row for row in rows if row.run_key not in broken]
    session.ledger.set_validated((r.id, r.horizon, changed[r.id]) for r in valid)
    return report, {row.id: changed[row.id] for row in valid}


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

    def __init__(self, session: Session) -> None:
        self._session = session
        self._n_expected = 0
        self.validated: dict[int, str] = {}
        """Fingerprints of the runs that were found valid, by their numbers."""
        self._pending: list[str] = []
        self._lock = threading.Lock()
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="validation")

    def close(self) -> None:
        """Stop the thread after its current batch."""
        self._thread.shutdown(cancel_futures=True)

    def expect(self, n_runs: int) -> None:
        """Count runs that are about to be executed."""
        self._n_expected += n_runs

    def ended(self, run_key: str) -> None:
        """Add a finished run."""
        counts = self._session.telemetry.runs
        n_remaining = self._n_expected - counts["finished"] - counts["failed"]
        with self._lock:
            self._pending.append(run_key)
            enough = max(LAST_RUNS_AT_ONCE, n_remaining)
            if len(self._pending) < min(RUNS_AT_ONCE, enough):
                return
            batch, self._pending = self._pending, []
        self._thread.submit(self._validate, batch)

    def _validate(self, keys: Sequence[str]) -> None:
        try:
            runs = finished_runs(self._session.ledger, self._session.name, keys)
            self.validated |= validate_changed(self._session, runs, self.validated)[1]
        except Exception as error:  # noqa: BLE001 - `validate` will report it
            self._session.log.warning("validation waits until all runs have ended: %s", error)
