"""Ask the user, if there is one."""

from __future__ import annotations

import os
import sys

import typer

from quorumlab.sim_core.text.escaping import printable


def agrees(reason: str, question: str) -> bool:
    """Return the answer at a terminal. A pipe or a background job is not asked, and says no."""
    if not (sys.stdin.isatty() and sys.stdout.isatty()):
        return False
    try:
        is_in_front = os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp()
    except OSError:  # it is not the terminal that controls this process
        is_in_front = True
    return is_in_front and typer.confirm(f"{printable(reason)}.\n{question}", default=True)
