"""The time that a scheduled experiment may spend on timing its model."""

from __future__ import annotations

import time
from collections.abc import Callable

LEAST_SECONDS = 60.0


class OutOfTime(Exception):
    """The budget is spent. The run that was being measured has been stopped."""


class Budget:
    """A time limit in seconds, counted from the creation of this object."""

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
            OutOfTime: the budget is spent.
        """
        if self.left <= 0:
            raise OutOfTime


def seconds_for_timing(asked: float | None, run_seconds: float, night_seconds: float) -> float:
    """Return the time budget of a scheduled experiment, in seconds.

    By default, the budget is as long as the experiment's runs took, but at least a minute.

    Args:
        asked: the budget that the study sets, or None for the default.
        run_seconds: the sum of the durations of the experiment's runs.
        night_seconds: the duration of the whole experiment. It caps `run_seconds`, because the sum
            overstates the elapsed time if runs were executed in parallel or reused.

    >>> [seconds_for_timing(*each) for each in [(None, 2, 9), (None, 800, 210), (None, 90, 120)]]
    [60.0, 210, 90]
    >>> seconds_for_timing(600, 2, 9), seconds_for_timing(0, 2, 9)
    (600, 0)
    """
    return max(LEAST_SECONDS, min(run_seconds, night_seconds)) if asked is None else asked
