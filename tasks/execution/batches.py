"""Split runs into batches and limit how many are in flight. Results do not depend on this."""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from quorumlab.sim_core.config import AdaptationConfig, AlertsConfig
from quorumlab.sim_core.runs.batch import prefix_batches
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.monitoring.issues import find_issues
from quorumlab.tasks.monitoring.sampling import MEMORY, OTHERS, ResourceUsage

BATCHES_PER_WORKER = 8
"""Target minimum, so that the last batch keeps other workers idle only briefly."""
GOOD_BATCH, MAX_BATCH = 25, 100
"""Batching replicates saves much time up to the first size, and none beyond the second."""
CHECK_SECONDS = 10.0
LIMITS = AlertsConfig(memory_percent=80, cpu_percent=70, response_seconds=0.4)
"""Lower than the alert limits, to act before an alert. CPU counts only other programs."""
CALM_CHECKS = 3
"""Checks without a shortage after which more work is handed out again."""


class Batch:
    """Runs that one worker executes. Not a tuple: Prefect would inspect every element."""

    def __init__(self, index: int, specs: Sequence[RunSpec]) -> None:
        self.index, self.specs = index, specs


def make_batches(runs: Sequence[RunSpec], n_workers: int) -> list[Batch]:
    """Split the runs into batches, the same number for each worker.

    Runs that share their steps before an intervention are in one batch, so that a worker simulates those
    steps once.
    """
    each = len(runs) / n_workers
    together = min(GOOD_BATCH, *(spec.model.together(spec.config) for spec in runs))
    most = min(MAX_BATCH, max(together, math.ceil(each / BATCHES_PER_WORKER)))
    size = math.ceil(each / math.ceil(each / most))
    parts: list[list[RunSpec]] = [[]]
    for group in prefix_batches(runs):
        if parts[-1] and len(parts[-1]) + len(group) > size:
            parts.append([])
        parts[-1] += group
    return [Batch(index, part) for index, part in enumerate(parts)]


def next_batch(waiting: deque[Batch], max_runs: int) -> Batch:
    """Take the next batch, or its first runs if it is larger than allowed.

    >>> waiting = deque([Batch(0, ["a", "b", "c"])])
    >>> next_batch(waiting, 2).specs, waiting[0].specs
    (['a', 'b'], ['c'])
    """
    batch = waiting.popleft()
    if len(batch.specs) <= max_runs:
        return batch
    waiting.appendleft(Batch(batch.index, batch.specs[max_runs:]))
    return Batch(batch.index, batch.specs[:max_runs])


class Adaptation:
    """Reduces the number and size of batches while other programs need the machine."""

    def __init__(
        self,
        config: AdaptationConfig,
        *,
        in_flight: int,
        batch_runs: int,
        usage: Callable[[], Mapping[str, float]] | None = None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """Start at both maximums; `usage` returns samples as `ResourceUsage.read` does."""
        self._is_enabled = config.enabled
        self._max_in_flight, self._max_runs = in_flight, batch_runs
        self.in_flight, self.batch_runs = in_flight, batch_runs
        self._usage = usage or (ResourceUsage().read if config.enabled else dict)
        self._clock = clock
        self._began = self._checked = clock()
        self._calm = 0
        self.report: list[dict[str, Any]] = []
        """All adjustments, oldest first; seconds are since the experiment began to simulate."""

    def allow(self, in_flight: int) -> None:
        """Set how many batches the executor has room for, since a cluster grows and shrinks."""
        if self.in_flight == self._max_in_flight:
            self.in_flight = in_flight
        self._max_in_flight = in_flight
        self.in_flight = min(self.in_flight, in_flight)

    def look(self, transaction_seconds: float) -> str | None:
        """Check the machine if it is time; return what has changed, as text."""
        if not self._is_enabled or self._clock() - self._checked < CHECK_SECONDS:
            return None
        self._checked = self._clock()
        usage = self._usage()
        figures = {
            "memory_percent": usage[MEMORY],
            "cpu_percent": usage.get(OTHERS, 0.0),
            "response_seconds": transaction_seconds,
        }
        shortages = find_issues(figures, LIMITS)
        self._calm = 0 if shortages else self._calm + 1
        before = self.in_flight, self.batch_runs
        if shortages:
            self.in_flight = max(1, self.in_flight - 1)
            self.batch_runs = max(1, self.batch_runs // 2)
        elif self._calm >= CALM_CHECKS:
            self.in_flight = min(self._max_in_flight, self.in_flight + 1)
            self.batch_runs = min(self._max_runs, 2 * self.batch_runs)
        if before == (self.in_flight, self.batch_runs):
            return None
        made = {
            "seconds": round(self._checked - self._began, 1),
            "reason": shortages[0].text if shortages else "resources recovered",
            "in_flight": self.in_flight,
            "batch_runs": self.batch_runs,
        }
        self.report.append(made)
        limits = f"{self.in_flight} batches in flight, of at most {self.batch_runs} runs"
        return f"{made['reason']}: {limits}"
