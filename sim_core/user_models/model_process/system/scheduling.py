"""The settings by which the system schedules and interrupts this process."""

from __future__ import annotations

import os
import signal
import sys


def read_scheduling() -> list[object]:
    """Return the timer, the blocked signals, the priority and the processors. Only Linux shares forks."""
    if sys.platform == "linux":
        return [
            signal.getitimer(signal.ITIMER_REAL),
            signal.pthread_sigmask(signal.SIG_BLOCK, ()),
            os.getpriority(os.PRIO_PROCESS, 0),
            os.sched_getaffinity(0),
        ]
    return []
