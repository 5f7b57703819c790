"""The time that a night may spend on timing its model."""

from __future__ import annotations

import time
from collections.abc import Callable

LEAST_SECONDS = 60.0


class OutOfTime(Exception):
    """The budget is spent. The run that was being measured has been stopped."""


class Budget:
    """Seconds that start to count now."""

    def __init__(self, seconds: float, clock: Callable[[], float] = time.monotonic) -> None:
        self.seconds = seconds
        self.clock = clock
        self._end = clock() + seconds

    @property
    def left(self) -> float:
        """The seconds that remain."""
        return self._end - self.clock()

    def check(self) -> None:
        """Stop the work if no time is left.

        Raises:
            OutOfTime: none is left.
        """
        if self.left <= 0:
            raise OutOfTime


def seconds_for_timing(asked: float | None, run_seconds: float, night_seconds: float) -> float:
    """Return what the study asks for, or else as long as the night's runs took, but at least a minute.

    Runs that were executed side by side or reused took less than their sum, `run_seconds`. The
    length of the whole night is a limit on that.

    >>> [seconds_for_timing(*each) for each in [(None, 2, 9), (None, 800, 210), (None, 90, 120)]]
    [60.0, 210, 90]
    >>> seconds_for_timing(600, 2, 9), seconds_for_timing(0, 2, 9)
    (600, 0)
    """
    return max(LEAST_SECONDS, min(run_seconds, night_seconds)) if asked is None else asked
