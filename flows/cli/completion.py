"""Tab completion for bash, through Hydra's `--shell-completion` protocol."""

from __future__ import annotations

import os
import re
from typing import Any

import typer

TAKE_OVERRIDES = ("run", "optimise", "calibrate", "profile")
OVERRIDE = re.compile(r"\+?\w+=[\w-]+")
"""Matches the choice of a group, which determines the keys that can follow."""


def complete(context: typer.Context, request: str | None) -> None:
    """Print the script for `install=SHELL`, or the suggestions for `query=SHELL`, and exit."""
    if request is None:
        return
    group: Any = context.command
    *before, word = re.split(r"\s+", os.environ.get("COMP_LINE", "").lstrip())
    name = before[1] if len(before) > 1 else None
    if not request.startswith("query="):
        _ask_hydra(request)
    elif name is None:
        print(*group.commands)
    elif word.startswith("-") and name in group.commands:
        print(*(option for param in group.commands[name].params for option in param.opts))
    elif name in TAKE_OVERRIDES:
        # Hydra cannot parse the command, its options, or the lists of a sweep.
        os.environ["COMP_LINE"] = " ".join(["quorumlab", *filter(OVERRIDE.fullmatch, before), word])
        _ask_hydra(request)
    raise typer.Exit


def _ask_hydra(request: str) -> None:
    from quorumlab.flows.config.hydra_config import hand_to_hydra

    hand_to_hydra(["--shell-completion", request], "config")
