"""Batches of runs, and limits on how many are in flight. Results do not depend on this.

Every 10 seconds, `Adaptation` looks at the memory, at the CPU use of other programs, and at the
ledger's speed. After a shortage, one batch fewer is in flight, and batches may be half as large.
From the third calm check in a row, each check takes one such step back. `schedule` decides what
goes into a batch.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from quorumlab.sim_core.config import AdaptationConfig, AlertsConfig
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.monitoring.issues import find_issues
from quorumlab.tasks.monitoring.sampling import MEMORY, OTHERS, ResourceUsage

CHECK_SECONDS = 10.0
LIMITS = AlertsConfig(memory_percent=80, cpu_percent=70, response_seconds=0.4)
"""Lower than the alert limits, to act before an alert. CPU counts only other programs."""
CALM_CHECKS = 3
"""Checks without a shortage after which more work is handed out again."""


class Batch:
    """Runs that one worker executes. Not a tuple: Prefect would inspect every element."""

    def __init__(
        self, index: int, specs: Sequence[RunSpec], witness: RunSpec | None = None
    ) -> None:
        """A batch with a `witness` has no runs, and checks a saved warm-up (`check_warm_up`)."""
        self.index = index
        self.specs = specs
        self.witness = witness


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
        self._max_in_flight = in_flight
        self._max_runs = batch_runs
        self.in_flight = in_flight
        self.batch_runs = batch_runs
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
            "shortage": shortages[0].kind if shortages else None,
            "in_flight": self.in_flight,
            "batch_runs": self.batch_runs,
        }
        self.report.append(made)
        limits = f"{self.in_flight} batches in flight, of at most {self.batch_runs} runs"
        return f"{made['reason']}: {limits}"
