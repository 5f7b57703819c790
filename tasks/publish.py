"""Publish the results of an experiment to MLflow."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, cast

from quorumlab.sim_core.analysis.frames import steps_in_parts
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.sim_core.system.machine.fault_points import fault_point
from quorumlab.sim_core.versions.written import note_own_files
from quorumlab.tasks.mlflow.client import SQLITE, patiently
from quorumlab.tasks.mlflow.content import MAX_POINTS, MAX_REPLICATES
from quorumlab.tasks.mlflow.descriptions import describe_experiment
from quorumlab.tasks.mlflow.messenger import Messenger, ending_if_stopped
from quorumlab.tasks.mlflow.parcel import Parcel
from quorumlab.tasks.mlflow.runs import Published, Written, job_of, publish_experiment
from quorumlab.tasks.outcome import Outcome, Publication
from quorumlab.tasks.session import Session
from quorumlab.tasks.write_results import GeneratedFiles, add_mlflow_runs, steps_source


def publish_ahead(session: Session, outcome: Outcome, publisher: Messenger) -> None:
    """Let the publisher write the points to MLflow while this process writes the files."""
    if _is_due(outcome):
        steps_of = partial(_steps_in, session.workspace.folder)
        job = job_of(session, outcome, steps_of)
        publisher.begin_publication(Parcel(job, outcome.results.records))


def publish(
    session: Session,
    outcome: Outcome,
    made: GeneratedFiles,
    *,
    again: bool = False,
    publisher: Messenger | None = None,
) -> Outcome:
    """Publish to MLflow, and return the outcome with its publication.

    If MLflow is unavailable, warn; the next command publishes. Files count as up to date only once
    MLflow has them. With `again`, MLflow is asked even if the ledger says that it has everything.
    """
    if session.config.tracking.kind == "off":
        made.note()
        return outcome
    ended = [r for r in outcome.results.records if r.state in ENDED]
    if not _is_due(outcome):
        return outcome  # another command is extending it or repeating a run, and will publish
    again = again or session.config.tracking.kind == "mlflow_caller"  # its run is new each time
    if not (again or publisher) and made.are_current() and all(r.published for r in ended):
        known = {r.label: r.mlflow_run_id for r in ended if r.mlflow_run_id}
        return replace(outcome, publication=Publication(known))
    try:
        with session.stage("publish", "publishing to MLflow"):
            fault_point("publish.begin")
            runs = _by_label(session, outcome, _publish(session, outcome, made, publisher))
            session.ledger.set_published(outcome.name, {r.number: runs.get(r.label) for r in ended})
            add_mlflow_runs(session.folder, runs)
            _note_store(session)
            made.note()
    except ServiceUnavailable as error:
        session.warn(str(error))
        return outcome
    return replace(outcome, publication=Publication(runs))


def _note_store(session: Session) -> None:
    """Keep a database of MLflow that lies in the project out of the model's later versions."""
    address = session.config.tracking.uri or ""
    if address.startswith(SQLITE):
        note_own_files(
            session.workspace.folder, [Path(address.removeprefix(SQLITE))], is_growing=True
        )


def _is_due(outcome: Outcome) -> bool:
    states = {record.state for record in outcome.results.records}
    return outcome.state in ENDED and State.RUNNING not in states and not states.isdisjoint(ENDED)


def _steps_in(workspace: Path, records: Sequence[RunRecord]) -> Iterator[Any]:
    with opened(workspace) as (_, ledger):
        yield from steps_in_parts(ledger, records)


def _publish(
    session: Session, outcome: Outcome, made: GeneratedFiles, publisher: Messenger | None
) -> Published:
    """Wait for the publisher. If there is no publisher, do its work in this process."""
    listener = session.listener
    written = Written(bool(made.new), describe_experiment(outcome))
    if publisher is not None:
        try:
            return cast("Published", publisher.end_publication(written, listener))
        except ChildProcessError as error:
            session.note(f"the process for MLflow has ended ({error}), so this one publishes")
    job = job_of(session, outcome, steps_source(session))
    after_run = partial(job.show_progress, show=listener.stage)
    reminding = partial(ending_if_stopped, workspace=job.workspace)
    work = partial(publish_experiment, session.ledger, job, lambda: written, after_run, reminding)
    return patiently(work, listener.note)


def _by_label(session: Session, outcome: Outcome, published: Published) -> dict[str, str]:
    """Return the MLflow run of each point, and say what MLflow lacks."""
    labels = outcome.results.labels
    if len(published.points) == MAX_POINTS < len(labels):
        session.listener.note(
            f"MLflow gets the first {MAX_POINTS:,} of {len(labels):,} points. All are in summary.json"
        )
    n_runs = len(outcome.results.records)
    if session.config.tracking.replicates and published.points and n_runs > MAX_REPLICATES:
        session.listener.note(
            f"MLflow gets at most {MAX_REPLICATES:,} of the {n_runs:,} replicates as runs of their "
            "own. All are in runs.parquet"
        )
    if published.problems:
        session.warn(published.problems[0])
    return published.points or dict.fromkeys(labels, published.whole)
