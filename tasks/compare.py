"""The stage `compare`: which points are better."""

from __future__ import annotations

from dataclasses import replace

from quorumlab.sim_core.analysis.calibration.findings import Calibration
from quorumlab.sim_core.analysis.comparison.findings import Question, Report
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.optimisation.report import optimisation_of
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.runs.run_row import State
from quorumlab.tasks.execution.rounds import PointSearch
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.session import Session

MAX_COMPARISONS = 2_000
"""Most comparisons made at the end of an experiment. This many take a few seconds."""


def compare_points(
    session: Session, outcome: Outcome, search: PointSearch | None = None
) -> Outcome:
    """Return the outcome with its comparison, the result of its search, or its calibration."""
    findings = outcome.findings
    if session.config.calibrate.is_set:
        return replace(outcome, calibration=_calibration(session, outcome))
    if search is None:
        return replace(outcome, comparison=_with_baseline(session, findings))
    _, trials = search.trials_of(findings)
    return replace(outcome, optimisation=optimisation_of(session.config, trials, findings.records))


def _calibration(session: Session, outcome: Outcome) -> Calibration | None:
    from quorumlab.sim_core.analysis.stored_calibration import stored_calibration  # slow

    if outcome.state != State.FINISHED:
        return None
    with session.stage("compare", "checking the fit"):
        records = outcome.findings.records
        return stored_calibration(session.ledger, session.experiment(), session.config, records)


def _with_baseline(session: Session, findings: ExperimentResults) -> Report | None:
    """Compare the points with the baseline.

    None for a single point without ranges, percentiles or bands, for points that a design has chosen, without
    `output.tables`, and for so many comparisons that they are left to `quorumlab compare`.
    A selection of the best point always gets its answer.
    """
    config, settings = session.config, session.config.comparison
    n = (len(findings.labels) - 1) * len(settings.metrics or findings.main_metrics)
    is_drawn = isinstance(config.design, SampledDesign)
    question = Question.of(config)
    has_more = question.over_draws or question.percentiles or config.has_bands
    is_enough = n > 0 or (has_more and findings.main_metrics)
    is_wanted = not is_drawn and config.output.tables and is_enough and n <= MAX_COMPARISONS
    if not is_wanted and not (question.race and n):
        return None
    with session.stage("compare", "comparing points"):
        report = compare(findings.records, findings.labels, question)
        if not config.has_bands:
            return report
        from quorumlab.sim_core.analysis.stored_bands import with_bands  # imports pandas

        return with_bands(report, session.ledger, findings.records, config.output.time)
