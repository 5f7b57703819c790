"""Publish the results of an experiment to MLflow."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.machine.fault_points import fault_point
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.tasks.outcome import Outcome, Publication
from quorumlab.tasks.session import Session
from quorumlab.tasks.write_results import GeneratedFiles, add_mlflow_runs


def publish(
    session: Session, outcome: Outcome, made: GeneratedFiles, *, again: bool = False
) -> Outcome:
    """Publish to MLflow, and return the outcome with its publication.

    If MLflow is unavailable, warn; the next command publishes. Files count as up to date only once
    MLflow has them. With `again`, MLflow is asked even if the ledger says that it has everything.
    """
    if session.config.tracking.kind == "off":
        made.note()
        return outcome
    ended = [r for r in outcome.results.records if r.state in ENDED]
    is_running = any(r.state == State.RUNNING for r in outcome.results.records)
    if not ended or is_running or outcome.state not in ENDED:
        return outcome  # another command is extending it or repeating a run, and will publish
    if not again and made.are_current() and all(r.published for r in ended):
        known = {r.label: r.mlflow_run_id for r in ended if r.mlflow_run_id}
        return replace(outcome, publication=Publication(known))
    from quorumlab.tasks.mlflow.client import patiently
    from quorumlab.tasks.mlflow.runs import publish_experiment

    try:
        with session.stage("publish", "publishing to MLflow"):
            fault_point("publish.begin")
            work = partial(publish_experiment, session, outcome, renew=bool(made.new))
            runs = patiently(work, session.listener.note)
            session.ledger.set_published(outcome.name, {r.number: runs.get(r.label) for r in ended})
            add_mlflow_runs(session.folder, runs)
            made.note()
    except ServiceUnavailable as error:
        session.warn(str(error))
        return outcome
    return replace(outcome, publication=Publication(runs))
