"""Commands for the user's project."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

from rich.console import Console
from typer import Argument, Option

from quorumlab.flows.cli.application import DEFAULT_WORKSPACE, WorkspaceOption, app
from quorumlab.flows.cli.experiments import PANEL, ModelOption, PythonOption
from quorumlab.sim_core.errors import ServiceUnavailable


@app.command(rich_help_panel=PANEL)
def init(
    folder: Annotated[Path, Argument(help="Folder of the project.")] = Path(),
    model: ModelOption = None,
    python: PythonOption = None,
    example: Annotated[
        str | None,
        Option(
            metavar="NAME",
            help="Example to write: fishery (default), or network (agents that vote on threats).",
        ),
    ] = None,
) -> None:
    """Start a project: a model, a study, a form and a schedule.

    Without --model, writes a small example. Existing files are kept.
    """
    from quorumlab.flows.cli.commands.init import init_project

    init_project(folder, Console(), model=model, python=python, example=example)


@app.command(rich_help_panel=PANEL)
def accept(
    experiment: Annotated[
        str, Argument(help="Name of a scheduled experiment, including its date.")
    ],
    workspace: WorkspaceOption = DEFAULT_WORKSPACE,
) -> None:
    """Accept a scheduled experiment as the new reference for its study."""
    from quorumlab.flows.environment import prepare_environment
    from quorumlab.sim_core.ledger.access import opened
    from quorumlab.tasks.history.night_in_mlflow import publish_night
    from quorumlab.tasks.history.nights import accept_night

    prepare_environment(workspace)
    with opened(workspace) as (place, ledger):
        night = accept_night(place, ledger, experiment)
        print(f"The next scheduled experiment of {night.study} will be compared with {night.name}")
        try:
            publish_night(ledger, night)
        except ServiceUnavailable as error:
            Console(stderr=True).out(f"quorumlab: warning: {error}", highlight=False)
