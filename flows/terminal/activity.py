"""Say what a command is doing, where the number of its steps is not known in advance."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from rich.console import Console

from quorumlab.sim_core.text.escaping import for_terminal

LINE_SECONDS = 15.0


@contextmanager
def showing_activity(console: Console) -> Iterator[Callable[[str], None]]:
    """Yield a function that shows a text: beside a spinner, or in a log as a line now and then."""
    last = -math.inf

    def show(text: str) -> None:
        nonlocal last
        if console.is_terminal:
            status.update(for_terminal(text))
        elif time.monotonic() > last + LINE_SECONDS:
            last = time.monotonic()
            console.print(for_terminal(text), soft_wrap=True)

    with console.status("") as status:
        yield show
