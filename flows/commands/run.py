"""Launch, estimate or profile an experiment."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.console import Console

from quorumlab.flows.commands.clean import cleaning_afterwards
from quorumlab.flows.commands.extend import extended, read_keys
from quorumlab.flows.config.calibration import change_of_data
from quorumlab.flows.config.command_line import of_the_study, with_more_command
from quorumlab.flows.config.tables import with_state_of_fit
from quorumlab.flows.environment import (
    TABLES_FOLDER,
    is_in_flow,
    prepare_environment,
    quiet_prefect_console,
)
from quorumlab.flows.experiment import expect_finished, report_experiment, run_experiment
from quorumlab.flows.failed_extension import SIZES, ExtensionFailed, take_back
from quorumlab.flows.lost_tables import runs_without_tables
from quorumlab.flows.services.mlflow_pages import store_passed_over
from quorumlab.flows.services.prefect_server import begin_server, use_server
from quorumlab.flows.slurm.jobs import Job, jobs_of
from quorumlab.flows.slurm.status import show_job
from quorumlab.flows.slurm.submit import is_for_slurm, results_of, submit
from quorumlab.flows.terminal.progress import Terminal
from quorumlab.flows.terminal.questions import agrees
from quorumlab.flows.warm_up import warm_up
from quorumlab.sim_core.compat.modules import moved_member
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ExperimentConflict, RunFailed
from quorumlab.sim_core.folders.temporary import TemporaryFolder
from quorumlab.sim_core.folders.workspace import (
    Workspace,
    open_workspace,
    read_ledger_settings,
)
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.row_checks import readable_config, stored_points
from quorumlab.sim_core.ledger.snapshot import accepting_snapshot, snapshot_to_read
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import method_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.model_interface.planning_cache import planning_cache
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_registry import load_model, stored_model
from quorumlab.sim_core.project_versions import ProjectVersions
from quorumlab.sim_core.runs.plan import Plan, Point
from quorumlab.sim_core.runs.run_row import ENDED, RunRow, State
from quorumlab.sim_core.schema import ModelSettings
from quorumlab.sim_core.versions.sharing import shared_in_words
from quorumlab.sim_core.versions.store import version_of
from quorumlab.tasks.execution.deliver_outputs import deliver_pending, delivering
from quorumlab.tasks.history.generated_names import generated_names, named_apart, with_name
from quorumlab.tasks.history.growth import Growth, experiment_to_continue, has_results
from quorumlab.tasks.mlflow.client import tracking_address
from quorumlab.tasks.mlflow.groups import expect_callers_place
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.plan import plan_experiment, renewed
from quorumlab.tasks.session import LISTENER

KEEP_OLD = "Keep it under a dated name, and run again?"
_said: set[str] = set()
"""Warnings that a program gets only at its first experiment."""


def launch_experiment(
    config: ExperimentConfig,
    points: Sequence[Point],
    *,
    execute: bool = True,
    console: Console | None = None,
    may_ask: bool = False,
) -> None:
    """Check the configuration, then run the experiment and show its progress.

    Without `execute`, the results in the ledger are validated, written and published.

    Raises:
        UserError: before anything is started or written.
        RunFailed: a run failed or is invalid.
    """
    if not execute:
        name = config.experiment.name or plan_experiment(config, points).name
        expect_finished(show_report(name, config, console))
        return
    _, failure = launch_study(config, points, console, may_ask=may_ask, waits=False)
    if failure is not None:
        raise failure


def launch_study(
    config: ExperimentConfig,
    points: Sequence[Point],
    console: Console | None = None,
    *,
    may_ask: bool = False,
    terminal: Terminal | None = None,
    waits: bool = True,
) -> tuple[str, RunFailed | None]:
    """Run a study of any kind. Return the name that its results have, and the error if runs failed.

    If it `may_ask`, a user at a terminal decides what becomes of another experiment of that name.
    Unless it `waits`, it returns as soon as SLURM has taken a job.

    Raises:
        UserError: before anything is started or written.
    """
    with TemporaryFolder() as tables:
        os.environ[TABLES_FOLDER] = str(tables)  # workers inherit it
        with accepting_snapshot() if is_for_slurm(config) else nullcontext():
            config, plan, is_complete = _checked(config, points, may_ask=may_ask)
            job = submit(config, points, plan) if is_for_slurm(config) else None
        is_first = not any(open_workspace(config.workspace).experiment(plan.name).parent.glob("*"))
        terminal = terminal or Terminal(console or Console(highlight=False), explains=is_first)
        warning = store_passed_over(config)
        if warning is not None and warning not in _said:
            _said.add(warning)
            terminal.warn(warning)
        if job is not None:
            return _follow(job, terminal, waits=waits)
        try:
            _run(config, points, plan, terminal, is_complete=is_complete)
        except RunFailed as error:
            return error.name if isinstance(error, ExtensionFailed) else plan.name, error
    return plan.name, None


def _checked(
    config: ExperimentConfig, points: Sequence[Point], *, may_ask: bool
) -> tuple[ExperimentConfig, Plan, bool]:
    config = named_apart(
        ProjectVersions.of(load_model(config.model)).continued(config, points), points
    )
    try:
        return config, *check_before_start(config, points)
    except ExperimentConflict as error:
        if not (may_ask and agrees(error.problem, KEEP_OLD)):
            raise
    config = keeping_old(config)
    return config, *check_before_start(config, points)


def _follow(job: Job, terminal: Terminal, *, waits: bool) -> tuple[str, RunFailed | None]:
    if not waits:
        show_job(job, terminal.console, is_new=True)
        return job.name, None
    with terminal.display, results_of(job, terminal.stage):
        outcome = report_experiment(
            job.name, stored_config(job.workspace, job.name), listener=terminal
        )
    return job.name, None if outcome.state == State.FINISHED else RunFailed(job.progress.error)


def keeping_old(config: ExperimentConfig) -> ExperimentConfig:
    """Return a configuration with `experiment.keep_old=true`."""
    section = config.experiment.model_copy(update={"keep_old": True})
    return config.model_copy(update={"experiment": section})


def _run(
    config: ExperimentConfig,
    points: Sequence[Point],
    plan: Plan,
    terminal: Terminal,
    *,
    is_complete: bool,
) -> None:
    workspace = open_workspace(config.workspace).folder
    config = config.model_copy(update={"workspace": workspace})
    is_flow = config.orchestrator.kind == "prefect"
    prepare_environment(workspace)  # before Prefect, Ray and MLflow are imported
    needs_server = is_flow and not is_in_flow()
    if needs_server:
        begin_server(workspace)
    console = terminal.console
    if is_flow:
        with console.status("starting Prefect"):
            if needs_server:
                use_server(terminal.warn)
            from quorumlab.flows.flow_run import run_as_flow

            if needs_server:
                quiet_prefect_console()
    with cleaning_afterwards(config, console), terminal.display:
        token = LISTENER.set(terminal)
        try:
            if not is_complete:
                for note in load_model(config.model).notes_on(plan.examples[0]):
                    if note.is_warning:
                        terminal.warn(note.text)
            if is_flow:
                terminal.stage("starting Prefect")
                if not is_complete:
                    warm_up(config, plan)
                run_as_flow(config, points)
            else:
                run_experiment(config, points)
        finally:
            LISTENER.reset(token)


def launch_and_print(config: ExperimentConfig, document: str | None) -> None:
    """Run a study that chooses its runs. With a `document`, print that file, and the rest to stderr.

    Raises:
        UserError: before anything is started or written.
        RunFailed: a run failed or is invalid.
    """
    name, failure = launch_study(
        config,
        [],
        Console(stderr=bool(document), highlight=False),
        may_ask=True,
        waits=bool(document),
    )
    folder = Workspace(config.workspace.expanduser().absolute()).experiment(name)
    if document and (folder / document).is_file():
        Console().print_json((folder / document).read_text("utf-8"))
    if failure is not None:
        raise failure


def show_report(name: str, config: ExperimentConfig, console: Console | None = None) -> Outcome:
    """Write, publish and show the results that the ledger has. The model is not needed."""
    prepare_environment(config.workspace)
    terminal = Terminal(console or Console(highlight=False))
    with terminal.display:
        return report_experiment(name, config, listener=terminal)


def resume_experiment(
    workspace: Path, name: str, console: Console | None = None, overrides: Sequence[str] = ()
) -> None:
    """Continue or extend a stored experiment. If nothing is left to simulate, the model is not needed.

    Raises:
        UserError: there is no such experiment, it cannot continue, or an override is refused.
        RunFailed: a run failed or is invalid.
    """
    keys, terminal = read_keys(overrides), Terminal(console or Console(highlight=False))
    if _resumes_a_job(workspace, name, keys, terminal.console):
        return
    with accepting_snapshot(), opened(workspace) as (place, ledger):
        if not snapshot_to_read(place.database) and (sizes := take_back(ledger, name, keys)):
            terminal.note(f"{name} goes back to what it was before its unfinished extension")
            keys = {key: value for key, value in keys.items() if key not in sizes}
        stored, config = find_experiment(ledger, name), stored_config(workspace, name)
        is_simulated = _is_simulated(ledger, stored, config)
    warn = terminal.warn
    if change := change_of_data(config):
        warn(change)
    if not keys and is_simulated:
        with opened(workspace) as (_, ledger), delivering(ledger.workspace, warn) as delivery:
            deliver_pending(ledger, name, delivery)
        expect_finished(show_report(name, config, console))
        return
    with accepting_snapshot():
        config, points = renewed(*stored_experiment(workspace, name))
        config, is_unnamed = with_state_of_fit(config), name in generated_names(config, stored.key)
    if keys:
        config, points = extended(config, points, keys)
        if config.output.command and (more := of_the_study(overrides)):
            config = with_more_command(config, ["quorumlab", "resume", name, *more])
    if keys and is_unnamed:
        # A name made from the settings stays with them, so that their command can be repeated.
        config = with_name(config, None)
    launch_experiment(config, method_of(config).given_points(points), console=console)


def _resumes_a_job(workspace: Path, name: str, keys: dict[str, Any], console: Console) -> bool:
    """Deal with an experiment that SLURM still has, or that its job has never entered in the ledger."""
    if (job := next(iter(jobs_of(workspace, name)), None)) is None or job.progress.has_results:
        return False
    if job.is_active():
        show_job(job, console, is_new=True)
        if keys:
            raise ExperimentConflict(f"{name} has a job. Wait for it or cancel it, then resume")
        return True
    if job.progress.name:
        return False
    if Workspace(job.workspace).has_ledger:
        with accepting_snapshot(), opened(workspace) as (_, ledger):
            stored = ledger.experiment(name)
        if stored and (keys.keys() & SIZES or stored.updated_at > job.folder.stat().st_mtime):
            return False
    launch_experiment(*(extended(*job.study(), keys) if keys else job.study()), console=console)
    return True


def _is_simulated(ledger: Ledger, stored: Experiment, config: ExperimentConfig) -> bool:
    """Return whether nothing is left to run."""
    method, rows = method_of(config), ledger.runs_of(stored.name)
    is_finished = stored.state == State.FINISHED  # failed runs are then part of its result
    if not all(row.has_result or (is_finished and row.state == State.FAILED) for row in rows):
        return False
    if runs_without_tables(ledger, rows):
        return False
    if stored.state in ENDED:
        return is_finished or method.is_complete(History(ledger, stored))
    return not method.is_adaptive and _are_own(stored, rows, config)


def _are_own(experiment: Experiment, rows: Sequence[RunRow], config: ExperimentConfig) -> bool:
    """Return whether results have an experiment's detail and files. Before 0.4.0, it took any."""
    model, place = Provenance.of(stored_model(config.model)), {"workspace": config.workspace}
    points = [experiment.config | point["settings"] | place for point in experiment.points]
    return all(
        row.detail == config.ledger.detail and model.can_reuse(points[row.point], row.details)
        for row in rows
    )


def check_before_start(config: ExperimentConfig, points: Sequence[Point]) -> tuple[Plan, bool]:
    """Check for user errors before anything is written.

    Return the plan and whether all its runs already have results.

    Raises:
        UserError: a point, a data file, the workspace or the name cannot be used.
    """
    plan = plan_experiment(config, points)
    if config.tracking.kind != "off":
        tracking_address(config.tracking, config.workspace)
        expect_callers_place(config.tracking, config.workspace)
    finished: set[str] = set()
    if Workspace(config.workspace.expanduser().absolute()).has_ledger:
        with opened(config.workspace) as (_, ledger):
            existing = experiment_to_continue(ledger, plan, config)
            if existing is not None and has_results(ledger, existing):
                growth = Growth(ledger, existing, plan, config)
                if growth.why_start_over():
                    existing = None
                else:
                    growth.check()
                    plan = growth.plan
            if (
                existing is not None
                and existing.key == plan.key
                and (existing.state in ENDED or not method_of(config).is_adaptive)
            ):
                rows = ledger.runs_of(plan.name)
                finished = {row.run_key for row in rows if row.has_result}
                finished -= {row.run_key for row in runs_without_tables(ledger, rows)}
    is_complete = all(run.spec.run_key in finished for run in plan.runs)
    is_complete = is_complete and len(finished) >= (plan.n_in_all or 0)
    if not is_complete:
        with planning_cache(config.workspace, plan.name):
            for run_config in plan.examples:
                load_model(run_config.model).check(run_config)
        if config.validation.expectations:
            from quorumlab.tasks.validation.user_expectations import own_expectations

            own_expectations(config.validation.expectations)
    return plan, is_complete


def say_what_is_shared(settings: ModelSettings, who: str, console: Console) -> None:
    """Before a run of a user's model that delivers nothing, say where it can change files anyway."""
    values = settings.model_dump(mode="json")
    if "frozen" in values and (version := version_of(Path(values["workspace"]), values)):
        console.print(shared_in_words(version, who), style="dim", markup=False, soft_wrap=True)


def stored_experiment(workspace: Path, name: str) -> tuple[ExperimentConfig, list[Point]]:
    """Return configuration and points of an experiment in the ledger.

    Raises:
        UserError: there is no such experiment, or a plug-in that it needs is gone.
    """
    with opened(workspace) as (_, ledger):
        points = stored_points(find_experiment(ledger, name))[1]
    return stored_config(workspace, name), points


def stored_config(workspace: Path, name: str) -> ExperimentConfig:
    """Return the configuration with which to report an experiment in the ledger.

    Raises:
        UserError: there is no such experiment.
    """
    with opened(workspace) as (place, ledger):
        config = readable_config(find_experiment(ledger, name))
    section = config.experiment.model_copy(update={"name": name})
    changes: dict[str, object] = {"experiment": section, "workspace": place.folder}
    settings = read_ledger_settings(place)
    if "postgresql" in (settings.kind, config.ledger.kind):  # the server may have moved since
        changes["ledger"] = settings.model_copy(update={"detail": config.ledger.detail})
    return config.model_copy(update=changes)


if not TYPE_CHECKING:  # today's code must not rely on this

    def __getattr__(name: str) -> object:
        return moved_member(__name__, name)
