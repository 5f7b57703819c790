"""The stage `validate`: check the finished runs that have changed since they were found valid."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import RunInvalid
from quorumlab.sim_core.ledger.expectations import CHAIN, Run
from quorumlab.sim_core.ledger.validation import (
    ValidationReport,
    changed_runs,
    expectation_names,
    finished_runs,
    validate_runs,
)
from quorumlab.sim_core.machine.fault_points import fault_point
from quorumlab.tasks.outcome import SimulationEffort
from quorumlab.tasks.session import Session
from quorumlab.tasks.validation.ledger_rules import validate_with_great_expectations
from quorumlab.tasks.validation.user_expectations import check_expectations


def validate(session: Session, effort: SimulationEffort | None = None) -> ValidationReport | None:
    """Validate the ledger of all finished runs; quarantine those that break the protocol.

    Pass the `effort` of `simulate` to show in Prefect that this stage follows that one.
    """
    del effort
    if session.config.validation.mode == "off":
        return None
    with session.stage("validate", "validating the ledger"):
        fault_point("validate.begin")
        finished = finished_runs(session.ledger, session.name)
        report = _validate_changed(session, finished)
        own, damaged = session.config.validation.expectations, {f.run_id for f in report.failed}
        report += check_expectations(session.ledger, finished, own, damaged=damaged)
    for text in report.warnings_in_words():
        session.warn(text)
    reasons: dict[str, str] = {}
    for failure in report.failed:
        rule, detail = failure.expectation, failure.detail
        session.log.error("%s", RunInvalid(run=failure.run_id[:12], rule=rule, detail=detail))
        reasons.setdefault(failure.run_id, f"{rule}: {detail}")
    n_failed = len(report.failed)
    session.log.info("validation: %d expectations, %d failures", len(report.expectations), n_failed)
    fault_point("validate.end")
    if session.config.validation.mode == "strict":
        held = {run.id: reasons[run.run_key] for run in finished if run.run_key in reasons}
        session.ledger.quarantine(session.name, held)
        _mark_damage(session, finished, report)
    return report


def _mark_damage(session: Session, runs: Sequence[Run], report: ValidationReport) -> None:
    """Tell all experiments of broken hash chains. Any other failure is this experiment's judgement."""
    breaks = {f.run_id: f"{CHAIN}: {f.detail}" for f in report.failed if f.expectation == CHAIN}
    session.ledger.mark_damage(
        {run.id: breaks[run.run_key] for run in runs if run.run_key in breaks},
        [run.id for run in runs if not run.is_finished and run.run_key not in breaks],
    )


def uses_great_expectations(config: ExperimentConfig) -> bool:
    """Return whether it runs the queries. `orchestrator=none` does without, for a quick start."""
    return config.validation.mode != "off" and config.orchestrator.kind != "none"


def _validate_changed(session: Session, finished: Sequence[Run]) -> ValidationReport:
    """Validate the runs that have changed, and record which of them have passed."""
    ledger = session.ledger
    changed = changed_runs(ledger, finished)
    rows = [row for row in finished if row.id in changed]
    if not rows:
        return ValidationReport(success=True, expectations=expectation_names(finished), failed=())

    def show_progress(n_done: int) -> None:
        if n_done < len(rows):
            session.listener.stage(f"validating the ledger: {n_done:,} of {len(rows):,} runs")

    if uses_great_expectations(session.config):
        report = validate_with_great_expectations(ledger, rows, show_progress)
    else:
        report = validate_runs(ledger, rows, on_progress=show_progress)
    broken = {failure.run_id for failure in report.failed}
    ledger.set_validated(
        [(r.id, r.horizon, changed[r.id]) for r in rows if r.run_key not in broken]
    )
    return report
