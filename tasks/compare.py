"""The stage `compare`: which points are better."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from quorumlab.sim_core.analysis.comparison.findings import Question, Report
from quorumlab.sim_core.analysis.comparison.report import compare
from quorumlab.sim_core.analysis.records import metric_names
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.methods.calibration.findings import Calibration
from quorumlab.sim_core.methods.search.report import optimisation_of
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.runs.run_row import State
from quorumlab.tasks.execution.rounds import PointSearch
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.report.answers import answer_of_outcome
from quorumlab.tasks.session import Session

if TYPE_CHECKING:
    from quorumlab.sim_core.methods.sensitivity.stored import Sensitivity

MAX_COMPARISONS = 2_000
"""Most comparisons made at the end of an experiment. This many take a few seconds."""


def compare_points(
    session: Session, outcome: Outcome, search: PointSearch | None = None
) -> Outcome:
    """Return the outcome with its answer: a comparison, a search, a calibration or a sensitivity analysis."""
    findings, config = outcome.findings, session.config
    if config.calibrate.is_set:
        found = replace(outcome, calibration=_calibration(session, outcome))
    elif search is not None:
        _, trials = search.trials_of(findings)
        found = replace(outcome, optimisation=optimisation_of(config, trials, findings.records))
    else:
        comparison = _with_baseline(session, findings)
        found = replace(outcome, comparison=comparison, sensitivity=_sensitivity(session, outcome))
    return replace(found, answer=answer_of_outcome(found, config))


def _sensitivity(session: Session, outcome: Outcome) -> Sensitivity | None:
    config = session.config
    is_wanted = config.design.kind in ("saltelli", "morris") and config.output.tables
    if not is_wanted or outcome.state != State.FINISHED:
        return None
    from quorumlab.sim_core.methods.sensitivity.stored import sensitivity_of  # imports pandas

    known = metric_names(outcome.findings.records)
    metrics = [name for name in directed(config.comparison.metrics) if name in known]
    try:
        with session.stage("compare", "analysing the factors"):
            return sensitivity_of(session.experiment(), outcome.findings, metrics)
    except UserError as error:  # its results stay readable
        session.warn(str(error))
        return None


def _calibration(session: Session, outcome: Outcome) -> Calibration | None:
    from quorumlab.sim_core.methods.calibration.stored import stored_calibration  # slow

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
