"""Commands that say what was found, and whether it still holds."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.console import Console
from typer import Argument, Option

from quorumlab.flows.cli.application import DEFAULT_WORKSPACE, WorkspaceOption, app
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.workspace import write_whole

PANEL = "Results"


@app.command(rich_help_panel=PANEL)
def compare(
    experiments: Annotated[
        list[str],
        Argument(help="Names of experiments; or one table: FILE.csv, .parquet or mlflow:NAME."),
    ],
    baseline: Annotated[
        str | None, Option(help="Point; of several experiments NAME/POINT.")
    ] = None,
    metric: Annotated[
        list[str] | None,
        Option(
            help="Metric to compare; append :higher or :lower to say which is better. Repeatable."
        ),
    ] = None,
    point: Annotated[
        str | None, Option(metavar="COLUMN,...", help="Columns of a table that make a point.")
    ] = None,
    seed: Annotated[
        str | None, Option(metavar="COLUMN", help="Column of a table by which runs are paired.")
    ] = None,
    alpha: Annotated[float, Option(min=1e-9, max=0.999, help="Level after correction.")] = 0.05,
    smallest_effect: Annotated[
        list[str] | None, Option(help="What matters: 5%, f1=2% or f1=0.01; repeatable.")
    ] = None,
    across_versions: Annotated[
        bool, Option("--across-versions", help="Compare results of different models too.")
    ] = False,
    json_file: Annotated[Path | None, Option("--json", help="File for everything.")] = None,
    csv_file: Annotated[Path | None, Option("--csv", help="File for a row per comparison.")] = None,
    html_file: Annotated[
        Path | None, Option("--html", help="File for a page: verdicts, plots, tables.")
    ] = None,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Say which points differ from a baseline, in what, and how sure that is.

    Of experiments in the workspace, or of any program's results in a table; nothing is executed.
    """
    from quorumlab.flows.commands.compare import compare_experiments, compare_table
    from quorumlab.sim_core.analysis.tables import is_table

    asked: dict[str, Any] = {
        "baseline": baseline,
        "metrics": metric or (),
        "alpha": alpha,
        "smallest_effect": smallest_effect or (),
    }
    if any(map(is_table, experiments)):
        if len(experiments) > 1 or html_file is not None:
            raise UserError("a table is compared alone, and without --html")
        columns = point.split(",") if point else []
        report, about = compare_table(
            experiments[0], workspace, Console(), points=columns, seed=seed, **asked
        )
    elif point or seed:
        raise UserError("--point and --seed are for tables: FILE.csv, FILE.parquet or mlflow:NAME")
    else:
        from quorumlab.flows.commands.inspect import opened

        asked |= {"across_versions": across_versions, "html_file": html_file}
        with opened(workspace) as (_, ledger):
            report, about = compare_experiments(ledger, experiments, Console(), **asked)
    if json_file is not None:
        document = json.dumps({**about, **report.to_json()}, indent=2, allow_nan=False)
        write_whole(json_file, document)
    if csv_file is not None:
        import pandas as pd

        write_whole(csv_file, pd.DataFrame(report.rows()).to_csv(index=False))


@app.command(rich_help_panel=PANEL)
def sensitivity(
    experiment: Annotated[str, Argument(help="Name of the experiment.")],
    metric: Annotated[
        list[str] | None, Option("--metric", "-m", help="Metric; may be given repeatedly.")
    ] = None,
    as_json: Annotated[bool, Option("--json", help="One JSON document.")] = False,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Show which factors of a design matter, and how much of the variance is the seeds'.

    For experiments with design=saltelli (Sobol' indices) or design=morris (elementary effects).
    """
    from quorumlab.flows.commands.sensitivity import report_sensitivity

    report_sensitivity(workspace, experiment, metric or [], Console(), as_json=as_json)


@app.command(rich_help_panel=PANEL)
def export(
    experiment: Annotated[str, Argument(help="Name.")],
    folder: Annotated[Path, Argument(help="Folder that is made.")],
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Write ledger, results and configuration as Parquet and JSON, with the SHA-256 of each file."""
    from quorumlab.flows.commands.export import export_experiment

    export_experiment(workspace, experiment, folder, Console())


@app.command(rich_help_panel=PANEL)
def publish(
    experiment: Annotated[
        str | None, Argument(help="Name; without it all that is not published.")
    ] = None,
    to: Annotated[str | None, Option(metavar="URL", help="Address of an MLflow server.")] = None,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Publish finished experiments to MLflow, with tables and plots; nothing is executed again.

    With PREFECT_API_URL set, Prefect shows them too. For experiments that ran where no server was.
    """
    from quorumlab.flows.commands.reconcile import publish_experiments

    publish_experiments(workspace, experiment, to, Console())


@app.command(rich_help_panel=PANEL)
def verify(
    target: Annotated[
        str | None, Argument(metavar="[EXPERIMENT|RUN]", help="Name, or start of a run's key.")
    ] = None,
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Recompute hash chains and repeat the validation from the database alone."""
    from quorumlab.flows.commands.inspect import verify_workspace

    if not verify_workspace(workspace, target, Console()):
        raise typer.Exit(1)


@app.command(rich_help_panel=PANEL)
def replay(
    run: Annotated[str, Argument(help="Start of a run's key.")],
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Run one run again, alone, from its record, and compare or restore its rows."""
    from quorumlab.flows.commands.inspect import replay_run

    if not replay_run(workspace, run, Console()):
        raise typer.Exit(1)
