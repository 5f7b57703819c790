"""Run an experiment in Prefect: stages and batches are tasks, progress and results artifacts."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import Any, cast

import httpx
from prefect import flow, get_run_logger
from prefect.runtime import flow_run
from prefect.settings import (
    PREFECT_FLOWS_HEARTBEAT_FREQUENCY,
    get_current_settings,
    temporary_settings,
)
from prefect.utilities.annotations import opaque

from quorumlab.flows.environment import UNDELIVERABLE, prepare_environment
from quorumlab.flows.experiment import run_experiment
from quorumlab.flows.services.heartbeats import heartbeats
from quorumlab.flows.services.mlflow_pages import mlflow_links
from quorumlab.flows.services.prefect_server import expect_server, is_temporary, logged_in
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import (
    PrefectLost,
    PrefectUnreachable,
    PrefectUnseen,
    ServiceUnavailable,
)
from quorumlab.sim_core.folders.workspace import open_workspace
from quorumlab.sim_core.runs.activity import Activity
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.text.messages import shortened
from quorumlab.tasks.execution.batches import Batch
from quorumlab.tasks.execution.orchestrator import Orchestrator, P, Result
from quorumlab.tasks.execution.simulate_batch import BatchContext
from quorumlab.tasks.monitoring.logs import Log
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.plan import plan_experiment
from quorumlab.tasks.prefect import stages as prefect_tasks
from quorumlab.tasks.prefect.answer_artifact import clear_page
from quorumlab.tasks.prefect.artifacts import ProgressArtifact, show_outcome
from quorumlab.tasks.prefect.flow_run_states import FLOW, mark_flow_run
from quorumlab.tasks.prefect.stages import BothLogs
from quorumlab.tasks.session import LISTENER, LOG

MAX_RECORD_BYTES = 400_000
"""By default, a Prefect server refuses parameters of more than 512 KiB."""


class PrefectOrchestrator(Orchestrator):
    """Runs stages and batches as tasks of the current flow run."""

    def __init__(self, workspace: Path | None = None) -> None:
        """With the experiment's `workspace`, the answer has links to MLflow."""
        self._workspace = workspace
        self._progress: ProgressArtifact | None = None

    @property
    def log(self) -> Log:
        """Logger of the flow run or task run, and of the workspace."""
        return BothLogs(get_run_logger())

    def run(self, stage: Callable[P, Result], *arguments: P.args, **options: P.kwargs) -> Result:
        """Run a stage as its task. Prefect links values to their tasks, but need not search them."""
        return cast("Result", prefect_tasks.task_of(stage)(*map(opaque, arguments), **options))

    def submit(self, batch: Batch, context: BatchContext) -> Any:
        """Start a batch as a task; return its future."""
        return prefect_tasks.simulate_in_batch.submit(batch.index, batch, context)

    def show_progress(self, done_steps: int, total_steps: int) -> None:
        """Update the progress bar of the flow run."""
        if self._progress is None:
            self._progress = ProgressArtifact(total_steps, self.log)
        self._progress.show(done_steps, total_steps)

    def show_activity(self, activity: Activity, n_failed: int) -> None:
        """Describe the progress bar."""
        if self._progress is not None:
            self._progress.describe(activity, n_failed)

    def show_results(self, outcome: Outcome) -> None:
        """Show the answer on the page of the flow run, if the server answers."""
        try:
            expect_server()
            show_outcome(outcome, get_run_logger(), self._links(outcome))
        except (httpx.HTTPError, ServiceUnavailable) as error:
            unseen = str(PrefectUnseen(what="tables", reason=error))
            LISTENER.get().warn(unseen)
            LOG.warning("%s", unseen)

    def _links(self, outcome: Outcome) -> dict[str, str]:
        if self._workspace is None or outcome.publication is None:
            return {}
        try:
            return mlflow_links(outcome.name, self._workspace)
        except ServiceUnavailable as error:
            self.log.info("The answer has no links. %s", error)
            return {}

    def close(self) -> None:
        """Send the last progress."""
        if self._progress is not None:
            self._progress.close()
            self._progress = None


class FlowOutcome:
    """The outcome of a flow, kept here in case Prefect's server is down."""

    has_begun = False
    error: BaseException | None = None


OUTCOME: ContextVar[FlowOutcome] = ContextVar("outcome")


def call_flow(config: ExperimentConfig, points: Sequence[Point], *, execute: bool = True) -> None:
    """Run an experiment that this process has composed as a flow, or as a subflow of the current one.

    The parameters of its flow run are a record only, which is shortened to what any server accepts.
    """
    name = config.experiment.name or plan_experiment(config, points).name
    composed = config, points

    @flow(
        name=FLOW,
        flow_run_name=config.experiment.name or config.experiment.title,
        persist_result=False,
    )
    def recorded(name: str, config: dict[str, Any], points: list[Any]) -> None:
        del config, points
        with attending():
            run_in_flow(*composed, name=name, execute=execute)

    record = config.model_dump(mode="json"), [point.model_dump(mode="json") for point in points]
    if len(json.dumps(record)) > MAX_RECORD_BYTES:
        record = config.model_dump(mode="json", include={"workspace", "experiment"}), []
    recorded(name, *record)


@contextmanager
def attending() -> Iterator[None]:
    """Send the heartbeats of the current flow run, and keep its page free of noise and of an earlier try."""
    for name in ("prefect.flow_runs", "prefect.task_runs"):
        logging.getLogger(name).addFilter(prefect_tasks.is_worth_reading)
    with heartbeats():
        if flow_run.run_count > 1:
            clear_page()
        yield


def run_in_flow(
    config: ExperimentConfig, points: Sequence[Point], *, execute: bool, name: str | None = None
) -> None:
    """Run an experiment as the work of the current flow run. `name` is that of its plan, if it is known."""
    prepare_environment(config.workspace)
    mark_flow_run(open_workspace(config.workspace).folder, name)
    outcome = OUTCOME.get(FlowOutcome())
    outcome.has_begun = True
    try:
        run_experiment(config, points, PrefectOrchestrator(config.workspace), execute=execute)
    except BaseException as error:  # Ctrl-C, too
        outcome.error = error
        raise
    with suppress(ServiceUnavailable):
        expect_server()
        return
    LISTENER.get().stage("waiting for Prefect's server, two minutes at most")


@logged_in()
def run_as_flow(config: ExperimentConfig, points: Sequence[Point], *, execute: bool = True) -> None:
    """Run the flow in this process. The work continues if Prefect's server stops.

    Raises:
        ServiceUnavailable: the server does not answer at the beginning.
        QuorumlabError: as `run_experiment`.
    """
    expect_server()
    outcome = FlowOutcome()
    OUTCOME.set(outcome)
    # A temporary server ends with this process, and stopping Prefect's heartbeat takes up to a second.
    quiet = {PREFECT_FLOWS_HEARTBEAT_FREQUENCY: None} if is_temporary() else {}
    try:
        with temporary_settings(quiet):
            call_flow(config, points, execute=execute)
    except httpx.HTTPError as error:
        UNDELIVERABLE.set()
        if not outcome.has_begun or isinstance(outcome.error, httpx.HTTPError):
            place, reason = get_current_settings().api.url, shortened(str(error), 400)
            raise PrefectUnreachable(place=place, reason=reason) from error
        LISTENER.get().warn(str(PrefectLost()))
        if outcome.error is not None:
            raise outcome.error from None
