"""Let the log file have more records than the calling program wants, without flooding that program.

The file needs the logger `quorumlab` at `INFO`. But `logging` hands a record that has passed its own logger
to the handlers of all loggers above it, whatever their levels. A program that has called
`basicConfig(level=WARNING)`, or runs in a Prefect flow, would print every line of the file.

So while a file is open, the logger stops propagating, and a `Relay` stands in for it as the program had
set it up. The program gets the records that it would get if there were no file.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Iterator
from contextlib import contextmanager

ROOT = logging.getLogger("quorumlab")
_CHANGING = threading.Lock()
"""Threads may begin and end experiments in any order."""


class Relay(logging.Handler):
    """Takes over the level and the handlers of the logger `quorumlab`, until the last file is closed."""

    def __init__(self) -> None:
        super().__init__()
        self.files: list[logging.Handler] = []
        self.usual = logging.Logger(ROOT.name, ROOT.level)  # noqa: LOG001 - it must stay unregistered
        self.usual.parent = ROOT.parent
        self.usual.propagate = ROOT.propagate
        self.usual.handlers, ROOT.handlers = ROOT.handlers, [self]
        ROOT.propagate = False

    def emit(self, record: logging.LogRecord) -> None:
        """Pass a record on if the program's own levels allow it."""
        # Without any handler, `logging` would print the warnings that the terminal shows already.
        if record.levelno >= self._level_for(record.name) and self.usual.hasHandlers():
            self.usual.callHandlers(record)

    def _level_for(self, name: str) -> int:
        """Return the level that the program has given a logger such as `quorumlab.runs`, or one above it."""
        logger: logging.Logger | None = logging.getLogger(name)
        while logger is not None and logger is not ROOT:
            if logger.level:
                return logger.level
            logger = logger.parent
        return self.usual.getEffectiveLevel()

    def adjust(self) -> None:
        """Let the logger pass what any file or the program wants. Without files, restore it."""
        if self.files:
            lowest = min(self.usual.getEffectiveLevel(), *(file.level for file in self.files))
            ROOT.setLevel(max(lowest, 1))  # 0 would mean the level of the root logger
            return
        ROOT.handlers = [*self.usual.handlers, *(h for h in ROOT.handlers if h is not self)]
        ROOT.propagate = self.usual.propagate
        ROOT.setLevel(self.usual.level)


@contextmanager
def also_logging_to(file: logging.Handler) -> Iterator[None]:
    """Give a handler all `quorumlab.*` records from its own level up, for the duration of the block."""
    with _CHANGING:
        relay = next((each for each in ROOT.handlers if isinstance(each, Relay)), None) or Relay()
        relay.files.append(file)
        ROOT.addHandler(file)
        relay.adjust()
    try:
        yield
    finally:
        with _CHANGING:
            ROOT.removeHandler(file)
            relay.files.remove(file)
            relay.adjust()
