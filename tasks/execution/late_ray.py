"""Begin a sweep in worker processes, and move to the Ray of `quorumlab up` only if that is worth it.

That Ray lets the experiments of a workspace take turns on the CPUs. But joining it takes seconds,
and each of its workers imports the model's libraries for itself, which can outlast a small sweep.
How long a sweep takes is not known before it runs. So an experiment that is alone begins at once,
in forks of its command. It moves when it has proved so long that the joining matters little, or as
soon as another experiment wants the CPUs too. Batches that have begun stay where they are.

For example, 75 quick runs never join Ray. A sweep of an hour joins it after half a minute.

`open_executor.py` decides which commands begin in this way.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence

from quorumlab.sim_core.runs.batch import Item, Job
from quorumlab.tasks.execution.executor import Executor, WatchedExecutor
from quorumlab.tasks.monitoring.utilisation import WorkerId

ALONE_SECONDS = 30.0
LOOK_SECONDS = 1.0
"""Time between two looks for other experiments."""


class LateRay(WatchedExecutor):
    """Passes batches to one executor, and later to another."""

    max_batch_seconds = 5.0  # as on the shared Ray, so that it can make way soon

    def __init__(
        self,
        processes: Executor,
        join: Callable[[], Executor | None],
        is_alone: Callable[[], bool],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """`join` returns the executor on Ray, or None if Ray cannot be used. It is called at most once."""
        self._processes = self._current = processes
        self._join: Callable[[], Executor | None] | None = join
        self._is_alone = is_alone
        self._clock = clock
        self._began = self._looked = clock()
        self.max_in_flight = processes.max_in_flight
        self._lock = threading.Lock()
        self._n_in_processes = 0

    def _workers(self) -> str:
        return self._current.describe()

    def figures(self) -> dict[str, float]:
        """Return the figures of the executor that gets the next batch."""
        return self._current.figures()

    def show_demand(self, count: Callable[[], int]) -> None:
        """Move to Ray if the time has come. `count` is 0 once less than a minute of work is waiting."""
        now = self._clock()
        if self._join is None or now < self._looked + LOOK_SECONDS:
            return
        self._looked = now
        if not self._is_alone() or (now >= self._began + ALONE_SECONDS and count()):
            join = self._join
            self._join = None
            if (on_ray := join()) is not None:
                with self._lock:
                    self._current = on_ray
                    self.max_in_flight = on_ray.max_in_flight
                    self._end_idle_processes()

    def follow(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the results of the jobs from the executor of the moment."""
        with self._lock:
            executor = self._current
            if executor is self._processes:
                self._n_in_processes += 1
        try:
            yield from executor.follow(jobs, placed)
        finally:
            with self._lock:
                if executor is self._processes:
                    self._n_in_processes -= 1
                self._end_idle_processes()

    def _end_idle_processes(self) -> None:
        if self._current is not self._processes and not self._n_in_processes:
            self._processes.close()

    def close(self) -> None:
        """Close both executors."""
        self._processes.close()
        self._current.close()
