"""Ask the user for confirmation, if the command runs interactively."""

from __future__ import annotations

import sys

import typer

from quorumlab.sim_core.system.machine.processes import is_in_foreground
from quorumlab.sim_core.text.escaping import printable


def agrees(reason: str, question: str) -> bool:
    """Print `reason`, ask a yes-or-no question, and return the answer.

    If the command runs in a pipe or as a background job, return False without asking.
    """
    if not (sys.stdin.isatty() and sys.stdout.isatty()):
        return False
    return is_in_foreground() and typer.confirm(f"{printable(reason)}.\n{question}", default=True)
