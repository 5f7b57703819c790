"""Correct the states of Prefect's flow runs to match the ledger.

Labels say what a flow run is about, because the parameters of a form name neither its workspace
nor, as a rule, its experiment.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import islice
from pathlib import Path
from typing import Any
from uuid import UUID

from prefect.client.orchestration import SyncPrefectClient, get_client
from prefect.client.schemas.filters import ArtifactFilter, FlowFilter, FlowRunFilter
from prefect.client.schemas.objects import FlowRun, StateType
from prefect.client.schemas.sorting import FlowRunSort
from prefect.context import FlowRunContext
from prefect.exceptions import ObjectNotFound
from prefect.states import AwaitingRetry, Cancelled, Completed, Crashed, Failed

from quorumlab.sim_core.system.folders.workspace_identity import (
    MARK,
    provide_identity,
    read_identity,
)

FLOW = "experiment"
FLOWS = [FLOW, "model", "sweep", "quickstart", "study", "canary"]
"""The flows that run an experiment."""
EXPERIMENT = "quorumlab.experiment"
"""The label with the name of a flow run's experiment."""
IS_DONE = "quorumlab.experiment_is_done"
"""The label of a flow run that may go on after its experiment, as a night does to judge it."""
PAGE = 200
OPEN = [StateType.RUNNING, StateType.PENDING, StateType.CRASHED, StateType.CANCELLING]
CANCELLED = [StateType.CANCELLING, StateType.CANCELLED]
MAX_SEARCHED = 2_000
REASON = "set by quorumlab reconcile to match the ledger"


@dataclass(frozen=True)
class Record:
    """A flow run that Prefect lists as running, pending, crashed or cancelling."""

    ids: tuple[UUID, ...]
    """The flow run, and the one of which it is a subflow."""
    name: str
    state: str
    parameters: dict[str, Any]
    """What describes its experiment: a `name`, or a `config` and `points`."""
    is_deployed: bool
    """Whether Prefect's worker runs it again when it is scheduled."""
    seconds_in_state: float


def mark_flow_run(workspace: Path, experiment: str | None = None) -> None:
    """Label the current flow run with the identity of an existing workspace, and with its experiment.

    Raises:
        WorkspaceError: the file of its identity is damaged.
        httpx.HTTPError: the server does not answer.
    """
    if _current() is not None:
        about = {} if experiment is None else {EXPERIMENT: experiment, IS_DONE: False}
        _label({MARK: provide_identity(workspace).id, **about})


def mark_experiment_done() -> None:
    """Note that the ledger no longer says which state the current flow run should have.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    _label({IS_DONE: True})


def experiment_of_earlier_try() -> str | None:
    """Return the experiment that the current flow run had before a retry."""
    run = _current()
    name = (run.labels or {}).get(EXPERIMENT) if run is not None else None
    return name if isinstance(name, str) and run is not None and run.run_count > 1 else None


def _current() -> FlowRun | None:
    context = FlowRunContext.get()
    return context.flow_run if context is not None else None


def _label(labels: dict[str, Any]) -> None:
    if (run := _current()) is not None:
        with get_client(sync_client=True) as client:
            client.update_flow_run_labels(run.id, labels)


def _described(run: FlowRun) -> dict[str, Any]:
    """Return what describes a flow run's experiment; nothing if it has not planned one yet."""
    if name := (run.labels or {}).get(EXPERIMENT):
        return {"name": name}
    return run.parameters if isinstance(run.parameters.get("config"), dict) else {}


def open_records(workspace: Path, *, is_own_server: bool = False) -> list[Record]:
    """Return the open flow runs of a workspace, latest first.

    They are those with its label. Flow runs of releases up to 0.2.0 have none, and workspaces on
    other machines may have the same path. So a path counts only on the workspace's own server.

    Raises:
        WorkspaceError: the file of its identity is damaged.
        httpx.HTTPError: the server does not answer.
    """
    identity = read_identity(workspace)

    def is_ours(run: FlowRun) -> bool:
        if mark := (run.labels or {}).get(MARK):
            return identity is not None and mark == identity.id
        return is_own_server and _workspace_of(run.parameters) == workspace.absolute()

    records = []
    seen = set()
    with get_client(sync_client=True) as client:
        for run in _open_runs(client):
            if not is_ours(run) or not _described(run) or (run.labels or {}).get(IS_DONE):
                continue
            parent = _parent(client, run)
            is_first = parent is not None and parent.id not in seen  # retries share a parent
            outer = parent if parent is not None and is_first else run
            assert outer.state is not None
            seen.add(outer.id)
            records.append(
                Record(
                    ids=tuple(dict.fromkeys((run.id, outer.id))),
                    name=outer.name,
                    state=outer.state.type.value,
                    parameters=_described(run),
                    is_deployed=outer.deployment_id is not None,
                    seconds_in_state=(datetime.now(UTC) - outer.state.timestamp).total_seconds(),
                )
            )
    return records


def was_cancelled(
    workspace: Path, name: str, name_of: Callable[[dict[str, Any]], str | None]
) -> bool:
    """Return whether somebody has cancelled the latest flow run of an experiment, or the one that started it.

    `name_of` returns the experiment that the parameters of a flow run describe.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    if (identity := read_identity(workspace)) is None:
        return False
    with get_client(sync_client=True) as client:
        for run in islice(_open_runs(client, list(StateType)), MAX_SEARCHED):
            if (run.labels or {}).get(MARK) == identity.id and name_of(_described(run)) == name:
                runs = (run, _parent(client, run, CANCELLED))
                return any(each and each.state and each.state.type in CANCELLED for each in runs)
    return False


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
    """Return the parent flow run, if it is in one of some states."""
    if run.parent_task_run_id is None:
        return None
    parent = client.read_task_run(run.parent_task_run_id).flow_run_id
    outer = client.read_flow_run(parent) if parent is not None else None
    return outer if outer is not None and outer.state and outer.state.type in states else None


def _workspace_of(parameters: dict[str, Any]) -> Path | None:
    config = parameters.get("config")
    folder = config.get("workspace", "workspace") if isinstance(config, dict) else None
    return Path(folder).absolute() if isinstance(folder, str) else None


def correct(record: Record, state: str) -> None:
    """Set the state of a flow run: `finished`, `failed`, `cancelled`, `crashed` or `scheduled`.

    `crashed` frees its concurrency slots. `scheduled` also lets Prefect's worker run it again,
    under the same id.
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


def delete_flow_runs(ids: Sequence[str]) -> None:
    """Delete flow runs with their artifacts. The server deletes their tasks and logs.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    wanted = ArtifactFilter.model_validate({"flow_run_id": {"any_": list(ids)}})
    with get_client(sync_client=True) as client:
        for artifact in client.read_artifacts(artifact_filter=wanted):
            client.delete_artifact(artifact.id)
        for run in ids:
            with suppress(ObjectNotFound):  # the user was faster
                client.delete_flow_run(UUID(run))
