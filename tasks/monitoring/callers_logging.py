"""Write detailed records to the log file without flooding the calling program's log handlers.

The log file needs the logger `quorumlab` at level `INFO`. But once a record has passed its logger's
level, `logging` passes it to the handlers of all ancestor loggers, regardless of those loggers'
levels. A program that has called `basicConfig(level=WARNING)`, or that runs in a Prefect flow,
would print every line of the log file.

While a log file is open, the logger therefore stops propagating, and a `Relay` reproduces the
logger's original configuration. The program receives the same records as it would without a log
file.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Iterator
from contextlib import contextmanager

ROOT = logging.getLogger("quorumlab")
_CHANGING = threading.Lock()
"""Lock for changes to the logger, because threads may start and end experiments in any order."""


class Relay(logging.Handler):
    """Takes over the level and handlers of the logger `quorumlab` while any log file is open."""

    def __init__(self) -> None:
        super().__init__()
        self.files: list[logging.Handler] = []
        self.usual = logging.Logger(ROOT.name, ROOT.level)  # noqa: LOG001 - it must stay unregistered
        self.usual.parent = ROOT.parent
        self.usual.propagate = ROOT.propagate
        self.usual.handlers, ROOT.handlers = ROOT.handlers, [self]
        ROOT.propagate = False

    def emit(self, record: logging.LogRecord) -> None:
        """Forward a record if the calling program's log levels allow it."""
        # Without any handler, `logging` would print warnings that the terminal already shows.
        if record.levelno >= self._level_for(record.name) and self.usual.hasHandlers():
            self.usual.callHandlers(record)

    def _level_for(self, name: str) -> int:
        """Return the level that the program set for a logger, such as `quorumlab.runs`.

        If the logger has no level, use the level of its nearest ancestor.
        """
        logger: logging.Logger | None = logging.getLogger(name)
        while logger is not None and logger is not ROOT:
            if logger.level:
                return logger.level
            logger = logger.parent
        return self.usual.getEffectiveLevel()

    def adjust(self) -> None:
        """Set the logger to the lowest level that a log file or the calling program needs.

        If no file is open, restore the logger's original configuration.
        """
        if self.files:
            lowest = min(self.usual.getEffectiveLevel(), *(file.level for file in self.files))
            ROOT.setLevel(max(lowest, 1))  # 0 would mean the level of the root logger
            return
        ROOT.handlers = [*self.usual.handlers, *(h for h in ROOT.handlers if h is not self)]
        ROOT.propagate = self.usual.propagate
        ROOT.setLevel(self.usual.level)


@contextmanager
def also_logging_to(file: logging.Handler) -> Iterator[None]:
    """Make a handler receive all `quorumlab.*` records at or above its level during the block."""
    with _CHANGING:
        relay = (
            next((handler for handler in ROOT.handlers if isinstance(handler, Relay)), None)
            or Relay()
        )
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
