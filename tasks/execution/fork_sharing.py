"""Follow the workers' reports on `isolation=shared`, and say which way the runs have taken.

The workers share forks (`sim_core/runs/shared_forks.py`) until one of them reports an obstacle, such as a
run that gave other results in a new fork. All later batches then get the default isolation.
"""

from __future__ import annotations

import threading

from quorumlab.sim_core.model_interface.shared_forks import SharedForks
from quorumlab.sim_core.runs.shared_forks import DIFFERS
from quorumlab.sim_core.runs.simulate import RunSpec, SharingReport
from quorumlab.sim_core.text.doubts import Doubt

MAX_EMPTY_GROUPS = 3
"""The sharing ends if so many groups in a row could not even finish their first run."""
ALWAYS_ABANDONED = "they are long, take checkpoints, start programs or write outside the project"
EARLIER_RUNS_DOUBTED = Doubt(
    "shared-fork-differs",
    "A run gave other results in a shared fork than in its own. Its group was simulated again, but "
    "earlier runs in shared forks may depend on each other",
    advice="To simulate all runs again, replace isolation=shared by fresh=true.",
)


class ForkSharing:
    """The state of the sharing in one command. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._is_asked_for = False
        self._n_shared = 0
        self._n_empty_groups = 0
        self._obstacle: str | None = None

    def is_wanted(self, spec: RunSpec) -> bool:
        """Return whether a run that is about to be sent to a worker is to share a fork."""
        if not SharedForks.of(spec.model).wants_sharing(spec.config):
            return False
        self._is_asked_for = True
        return self._obstacle is None

    def add(self, report: SharingReport) -> Doubt | None:
        """Take note of a report. Return a warning if a repeat has failed after others have passed."""
        with self._lock:
            self._n_shared += report.n_runs
            self._n_empty_groups = 0 if report.n_runs else self._n_empty_groups + 1
            self._obstacle = self._obstacle or report.obstacle
            if self._n_empty_groups >= MAX_EMPTY_GROUPS:
                self._obstacle = self._obstacle or ALWAYS_ABANDONED
            return EARLIER_RUNS_DOUBTED if report.obstacle == DIFFERS and self._n_shared else None

    def summary(self) -> str | None:
        """Return the line that says which way was taken, or None if sharing was not asked for."""
        if not self._is_asked_for:
            return None
        if self._obstacle is None:
            return f"{self._n_shared:,} runs shared forks, which were restored and checked after each run"
        others = (
            f"{self._n_shared:,} runs shared forks. The others" if self._n_shared else "the runs"
        )
        return f"{others} could not share a fork, because {self._obstacle}"
