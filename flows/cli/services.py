"""Commands for services and workspace maintenance."""

from __future__ import annotations

import sys
from typing import Annotated

import typer
from rich.console import Console
from typer import Argument, Option

from quorumlab.flows.cli.application import DEFAULT_WORKSPACE, WorkspaceOption, app
from quorumlab.sim_core.errors import UserError

PANEL = "Services and workspace"


@app.command(rich_help_panel=PANEL)
def up(
    prefect_port: Annotated[int, Option(min=1, max=65_435, metavar="PORT")] = 4200,
    mlflow_port: Annotated[int, Option(min=1, max=65_435, metavar="PORT")] = 5000,
    dashboard_port: Annotated[int, Option(min=1, max=65_435, metavar="PORT")] = 8501,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
    ray_port: Annotated[
        int, Option(min=1, max=65_435, metavar="PORT", help="Port of Ray's dashboard.")
    ] = 8265,
) -> None:
    """Start Prefect, MLflow, Ray and the dashboard on localhost.

    Running services are left alone. If a port is in use, the next free one is used.
    """
    from quorumlab.flows.services.start_stop import start_services
    from quorumlab.tasks.services.service_processes import DASHBOARD, MLFLOW, PREFECT, RAY

    ports = {PREFECT: prefect_port, MLFLOW: mlflow_port, DASHBOARD: dashboard_port, RAY: ray_port}
    start_services(workspace, Console(), ports)


@app.command(rich_help_panel=PANEL)
def down(workspace: WorkspaceOption = DEFAULT_WORKSPACE) -> None:
    """Stop the services. Interrupted experiments can be resumed later."""
    from quorumlab.flows.services.start_stop import stop_services

    stop_services(workspace, Console())


@app.command(rich_help_panel=PANEL)
def dashboard(
    port: Annotated[int, Option(min=1, max=65_435, metavar="N", help="First port to try.")] = 8501,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Serve only the dashboard, until you press Ctrl-C."""
    from quorumlab.flows.services.start_stop import serve_dashboard

    serve_dashboard(workspace, Console(), port=port)


@app.command(
    rich_help_panel=PANEL,
    context_settings={
        "allow_extra_args": True,
        "ignore_unknown_options": True,
        "allow_interspersed_args": False,
    },
    options_metavar="start [RAY'S OPTIONS]",
)
def ray(context: typer.Context) -> None:
    """Run Ray's command line, without usage reports or cloud detection."""
    from quorumlab.tasks.executors.ray.quiet_ray import quiet_ray, require_token

    if file := require_token(is_head="--head" in context.args):
        print(
            f"The cluster's token is now in {file}. Copy it to nodes that have another home folder."
        )
    from ray.scripts.scripts import cli

    with quiet_ray():
        cli(context.args, prog_name="quorumlab ray")


@app.command(rich_help_panel=PANEL)
def reconcile(
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
    dry_run: Annotated[
        bool, Option("--dry-run", help="Report problems without fixing them.")
    ] = False,
    grace: Annotated[
        float, Option(min=0, metavar="SECONDS", help="Time that a flow run may take to start.")
    ] = 60.0,
) -> None:
    """Repair the workspace after a crash or an outage.

    Resumes abandoned experiments, publishes missing results to MLflow,
    corrects flow run states in Prefect, and verifies all hash chains.
    """
    from quorumlab.flows.cli.commands.reconcile import reconcile_workspace

    if not reconcile_workspace(workspace, Console(), dry_run=dry_run, grace_seconds=grace):
        raise typer.Exit(1)


@app.command(rich_help_panel=PANEL)
def clean(
    experiment: Annotated[str | None, Argument(help="Experiment to delete.")] = None,
    dry_run: Annotated[bool, Option("--dry-run", help="Only list what would be removed.")] = False,
    yes: Annotated[bool, Option("--yes", "-y", help="Do not ask for confirmation.")] = False,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Free disk space, or delete an experiment.

    Without a name, keeps everything needed to resume, verify or extend a run.
    """
    if experiment is None:
        from quorumlab.flows.clean_up import clean_workspace

        clean_workspace(workspace, Console(), dry_run=dry_run)
        return
    from quorumlab.flows.cli.commands.delete import delete_named

    def ask(question: str) -> bool:
        if not sys.stdin.isatty():
            raise UserError("Not a terminal. Pass --yes to confirm")
        return typer.confirm(question)

    delete_named(workspace, experiment, Console(), dry_run=dry_run, ask=None if yes else ask)


@app.command(rich_help_panel=PANEL)
def doctor(
    as_json: Annotated[bool, Option("--json", help="Print JSON.")] = False,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Check that quorumlab works on this machine, and suggest fixes."""
    from quorumlab.flows.cli.commands.doctor import diagnose

    if not diagnose(workspace, Console(), as_json=as_json):
        raise typer.Exit(1)
