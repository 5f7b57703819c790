"""The command `accept`."""

from __future__ import annotations

from typing import Annotated

import typer
from rich.console import Console
from typer import Argument

from quorumlab.flows.cli.options import DEFAULT_WORKSPACE, EXPERIMENTS, WorkspaceOption
from quorumlab.sim_core.errors import ServiceUnavailable

app = typer.Typer()


@app.command(rich_help_panel=EXPERIMENTS)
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
