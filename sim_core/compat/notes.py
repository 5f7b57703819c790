"""Tell users that they have used an old name."""

from __future__ import annotations

import inspect
import sys
import warnings
from functools import cache
from traceback import walk_stack

from quorumlab.sim_core.text.early_warnings import is_python_call


def note(text: str) -> None:
    """Issue a `FutureWarning` in a Python call. On the command line, print a line on stderr once."""
    if not is_python_call():
        _print_once(text)
        return
    frames = walk_stack(inspect.currentframe())
    modules = [frame.f_globals.get("__name__", "") for frame, _ in frames]
    outermost = max(depth for depth, name in enumerate(modules) if name.startswith("quorumlab."))
    # The warning points at the caller's line. A decorator may add a frame of contextlib before that.
    is_decorated = modules[outermost + 1 : outermost + 2] == ["contextlib"]
    warnings.warn(text, FutureWarning, stacklevel=outermost + (3 if is_decorated else 2))


@cache
def _print_once(text: str) -> None:
    print(f"quorumlab: note: {text}", file=sys.stderr)
