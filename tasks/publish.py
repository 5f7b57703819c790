"""Publish the results of an experiment to MLflow."""

from __future__ import annotations

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.fault_points import fault_point
from quorumlab.sim_core.run_row import ENDED
from quorumlab.tasks.experiment_run import ExperimentRun, Outcome
from quorumlab.tasks.write_results import GeneratedFiles, add_mlflow_runs


def publish(run: ExperimentRun, outcome: Outcome, made: GeneratedFiles) -> None:
    """Publish to MLflow. If it is unavailable, warn; the next command publishes.

    Files count as up to date only once MLflow has them.
    """
    if run.config.tracking.kind == "off":
        made.note()
        return
    ended = [r for r in outcome.findings.records if r.state in ENDED]
    if made.are_current() and all(r.published for r in ended):
        return
    from quorumlab.tasks.mlflow_runs import publish_experiment

    try:
        with run.stage("publish", "publishing to MLflow"):
            fault_point("publish.begin")
            runs = publish_experiment(run, outcome, renew=bool(made.new))
            run.ledger.set_published(outcome.name, {r.number: runs.get(r.label) for r in ended})
            add_mlflow_runs(run.folder, runs)
            made.note()
    except ServiceUnavailable as error:
        run.warn(str(error))
