"""Detect a notebook, and shorten error output inside a Jupyter kernel."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from quorumlab.sim_core.errors import Interrupted, QuorumlabError

INTERRUPTED = "Finished runs are kept. Run the cell again to continue."


def running_shell() -> Any:
    """Return the running IPython shell, or None. IPython need not be installed."""
    ipython = sys.modules.get("IPython")
    return ipython and ipython.get_ipython()


def is_in_kernel() -> bool:
    """Return whether output goes to a notebook."""
    return hasattr(running_shell(), "kernel")


@contextmanager
def brief_errors() -> Iterator[None]:
    """Make a notebook show only the message of an expected error, without a traceback."""
    try:
        yield
    except (QuorumlabError, KeyboardInterrupt) as error:
        if is_in_kernel():
            text = INTERRUPTED if isinstance(error, KeyboardInterrupt | Interrupted) else error
            # IPython calls this attribute, and shows the lines that it returns in place of a
            # traceback.
            vars(error)["_render_traceback_"] = [f"{type(error).__name__}: {text}"].copy
        raise
