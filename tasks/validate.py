"""The stage `validate`: check the finished runs that were not found valid during the simulation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from quorumlab.sim_core.config.experiment import OwnExpectation
from quorumlab.sim_core.errors import RunInvalid
from quorumlab.sim_core.fault_points import fault_point
from quorumlab.sim_core.ledger.expectations import Run
from quorumlab.sim_core.ledger.experiments import KEYS_AT_ONCE
from quorumlab.sim_core.ledger.validation import (
    ValidationReport,
    finished_runs,
)
from quorumlab.tasks.early_validation import uses_great_expectations
from quorumlab.tasks.outcome import Effort
from quorumlab.tasks.session import Session
from quorumlab.tasks.validation_process import validate_changed


def validate(session: Session, effort: Effort | None = None) -> ValidationReport | None:
    """Validate the ledger of all finished runs; quarantine those that break the protocol."""
    if session.config.validation.mode == "off":
        return None
    with session.stage("validate", "validating the ledger"):
        fault_point("validate.begin")
        known = effort.validated if effort else {}
        finished = finished_runs(session.ledger, session.name, _keys_to_read(session, known))
        report, valid = validate_changed(
            session.ledger,
            finished,
            known,
            with_great_expectations=uses_great_expectations(session.config),
            show=session.listener.stage,
        )
        session.ledger.set_validated(valid)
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


def _keys_to_read(session: Session, known: Mapping[int, str]) -> list[str] | None:
    """Return the few runs that this command has not found valid yet, or None for all runs."""
    if not known or session.config.validation.expectations:
        return None
    runs = session.ledger.validated_of(session.name)
    keys = [key for run, key, validated in runs if known.get(run, "") != validated]
    one = [key for _, key, _ in runs[:1]]  # its model tells which rules have been checked
    return keys + one if len(keys) < KEYS_AT_ONCE else None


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
