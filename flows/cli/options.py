"""The options and the help panels that several commands share."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from typer import Option

EXPERIMENTS = "Experiments"
RESULTS = "Results"
PERFORMANCE = "Performance"
SERVICES = "Services and workspace"

OVERRIDES = "[OPTIONS] [KEY=VALUE]..."
TAKES_OVERRIDES = {"allow_extra_args": True, "ignore_unknown_options": True}
"""The context settings of a command whose further arguments are overrides."""

DEFAULT_WORKSPACE = Path("workspace")
WorkspaceOption = Annotated[
    Path,
    Option("--workspace", envvar="QUORUMLAB_WORKSPACE", help="Folder for all results."),
]
ModelOption = Annotated[
    str | None,
    Option(metavar="FILE.py:NAME", help="Your model: a function, a class, or a command."),
]
PythonOption = Annotated[
    Path | None,
    Option(help="Python interpreter or environment for your model. Default: the active one."),
]
ResultsOption = Annotated[
    Path | None, Option("--workspace", help="Folder for all results, as with workspace=FOLDER.")
]
ConfigNameOption = Annotated[
    str,
    Option(
        "--config-name",
        "-cn",
        help="Hydra config to use.",
        callback=lambda name: name.removesuffix(".yaml"),
    ),
]
ConfigPathOption = Annotated[
    Path | None, Option("--config-path", "-cp", help="Folder of configs to use instead of ./conf.")
]
ConfigDirOption = Annotated[
    Path | None, Option("--config-dir", "-cd", help="Additional folder of configs.")
]


def overrides_of(
    context: typer.Context, model: str | None, python: Path | None, workspace: Path | None
) -> list[str]:
    """Return a command's KEY=VALUE arguments, with its options converted to the same form."""
    from quorumlab.flows.config.parse.command import choose_model

    folder = [] if workspace is None else [f"workspace={workspace}"]
    return [*choose_model(model, python), *folder, *context.args]
