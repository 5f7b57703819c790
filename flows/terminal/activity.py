"""Show what a command is doing when the amount of work is not known in advance."""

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
    """Yield a function that shows a status message.

    In a terminal, the message appears beside a spinner. Otherwise it is printed as a line, at most
    once every `LINE_SECONDS`.
    """
    last_printed_at = -math.inf

    def show(text: str) -> None:
        nonlocal last_printed_at
        if console.is_terminal:
            status.update(for_terminal(text))
        elif time.monotonic() > last_printed_at + LINE_SECONDS:
            last_printed_at = time.monotonic()
            console.print(for_terminal(text), soft_wrap=True)

    with console.status("") as status:
        yield show
