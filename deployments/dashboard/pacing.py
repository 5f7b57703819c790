"""Keep an open page from slowing down the experiment that it shows.

A report of the runs so far may take a tenth of a second, or a minute. No fixed interval suits both. So
each answer is kept until the machine has worked so much longer that the answer's cost is only `SHARE` of that
work. On 2 processors, a report that took 0.4 s is made again after 13 s at the earliest.

All visitors share the answers. Nothing is computed unless a page asks.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from typing import Any

from quorumlab.sim_core.system.machine.operating_system import allowed_processors

SHARE = 0.015
"""The share of the machine's processors for reports. The counts of the progress bar need far less."""
FIRST_PAUSE_SECONDS = 10.0
"""The first answer of a process includes imports, which say nothing about the next one."""
MAX_KEPT = 16


@dataclass
class Kept:
    """An answer, with the state of the experiment that it was made from."""

    answer: Any
    version: Hashable
    made_at: float
    due_at: float


@dataclass
class Pacer:
    """The answers that are kept."""

    clock: Callable[[], float] = time.time
    processor_clock: Callable[[], float] = time.process_time
    n_processors: int = field(default_factory=lambda: len(allowed_processors()))
    _kept: dict[Hashable, Kept] = field(default_factory=dict)
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def get(
        self, key: Hashable, version: Hashable, compute: Callable[[], Any], *, may_wait: bool
    ) -> Kept:
        """Return the answer for a key.

        Args:
            key: What the answer is about.
            version: Changes whenever the answer would.
            compute: Makes the answer.
            may_wait: Whether an outdated answer serves until the next one is due.
        """
        with self._lock:
            kept = self._kept.get(key)
            if kept and (kept.version == version or (may_wait and self.clock() < kept.due_at)):
                return kept
            began = self.processor_clock()
            answer = compute()
            pause = (self.processor_clock() - began) / (SHARE * self.n_processors)
            if not self._kept:
                pause = min(pause, FIRST_PAUSE_SECONDS)
            self._kept.pop(key, None)
            self._kept[key] = Kept(answer, version, self.clock(), self.clock() + pause)
            if len(self._kept) > MAX_KEPT:
                del self._kept[next(iter(self._kept))]
            return self._kept[key]
