"""The Typer application: its commands, and the options that come before a command."""

from __future__ import annotations

from functools import cache
from importlib import import_module
from importlib.metadata import version
from typing import Annotated, Any

import typer
from typer import Option
from typer.core import TyperGroup, TyperOption

from quorumlab.flows.cli.completion import complete

COMMANDS = (
    *("run", "optimise", "calibrate", "resume", "status", "logs", "init", "accept", "job"),
    *("compare", "sensitivity", "export", "archive", "reproduce", "publish", "verify", "replay"),
    *("plot", "data", "up", "down", "dashboard", "ray", "reconcile", "clean", "doctor"),
    *("benchmark", "profile"),
)
"""The modules of `commands`, in the order of the help."""


class Commands(TyperGroup):
    """Commands whose help shows no type for a flag, since a flag takes no value."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        for command in (self, *self.commands.values()):
            for option in command.get_params(typer.Context(command, **command.context_settings)):
                if isinstance(option, TyperOption) and option.is_flag:
                    option.metavar = ""


@cache
def application(first_argument: str = "") -> typer.Typer:
    """Return the application with the command that the argument names, or else with all commands."""
    app = typer.Typer(
        cls=Commands,
        callback=_common_options,
        name="quorumlab",
        help="Run your simulation with many settings and seeds, and see how the results depend on them.",
        epilog="To start: [bold]quorumlab run -m --model shop.py:simulate parameters.tills=1,2,3[/]\n\n"
        "Add --debug to any command to see the traceback of an error.\n\n"
        'Tab completion in bash: eval "$(quorumlab -sc install=bash)"',
        no_args_is_help=True,
        add_completion=False,
        pretty_exceptions_enable=False,
        rich_markup_mode="rich",
    )
    for name in [first_argument] if first_argument in COMMANDS else COMMANDS:
        app.add_typer(import_module(f"quorumlab.flows.cli.commands.{name}").app)
    return app


def _show_version(is_asked: bool) -> None:  # noqa: FBT001 - typer passes it
    if is_asked:
        print(f"quorumlab {version('quorumlab')}")
        raise typer.Exit


def _common_options(
    _: Annotated[
        bool, Option("--version", callback=_show_version, help="Show the version and exit.")
    ] = False,
    _completion: Annotated[
        str | None, Option("--shell-completion", "-sc", callback=complete, hidden=True)
    ] = None,
) -> None:
    """Declare the options that come before a command."""
