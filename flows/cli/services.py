"""Commands for benchmarks, services and workspace maintenance."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated, Literal

import typer
from rich.console import Console
from typer import Argument, Option

from quorumlab.flows.cli.application import DEFAULT_WORKSPACE, WorkspaceOption, app
from quorumlab.flows.cli.experiments import ModelOption, PythonOption
from quorumlab.sim_core.errors import UserError

PANEL = "Services and workspace"
MEASURING = "Performance"


def _share(text: str) -> float:
    share = float(text.removesuffix("%")) / (100 if text.endswith("%") else 1)
    if not 0 <= share <= 5:
        raise typer.BadParameter("expected a share such as 20% or 0.2")
    return share


def _sizes(text: str) -> list[int]:
    if not all(part.strip().isdecimal() and int(part) >= 2 for part in text.split(",")):
        raise UserError(
            f"--agents {text}: expected numbers of nodes from 2 on, such as 50 or 10,20"
        )
    return [int(part) for part in text.split(",")]


@app.command(rich_help_panel=MEASURING)
def benchmark(
    names: Annotated[
        list[str] | None,
        Argument(
            metavar="CASE|KEY=VALUE",
            help="Cases to run (default: the standard set), and overrides for the measured program.",
        ),
    ] = None,
    output: Annotated[
        Path | None, Option(help="Write the results to a .json or .csv file.")
    ] = None,
    baseline: Annotated[Path | None, Option(help="Earlier .json file to compare with.")] = None,
    repeat: Annotated[int, Option(min=1, help="Samples of each case.")] = 5,
    scale: Annotated[
        float,
        Option(min=0.001, max=1000, metavar="FACTOR", help="Multiply the runs, points or steps."),
    ] = 1,
    agents: Annotated[
        str | None, Option(metavar="N,...", help="Measure runs of N nodes instead.")
    ] = None,
    steps: Annotated[int | None, Option(min=1, help="Number of steps in those runs.")] = None,
    threshold: Annotated[
        float | None,
        Option(parser=_share, metavar="SHARE", help="Smallest slowdown that counts. Default: 20%."),
    ] = None,
    compare: Annotated[
        tuple[Path, Path] | None, Option(metavar="OLD NEW", help="Only compare two .json files.")
    ] = None,
    trend: Annotated[bool, Option("--trend", help="Only show earlier results.")] = False,
    tracking: Annotated[
        Literal["mlflow_local", "mlflow_server", "off"] | None,
        Option(metavar="KIND", help="mlflow_local, mlflow_server or off."),
    ] = None,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Measure the speed of quorumlab on this machine.

    Exits with code 1 if it is slower than --baseline.
    """
    from quorumlab.flows.commands import benchmark as benchmarks

    if trend:
        benchmarks.show_trends(workspace, names or [], Console())
        return
    threshold = benchmarks.REGRESSION if threshold is None else threshold
    if compare:
        report = benchmarks.read_report(compare[1])
        before = benchmarks.read_baseline(compare[0], benchmarks.cases_of(report))
        regressed = benchmarks.show_report(report, Console(), before=before, threshold=threshold)
    else:
        sizes = _sizes(agents) if agents else [None]
        overrides = [word for word in names or [] if "=" in word]
        chosen = [word for word in names or [] if "=" not in word]
        cases = [
            case
            for n in sizes
            for case in benchmarks.choose_cases(chosen, n, steps, scale=scale, overrides=overrides)
        ]
        regressed = benchmarks.benchmark(
            cases,
            workspace,
            Console(),
            repeat=repeat,
            output=output,
            baseline=baseline,
            threshold=threshold,
            tracking=tracking,
        )
    if regressed:
        raise typer.Exit(1)


@app.command(
    rich_help_panel=MEASURING,
    context_settings={"allow_extra_args": True, "ignore_unknown_options": True},
    options_metavar="[OPTIONS] [KEY=VALUE]...",
)
def profile(
    context: typer.Context,
    config_name: Annotated[
        str, Option("--config-name", "-cn", help="Hydra config to use.")
    ] = "config",
    workspace: Annotated[Path | None, Option(help="Folder for all results.")] = None,
    model: ModelOption = None,
    python: PythonOption = None,
) -> None:
    """Profile the time and memory of one run.

    Takes [bold]KEY=VALUE[/] like run, and runs the first replicate of the first point.
    Nothing is written to the ledger.
    """
    from quorumlab.flows.commands.run import profile_run
    from quorumlab.flows.config.compose import compose_experiment
    from quorumlab.flows.config.overrides import choose_model

    overrides = [*choose_model(model, python), *context.args]
    overrides += [f"workspace={workspace}"] if workspace else []
    config, points = compose_experiment(overrides, config_name=config_name)
    profile_run(config, points, Console())
    if config.model == "external":
        Console().print(
            "Your model runs in a process of its own, so the reports show its time as waiting. "
            "To look inside it, call it under python -m cProfile."
        )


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
    from quorumlab.flows.services.processes import DASHBOARD, MLFLOW, PREFECT, RAY
    from quorumlab.flows.services.start_stop import start_services

    ports = {PREFECT: prefect_port, MLFLOW: mlflow_port, DASHBOARD: dashboard_port, RAY: ray_port}
    start_services(workspace, Console(), ports)


@app.command(rich_help_panel=PANEL)
def down(workspace: WorkspaceOption = DEFAULT_WORKSPACE) -> None:
    """Stop the services. You can resume interrupted experiments."""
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
    from ray.scripts.scripts import cli

    from quorumlab.tasks.execution.quiet_ray import quiet_ray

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
    from quorumlab.flows.commands.reconcile import reconcile_workspace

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
        from quorumlab.flows.commands.clean import clean_workspace

        clean_workspace(workspace, Console(), dry_run=dry_run)
        return
    from quorumlab.flows.commands.delete import delete_named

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
    from quorumlab.flows.commands.doctor import diagnose

    if not diagnose(workspace, Console(), as_json=as_json):
        raise typer.Exit(1)
