"""An experiment from its points to its results: plan, execute, validate, write, publish.

`compose` makes the points from what a user typed. `launch_experiment` starts the experiment: here, or as a flow of
Prefect, see `prefect_flow`.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from quorumlab.flows.config.search import is_optimisation, stored_trials
from quorumlab.flows.execute import LOG, Orchestrator, execute_missing
from quorumlab.flows.registration import open_run
from quorumlab.sim_core.analysis.comparison.report import Question, Report, compare
from quorumlab.sim_core.analysis.comparison.verdicts import SmallestEffect
from quorumlab.sim_core.analysis.optimisation.report import optimisation_of
from quorumlab.sim_core.analysis.results import (
    Execution,
    ExperimentResults,
    collect_results,
    shown_metrics,
)
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.errors import RunFailed
from quorumlab.sim_core.ledger.retention import remove_garbage
from quorumlab.sim_core.ledger.validation import ValidationReport
from quorumlab.sim_core.runs.plan import Point
from quorumlab.tasks.experiment_run import ExperimentRun, Outcome
from quorumlab.tasks.monitoring.logs import open_log
from quorumlab.tasks.publish import publish
from quorumlab.tasks.validate import validate
from quorumlab.tasks.write_results import write_results

MAX_COMPARISONS = 2_000
"""Most comparisons made at the end of an experiment. This many take a few seconds."""


def run_experiment(
    config: ExperimentConfig,
    points: Sequence[Point],
    orchestrator: Orchestrator | None = None,
    *,
    execute: bool = True,
) -> None:
    """Run every replicate of every point that has no result yet, and publish the results.

    Without points, the configuration alone is run. Without `execute`, the results in the ledger are
    validated, written and published. By default its stages run in this process.

    Raises:
        UserError: the configuration, a data file or the workspace cannot be used.
        ServiceUnavailable: a service that is needed does not start.
        RunFailed: a run failed, or broke the protocol.
    """
    orchestrator = orchestrator or Orchestrator()
    run = open_run(config, points)
    run.log = orchestrator.log
    about: dict[str, str | int] = {"key": run.plan.key, "executor": config.executor.kind}
    about |= {"points": len(run.plan.labels), "runs": len(run.plan.runs)}
    with logged(run), run.closing(), run.telemetry.exporting(about):
        with run.telemetry.sampling():
            executions: dict[str, Execution] = {}
            if execute:
                executions = execute_missing(run, orchestrator)
            else:
                run.announce_plan()
            remove_garbage(run.ledger, run.checkpoints, run.plan.name)
            report = orchestrator.stage("validate", lambda: validate(run))
            outcome = conclude(run, executions, report)
            files = orchestrator.stage("write-results", lambda: write_results(run, outcome, report))
            orchestrator.show_results(outcome)
        orchestrator.stage("publish", lambda: publish(run, outcome, files))
        run.log_figures()
        level = logging.INFO if outcome.state == "finished" else logging.ERROR
        counts = ", ".join(f"{n} {state}" for state, n in outcome.counts.items())
        LOG.log(level, "experiment %s: %s runs", outcome.state, counts)
        run.listener.finished(outcome, run)
    if outcome.state != "finished":
        raise RunFailed(describe_failure(outcome))


def conclude(
    run: ExperimentRun, executions: dict[str, Execution], report: ValidationReport | None
) -> Outcome:
    """Collect the results, and write the final state of the experiment to the ledger."""
    run.expect_experiment()
    findings = collect_results(run.ledger, run.plan.name, executions)
    states = [record.state for record in findings.records]
    finished = [r.run_id for r in findings.records if r.state == "finished"]
    counts = {
        "planned": len(states),
        "finished": len(finished),
        "reused": len(set(finished) - set(executions)),
        "failed": states.count("failed"),
        "quarantined": states.count("quarantined"),
    }
    is_valid = report is None or report.success or run.config.validation.mode != "strict"
    state = "finished" if is_valid and len(finished) == len(states) else "failed"
    validation = report.to_json() if report else None
    optimisation = None
    if is_optimisation(run.config):
        trials = stored_trials(run.config, findings)[1]
        optimisation = optimisation_of(run.config, trials, findings.records)
    run.ledger.set_experiment(run.plan.name, state=state, validation=validation)
    return Outcome(
        name=run.plan.name,
        key=run.plan.key,
        state=state,
        counts=counts,
        findings=findings,
        validation=validation,
        environment=run.environment,
        wall_seconds=round(time.monotonic() - run.began, 3),
        comparison=compare_points(run, findings),
        optimisation=optimisation,
    )


def compare_points(run: ExperimentRun, findings: ExperimentResults) -> Report | None:
    """Compare the points with the baseline.

    None for a single point, for points that a design or an optimisation has chosen, without
    `output.tables`, and for so many comparisons that they are left to `quorumlab compare`.
    """
    config, settings = run.config, run.config.comparison
    n = (len(findings.labels) - 1) * len(settings.metrics or shown_metrics(findings.points))
    is_drawn = isinstance(config.design, SampledDesign) or is_optimisation(config)
    if is_drawn or not config.output.tables or not 0 < n <= MAX_COMPARISONS:
        return None
    question = Question(
        baseline=settings.baseline,
        metrics=settings.metrics,
        smallest=SmallestEffect(settings.smallest_effect),
    )
    with run.stage("compare", "comparing points"):
        return compare(findings.records, findings.labels, question)


def describe_failure(outcome: Outcome) -> str:
    """Return which runs have no valid result, and why, as one paragraph."""
    counts = outcome.counts
    parts = [f"{counts[s]} {s}" for s in ("failed", "quarantined") if counts[s]]
    first = next((r for r in outcome.findings.records if r.error), None)
    reason = ""
    if first is not None and first.error:
        why = first.error.partition("\n")[0]
        reason = f"; first: run {first.run_id[:12]} ({first.label}): {why}"
    restored = "restore a quarantined" if counts["quarantined"] else "repeat a failed"
    advice = f". To {restored} run: quorumlab replay RUN"
    broken = ", ".join(parts) or "validation refused"
    return f"{broken} of {counts['planned']} runs{reason}{advice}"


@contextmanager
def logged(run: ExperimentRun) -> Iterator[None]:
    """Write the log of an experiment while the block lasts, with the error that ends it early."""
    with open_log(run.log_target):
        n_points, n_runs = len(run.plan.labels), len(run.plan.runs)
        LOG.info("experiment begins: %d points, %d runs", n_points, n_runs)
        try:
            yield
        except BaseException as error:
            LOG.error("experiment stops: %s", str(error) or type(error).__name__)
            LOG.debug("traceback", exc_info=error)
            raise
