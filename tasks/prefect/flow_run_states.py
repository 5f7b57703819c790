"""Correct the states of Prefect's flow runs to match the ledger.

Labels identify a flow run's workspace and experiment, because the parameters of a form never
include the workspace, and usually do not include the experiment's name.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import islice
from pathlib import Path
from typing import Any
from uuid import UUID

from prefect.client.orchestration import SyncPrefectClient, get_client
from prefect.client.schemas.filters import FlowFilter, FlowRunFilter
from prefect.client.schemas.objects import FlowRun, StateType
from prefect.client.schemas.sorting import FlowRunSort
from prefect.context import FlowRunContext
from prefect.states import AwaitingRetry, Cancelled, Completed, Crashed, Failed

from quorumlab.sim_core.system.folders.workspace_identity import (
    MARK,
    provide_identity,
    read_identity,
)

FLOW = "experiment"
FLOWS = [FLOW, "model", "sweep", "quickstart", "study", "study-form", "canary"]
"""The flows that run an experiment."""
EXPERIMENT = "quorumlab.experiment"
"""The label with the name of a flow run's experiment."""
IS_DONE = "quorumlab.experiment_is_done"
"""Label of a flow run that may continue after its experiment has ended.

For example, the flow run of a scheduled study goes on to compute a verdict.
"""
OWN_NAME = "quorumlab.name"
"""The label with the name that quorumlab has given to a flow run."""
PAGE = 200
OPEN = [StateType.RUNNING, StateType.PENDING, StateType.CRASHED, StateType.CANCELLING]
CANCELLED = [StateType.CANCELLING, StateType.CANCELLED]
MAX_SEARCHED = 2_000
REASON = "set by quorumlab reconcile to match the ledger"


@dataclass(frozen=True)
class Record:
    """A flow run that Prefect lists as running, pending, crashed or cancelling."""

    ids: tuple[UUID, ...]
    """The IDs of the flow run and, if it is a subflow, of its parent."""
    experiment: str
    state: str
    is_deployed: bool
    """Whether Prefect's worker will execute the flow run again if it is rescheduled."""
    seconds_in_state: float


def mark_flow_run(workspace: Path, experiment: str | None = None) -> None:
    """Label the current flow run with an existing workspace's identity and the experiment name.

    Raises:
        WorkspaceError: the workspace's identity file is damaged.
        httpx.HTTPError: the server does not respond.
    """
    if _current_flow_run() is not None:
        experiment_labels = {} if experiment is None else {EXPERIMENT: experiment, IS_DONE: False}
        _set_labels({MARK: provide_identity(workspace).id, **experiment_labels})


def name_flow_run(name: str) -> None:
    """Give the current flow run the name of its experiment.

    Raises:
        httpx.HTTPError: the server does not respond.
    """
    if (run := _current_flow_run()) is not None and run.name != name:
        _set_labels({OWN_NAME: name})
        with get_client(sync_client=True) as client:
            client.update_flow_run(run.id, name=name)


def has_own_name() -> bool:
    """Return whether an earlier try of the current flow run has named it."""
    run = _current_flow_run()
    return run is not None and (run.labels or {}).get(OWN_NAME) == run.name


def mark_experiment_done() -> None:
    """Record that the current flow run has finished its experiment.

    From then on, the ledger no longer determines the state of the flow run.

    Raises:
        httpx.HTTPError: the server does not respond.
    """
    _set_labels({IS_DONE: True})


def experiment_of_earlier_try() -> str | None:
    """Return the experiment name that the previous try used, or None if this is not a retry."""
    run = _current_flow_run()
    name = (run.labels or {}).get(EXPERIMENT) if run is not None else None
    return name if isinstance(name, str) and run is not None and run.run_count > 1 else None


def _current_flow_run() -> FlowRun | None:
    context = FlowRunContext.get()
    return context.flow_run if context is not None else None


def _set_labels(labels: dict[str, Any]) -> None:
    if (run := _current_flow_run()) is not None:
        with get_client(sync_client=True) as client:
            client.update_flow_run_labels(run.id, labels)


def _experiment_of(run: FlowRun, mark: str) -> str | None:
    """Return a flow run's experiment, or None if it has planned none in the workspace with `mark`."""
    labels = run.labels or {}
    return str(labels[EXPERIMENT]) if labels.get(MARK) == mark and EXPERIMENT in labels else None


def open_records(workspace: Path) -> list[Record]:
    """Return the open flow runs of a workspace's experiments, latest first.

    Raises:
        WorkspaceError: the workspace's identity file is damaged.
        httpx.HTTPError: the server does not respond.
    """
    if (identity := read_identity(workspace)) is None:
        return []
    records = []
    seen = set()
    with get_client(sync_client=True) as client:
        for run in _open_runs(client):
            experiment = _experiment_of(run, identity.id)
            if experiment is None or (run.labels or {}).get(IS_DONE):
                continue
            parent = _parent(client, run)
            is_first = parent is not None and parent.id not in seen  # retries share a parent
            outer = parent if parent is not None and is_first else run
            assert outer.state is not None
            seen.add(outer.id)
            records.append(
                Record(
                    ids=tuple(dict.fromkeys((run.id, outer.id))),
                    experiment=experiment,
                    state=outer.state.type.value,
                    is_deployed=outer.deployment_id is not None,
                    seconds_in_state=(datetime.now(UTC) - outer.state.timestamp).total_seconds(),
                )
            )
    return records


def was_cancelled(workspace: Path, name: str) -> bool:
    """Return whether an experiment's latest flow run, or that flow run's parent, was cancelled.

    Raises:
        httpx.HTTPError: the server does not respond.
    """
    if (identity := read_identity(workspace)) is None:
        return False
    with get_client(sync_client=True) as client:
        for run in islice(_open_runs(client, list(StateType)), MAX_SEARCHED):
            if _experiment_of(run, identity.id) == name:
                runs = (run, _parent(client, run, CANCELLED))
                return any(
                    candidate and candidate.state and candidate.state.type in CANCELLED
                    for candidate in runs
                )
    return False


def ended_nights(
    client: SyncPrefectClient, workspace: Path, name: str, created_at: float
) -> list[FlowRun]:
    """Return the completed and failed flow runs that have given a verdict on a scheduled experiment.

    Those that ended before `created_at` belong to an earlier experiment of that name.
    """
    if (identity := read_identity(workspace)) is None:
        return []
    ended = _open_runs(client, [StateType.COMPLETED, StateType.FAILED])
    return [
        run
        for run in islice(ended, MAX_SEARCHED)
        if _experiment_of(run, identity.id) == name
        and (run.labels or {}).get(IS_DONE)
        and run.state is not None
        and run.state.timestamp.timestamp() >= created_at
    ]


def _open_runs(client: SyncPrefectClient, states: Sequence[StateType] = OPEN) -> Iterator[FlowRun]:
    flows = FlowFilter.model_validate({"name": {"any_": FLOWS}})
    open_states = FlowRunFilter.model_validate({"state": {"type": {"any_": list(states)}}})
    offset = 0
    while runs := client.read_flow_runs(
        flow_filter=flows,
        flow_run_filter=open_states,
        sort=FlowRunSort.START_TIME_DESC,
        limit=PAGE,
        offset=offset,
    ):
        yield from runs
        offset += len(runs)


def _parent(
    client: SyncPrefectClient, run: FlowRun, states: Sequence[StateType] = OPEN
) -> FlowRun | None:
    """Return the parent flow run if its state is in `states`, otherwise None."""
    if run.parent_task_run_id is None:
        return None
    parent = client.read_task_run(run.parent_task_run_id).flow_run_id
    outer = client.read_flow_run(parent) if parent is not None else None
    return outer if outer is not None and outer.state and outer.state.type in states else None


def correct(record: Record, state: str) -> None:
    """Set the state of a flow run: `finished`, `failed`, `cancelled`, `crashed` or `scheduled`.

    `crashed` frees the flow run's concurrency slots. `scheduled` does the same, and also lets
    Prefect's worker execute the flow run again under the same ID.
    """
    outer = record.ids[-1]
    with get_client(sync_client=True) as client:
        if kind := {"finished": Completed, "failed": Failed, "cancelled": Cancelled}.get(state):
            for run in record.ids:
                client.set_flow_run_state(run, kind(message=REASON), force=True)
            return
        for run in record.ids:
            if run != outer or record.state != StateType.CRASHED.value:
                client.set_flow_run_state(run, Crashed(message=REASON), force=True)
        if state == "scheduled":
            client.set_flow_run_state(outer, AwaitingRetry(message=REASON), force=True)
