"""Say where a slow import of the model stands, if the model's own top level is at work.

A file without a main guard may run its author's whole study when it is imported. What it prints goes to a
file, so the user would see nothing for hours. After `QUIET_SECONDS`, `SlowImport` therefore asks the model's
process for its stack (`stacks.py`), and prints a line such as

    quorumlab: importing the model is still at paper.py:6: time.sleep(1)

with the advice about the guard. A library that is slow to import is no fault of the model. In that case
nothing is printed, and the process is asked again after twice the time.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from pathlib import Path

from quorumlab.sim_core.text.early_warnings import note_early
from quorumlab.sim_core.text.escaping import printable

QUIET_SECONDS = 5.0
CALL = re.compile(
    r"^  (?P<file>.*?):(?P<line>\d+) in (?P<name>\S+): ?(?P<source>.*)$", re.MULTILINE
)
"""A line of `stack_below`."""
ADVICE = 'If that code runs a study of its own, stop with Ctrl-C and put it under `if __name__ == "__main__":`'


class SlowImport:
    """Call this regularly while the model is imported. It prints at most once."""

    def __init__(self, stack: Callable[[], str], root: Path) -> None:
        """`stack` returns where the model's process stands, and `root` is the project's folder."""
        self._stack = stack
        self._root = root
        self._began = time.monotonic()
        self._due_seconds = QUIET_SECONDS

    def __call__(self) -> None:
        """Look at the import if that is due."""
        seconds = time.monotonic() - self._began
        if seconds < self._due_seconds:
            return
        self._due_seconds = 2 * seconds
        place = own_line(self._stack(), self._root)
        if place is not None:
            self._due_seconds = float("inf")
            note_early(f"importing the model is still at {place}\n{ADVICE}")


def own_line(stack: str, root: Path) -> str | None:
    """Return the line at the top level of a project's file that is running, unless a library is imported.

    >>> own_line("  /study/paper.py:6 in <module>: sweep()", Path("/study"))
    'paper.py:6: sweep()'
    """
    main_thread = stack.partition("\n  in another thread or process:")[0]
    top_levels = [call for call in CALL.finditer(main_thread) if call["name"] == "<module>"]
    if not top_levels:
        return None
    call = top_levels[-1]
    file = Path(call["file"])
    is_own = file.is_relative_to(root) and "-packages" not in str(file.relative_to(root))
    if not is_own or call["source"].startswith(("import ", "from ")):
        return None
    return printable(f"{file.relative_to(root)}:{call['line']}: {call['source']}")
