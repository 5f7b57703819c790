"""The stage `register`: enter an experiment and its runs in the ledger."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from itertools import count
from typing import Any

from quorumlab.sim_core.ledger.deletion import delete_experiment
from quorumlab.sim_core.ledger.extensions import earlier_experiment, go_back, keep_earlier
from quorumlab.sim_core.ledger.growth import check_growth, experiment_to_continue, has_results
from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.metrics.meanings import as_json
from quorumlab.sim_core.model_interface.capabilities import Preparation, metrics_of
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.project_versions import ProjectVersions
from quorumlab.sim_core.runs.plan import Plan, plan_runs
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.tasks.history.deleted_files import remove_files
from quorumlab.tasks.monitoring.environment import describe_environment
from quorumlab.tasks.session import Session

TURN_POLL_SECONDS = 0.2


def register(session: Session, plan: Plan) -> Plan:
    """Register an experiment. Return its plan with the runs that earlier commands have added.

    If another command is simulating this very experiment, wait until it has ended.

    Raises:
        ExperimentConflict: the name exists and is another experiment.
    """
    ledger, config = session.ledger, session.config
    _await_turn(session)
    existing = experiment_to_continue(ledger, plan, config)
    if existing is not None and existing.key != session.experiment().key:
        go_back(ledger, plan.name)
        session.note(f"{plan.name} goes back to what it was before its unfinished extension")
    began = existing.created_at if existing else None  # it identifies failed runs in MLflow too
    if existing is not None and existing.key != plan.key and not has_results(ledger, existing):
        delete_experiment(ledger, plan.name, partial(remove_files, session.workspace.folder))
        existing = None
    if existing is not None:
        if config.optimise.factors and len(existing.points) > len(plan.points):
            plan = plan_runs(config, stored_points(existing)[1])  # chosen since they were read
        check_growth(existing, plan, config)
        if config.experiment.until is not None or config.optimise.factors:
            plan = plan_runs(config, plan.points, _replicates_so_far(session, plan))
        _keep_result(session, existing, plan)
        if config.validation.mode != "strict":
            ledger.quarantine(plan.name, {})
    versions = ProjectVersions.of(load_model(config.model))
    unused = versions.notes_before_registering(ledger, plan.name, config.model_dump(mode="json"))
    write_plan(session, plan, existing, began)
    for note in (*unused, *versions.notes_after_registering(ledger, plan.name)):
        session.note(note)
    return plan


def _await_turn(session: Session) -> None:
    for n_refusals in count():
        if session.presence.take_turn():
            return
        if n_refusals == 1:  # the first may come from a command that only looks at the lock
            session.note(f"waiting for the other command that is running {session.name}")
        time.sleep(TURN_POLL_SECONDS)


def _keep_result(session: Session, existing: Experiment, plan: Plan) -> None:
    """Keep what an ended experiment says. A failed extension does not replace the result before it."""
    ledger, detail = session.ledger, existing.config.get("ledger", {}).get("detail")
    if existing.state == State.FAILED and (earlier := earlier_experiment(ledger, plan.name)):
        is_retry = (existing.key, detail) == (plan.key, session.config.ledger.detail)
        lacks_results = not all(row.has_result for row in ledger.runs_of(plan.name))
        if is_retry or (lacks_results and earlier.state == State.FINISHED):
            return
    if existing.state in ENDED:
        keep_earlier(ledger, plan.name)


def _replicates_so_far(session: Session, plan: Plan) -> list[int]:
    """Return how many replicates each point has in the ledger, at least those asked for."""
    rows = session.ledger.runs_of(plan.name)
    registered = Counter(row.point for row in rows)
    n_replicates = {row.run_key: registered[row.point] for row in rows}
    first = [run.spec.run_key for run in plan.runs if run.spec.replicate == 0]
    return [
        max(session.config.experiment.first_replicates, n_replicates.get(key, 0)) for key in first
    ]


def write_plan(
    session: Session,
    plan: Plan,
    existing: Experiment | None,
    began: float | None = None,
    proposals: Sequence[Mapping[str, Any]] = (),
) -> None:
    """Write an experiment and its runs to the ledger.

    `began` is the start of one that it replaces. `proposals` are those of a calibration.
    """
    now, config = time.time(), session.config
    proposals = proposals or (existing.points[0].get("proposals", ()) if existing else ())
    rounds = {"proposals": list(proposals)} if proposals else {}
    has_grown = existing is not None and existing.key != plan.key
    experiment = Experiment(
        name=plan.name,
        key=plan.key,
        revision=(existing.revision + has_grown) if existing else 1,
        state=State.RUNNING,
        config=config.model_dump(mode="json"),
        points=[
            {"label": point.label, "settings": point.settings, "values": values, **rounds}
            for point, values in zip(plan.points, plan.values, strict=True)
        ],
        environment=describe_environment() | {"model_version": load_model(config.model).version()},
        metrics=as_json(metrics_of(load_model(config.model), config)),
        created_at=existing.created_at if existing else began or now,
        updated_at=now,
    )
    Preparation.of(load_model(config.model)).prepare(plan.configs)
    session.ledger.register(experiment, [(planned.point, planned.spec) for planned in plan.runs])
