"""Decide whether short runs share a fork, and say which way was taken. Results do not depend on it.

Sharing (`sim_core/runs/shared_forks.py`) saves a fork for each run, but costs a comparison of all Python
objects, which takes longer the more libraries a model loads. So the gain is measured:

1. Runs begin with a fork each. Sharing is considered if the forks of the remaining runs would take
   `MIN_FORK_SECONDS`, and are a noticeable share of their time.
2. Some small batches then share a fork, as a trial. Each repeats one run in a fork of its own, which gives
   the time of the same run in both ways.
3. The sharing goes on if it saves `MIN_SHARE` of a run's time.

For example, with forks of 8 ms, 20,000 runs of 3 ms on 2 workers get a trial, and 1,000 such runs do not.

A worker can end the sharing at any time, for example after a run that gave other results.
"""

from __future__ import annotations

import statistics
import threading
from collections import Counter, deque
from enum import Enum, auto

from quorumlab.sim_core.runs.shared_forks import DIFFERS
from quorumlab.sim_core.runs.simulate import Resources
from quorumlab.sim_core.text.doubts import Doubt

MIN_SHARE = 0.1
MIN_FORK_SECONDS = 10.0
FORK_FACTOR = 2
"""A fork costs about twice the time before the model is called, since page faults and its exit follow."""
MIN_MEASURED = 8
N_LATEST = 25
N_TRIALS = 4
"""Single times vary a lot, so the first verdict that this many trials give decides."""
TRIAL_RUNS = 25
"""The size of a batch until the decision."""
EARLIER_RUNS_DOUBTED = Doubt(
    "shared-fork-differs",
    "A run gave other results in a shared fork than in its own. Its group was simulated again, but "
    "earlier runs in shared forks may depend on each other",
    advice="To simulate all runs again, add isolation=fork fresh=true.",
)


class _Phase(Enum):
    MEASURING = auto()
    TRYING = auto()
    SHARING = auto()
    ENDED = auto()


class ForkSharing:
    """The decision for one command. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._phase = _Phase.MEASURING
        self._run_seconds: deque[float] = deque(maxlen=N_LATEST)
        self._fork_seconds: deque[float] = deque(maxlen=N_LATEST)
        self._verdicts = Counter[bool]()
        """How many trials have shown a gain, and how many have not."""
        self._n_shared = 0
        self._obstacle = ""

    @property
    def is_wanted(self) -> bool:
        """Whether the next batch is to share a fork."""
        return self._phase in (_Phase.TRYING, _Phase.SHARING)

    def limit_batch(self, max_runs: int, n_waiting: int, n_workers: int) -> int:
        """Begin the trial if it is due, and return the maximum number of runs in the next batch."""
        with self._lock:
            if self._phase is _Phase.MEASURING and len(self._run_seconds) >= MIN_MEASURED:
                fork_seconds = statistics.median_low(self._fork_seconds)
                is_short = fork_seconds > MIN_SHARE * statistics.median_low(self._run_seconds)
                if is_short and fork_seconds * n_waiting / n_workers >= MIN_FORK_SECONDS:
                    self._phase = _Phase.TRYING
            is_undecided = self._phase is _Phase.TRYING or 0 < len(self._run_seconds) < MIN_MEASURED
            return min(max_runs, TRIAL_RUNS) if is_undecided else max_runs

    def add(self, used: Resources) -> None:
        """Take note of a segment. Only runs with the default isolation have `isolation_seconds`."""
        report = used.sharing
        with self._lock:
            if used.isolation_seconds:
                self._run_seconds.append(used.wall_seconds - used.start_seconds)
                self._fork_seconds.append(FORK_FACTOR * used.isolation_seconds)
            if report is None:
                return
            self._n_shared += report.n_runs
            if report.obstacle is not None:
                self._end(report.obstacle)
            elif self._phase is _Phase.TRYING:
                gain = 1 - report.shared_seconds / report.alone_seconds if report.n_runs else 0.0
                self._add_trial(gain)

    def warning_for(self, used: Resources) -> Doubt | None:
        """Return a warning if a repeat has failed after others have passed, since they are only a sample."""
        has_failed = used.sharing is not None and used.sharing.obstacle == DIFFERS
        return EARLIER_RUNS_DOUBTED if has_failed and self._n_shared else None

    def summary(self) -> str | None:
        """Return the line that says which way was taken, or None if sharing was not considered."""
        if self._phase is _Phase.ENDED and self._obstacle:
            earlier = f"after {self._n_shared:,} runs in shared forks, " if self._n_shared else ""
            return f"{earlier}each run had a fork of its own, because {self._obstacle}"
        if self._n_shared:
            return (
                f"{self._n_shared:,} short runs shared forks, which were restored and checked after "
                "each run. For a new fork each time, set isolation=fork"
            )
        return None

    def _add_trial(self, gain: float) -> None:
        self._verdicts[gain >= MIN_SHARE] += 1
        if self._verdicts[True] >= N_TRIALS:
            self._phase = _Phase.SHARING
        elif self._verdicts[False] >= N_TRIALS:
            self._end("sharing one saved too little time")

    def _end(self, obstacle: str) -> None:
        if self._phase is not _Phase.ENDED:
            self._phase = _Phase.ENDED
            self._obstacle = obstacle
