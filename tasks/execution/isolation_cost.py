"""Say once if a process for each run more than doubles the time of the runs."""

from __future__ import annotations

import threading
from collections.abc import Callable

from quorumlab.sim_core.runs.simulate import Resources

NOTABLE_SECONDS = 20.0
"""The time, summed over all workers, below which the cost is not worth a note."""


class IsolationCost:
    """The time that runs have spent on their isolation, and on all else. Thread-safe."""

    def __init__(self, note: Callable[[str], None]) -> None:
        self._note, self._lock = note, threading.Lock()
        self._isolation = self._rest = 0.0
        self._has_told = False

    def add(self, used: Resources) -> None:
        """Count a segment."""
        with self._lock:
            self._isolation += used.isolation_seconds
            self._rest += used.wall_seconds - used.start_seconds - used.isolation_seconds
            if self._isolation > max(NOTABLE_SECONDS, self._rest) and not self._has_told:
                self._has_told = True
                self._note(
                    f"starting each run afresh has taken {self._isolation:.0f} s so far, and the runs "
                    f"themselves {self._rest:.1f} s. If they change no global state, set isolation=none"
                )
