"""Shared code for deployed flows, which a form or a schedule starts.

The worker's environment sets the workspace (`QUORUMLAB_WORKSPACE`) and default overrides
(`QUORUMLAB_OVERRIDES`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from io import StringIO

import httpx
from prefect import get_run_logger
from prefect.artifacts import create_markdown_artifact
from prefect.runtime import flow_run
from rich.console import Console

from quorumlab.flows.commands.run import check_before_start
from quorumlab.flows.config.compose import compose_study
from quorumlab.flows.environment import prepare_environment, worker_overrides, workspace_folder
from quorumlab.flows.flow_run import call_flow
from quorumlab.flows.services.heartbeats import heartbeats
from quorumlab.flows.services.mlflow_pages import live_link, mlflow_links
from quorumlab.flows.slurm.submit import results_of, submit
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import PrefectUnseen, RunFailed, ServiceUnavailable
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.folders.host_lock import waiting_for_other_hosts
from quorumlab.sim_core.ledger.flow_run_names import note_flow_run
from quorumlab.sim_core.ledger.snapshot import accepting_snapshot
from quorumlab.sim_core.runs.plan import Plan, Point
from quorumlab.tasks.execution.open_executor import preferring_ray
from quorumlab.tasks.history.generated_names import named_apart, with_name
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.prefect.artifacts import inline_figure, show_outcome
from quorumlab.tasks.report.markdown import findings_in_markdown
from quorumlab.tasks.session import LISTENER, ProgressListener, Session

MAX_VERDICTS = 20


def tell_flow(text: str) -> None:
    """Add a line to the log of the flow run."""
    get_run_logger().info("%s", text)


@heartbeats()
@waiting_for_other_hosts(tell_flow)
def run_from_form(overrides: list[str]) -> str:
    """Run an experiment as a subflow, show its results on this flow run, and return its name.

    Raises:
        UserError: the configuration cannot be used, or exceeds the limits.
        RunFailed: a run failed.
    """
    return run_composed(*compose_for_worker(overrides))


def compose_for_worker(overrides: list[str]) -> tuple[ExperimentConfig, list[Point]]:
    """Return an experiment or a search with the worker's workspace and overrides, on Ray by default.

    Raises:
        UserError: the configuration cannot be used.
    """
    folder = workspace_folder()
    prepare_environment(folder)
    everything = [*worker_overrides(), *overrides, f"workspace={folder}"]
    config, points = compose_study(everything, multirun=True)
    return config.model_copy(update={"executor": preferring_ray(config.executor)}), points


def run_composed(config: ExperimentConfig, points: list[Point]) -> str:
    """Do what `run_from_form` does, for an experiment of `compose_for_worker`."""
    with accepting_snapshot():
        config = named_apart(config, points)
        plan, _ = check_before_start(config, points)
    get_run_logger().info("%s: %d points, %d runs", plan.name, len(plan.labels), len(plan.runs))
    listener = _FormListener()
    token = LISTENER.set(listener)
    try:
        if config.executor.kind == "slurm":
            with run_in_job(config, points, plan) as named:
                call_flow(named, points, execute=False)
        else:
            call_flow(config, points)
    finally:
        LISTENER.reset(token)
        if listener.outcome is not None:
            links: dict[str, str] = {}
            with suppress(ServiceUnavailable):
                links = mlflow_links(plan.name, config.workspace)
            _show_results(listener.outcome, links)
    return plan.name


@contextmanager
def run_in_job(
    config: ExperimentConfig, points: list[Point], plan: Plan
) -> Iterator[ExperimentConfig]:
    """Let SLURM run an experiment while this flow waits. Yield the configuration for its report."""
    with accepting_snapshot():
        job = submit(config, points, plan)
    with results_of(job, tell_flow):
        yield with_name(config, job.name)


class OutcomeListener(ProgressListener):
    """Keeps the outcome of an experiment."""

    outcome: Outcome | None = None

    def finished(self, outcome: Outcome, session: Session) -> None:
        """Store the outcome."""
        del session
        self.outcome = outcome


class _FormListener(OutcomeListener):
    """Also tells the flow run of the form, whose page the user sees first."""

    def __init__(self) -> None:
        self._log, self._name = get_run_logger(), flow_run.name

    def registered(self, session: Session) -> None:
        note_flow_run(session.ledger, self._name, session.experiment())
        if link := live_link(session):
            self._log.info("MLflow: %s", link)

    def failed(self, text: str) -> None:
        self._log.error("%s", text)

    def changed(self, found: Findings, session: Session) -> None:
        del session
        self._log.info("%s", "\n- ".join([found.answer.heading, *found.answer.texts]))


def _show_results(outcome: Outcome, links: Mapping[str, str]) -> None:
    """Show results, verdicts and links on the page of the flow run that the form has started."""
    counts = outcome.counts
    lines = [
        f"{counts['finished']} of {counts['planned']} runs finished, {counts['reused']} reused"
    ]
    if outcome.effort.executor:
        lines.append(f"Simulated by {outcome.effort.executor}")
    lines.append(findings_in_markdown(outcome.conclusion, "## {}", inline_figure(outcome)))
    lines += ["## More", *(f"- [{text}]({address})" for text, address in links.items())]
    lines.append(f"- `experiments/{outcome.name}/report.html` in the workspace")
    try:
        show_outcome(outcome, get_run_logger())
        create_markdown_artifact("\n\n".join([f"# {outcome.name}", *lines]), key="summary")
    except httpx.HTTPError as error:
        get_run_logger().warning("%s", str(PrefectUnseen(what="tables", reason=error)))


@heartbeats()
def run_command(name: str, work: Callable[[Console], bool | None]) -> None:
    """Run a command and show its output in the log and as an artifact.

    Raises:
        RunFailed: the work returns False.
        QuorumlabError: as the command does.
    """
    prepare_environment(workspace_folder())
    output = StringIO()
    try:
        succeeded = work(Console(file=output, width=120, no_color=True))
    finally:
        text = output.getvalue().rstrip()
        get_run_logger().info("%s", text)
        create_markdown_artifact(f"```text\n{text}\n```", key=name, description=name)
    if succeeded is False:
        raise RunFailed(f"{name} found a problem. See the artifact of this flow run")
