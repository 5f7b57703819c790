"""The commands `quorumlab data list|fetch|check`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from quorumlab.flows.cli.application import Commands
from quorumlab.flows.cli.options import RESULTS

FOLDER_HELP = "Data folder. Default: QUORUMLAB_DATA or ./data."
NameArgument = Annotated[str, typer.Argument(help="Name of the data set (quorumlab data list).")]
FolderOption = Annotated[Path | None, typer.Option("--folder", help=FOLDER_HELP)]


app = typer.Typer(name="data", cls=Commands, no_args_is_help=True)


@app.callback(rich_help_panel=RESULTS)
def data() -> None:
    """List, download and check public data sets."""


@app.command("list")
def list_datasets(folder: FolderOption = None) -> None:
    """List the known data sets and show which are downloaded."""
    from quorumlab.flows.cli.commands.data import datasets

    datasets.list_datasets(folder, Console(highlight=False))


@app.command()
def fetch(
    name: NameArgument,
    to: Annotated[Path | None, typer.Option("--to", help=FOLDER_HELP)] = None,
    source: Annotated[str | None, typer.Option("--source", help="URL of a mirror.")] = None,
) -> None:
    """Download a data set and verify its checksums."""
    from quorumlab.flows.cli.commands.data import datasets

    datasets.fetch(name, to, source, Console(highlight=False))


@app.command()
def check(name: NameArgument, folder: FolderOption = None) -> None:
    """Verify the checksums of a data set.

    Exits with code 1 if a file is missing or damaged.
    """
    from quorumlab.flows.cli.commands.data import datasets

    if not datasets.check(name, folder, Console(highlight=False)):
        raise typer.Exit(1)
