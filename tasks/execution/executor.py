"""The interface of executors. An executor provides workers, and knows nothing of the ledger.

The thread of a batch calls `follow` with the batch's jobs, and gets what the worker yields:
segments, errors of runs, parts of files, and heartbeats. If the caller stops reading, the work
stops too. An executor repeats nothing after a crash. It raises `WorkerDied`, because only the
caller knows what is committed (see `simulate_batch`).
"""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing

from quorumlab.sim_core.runs.batch import Item, Job
from quorumlab.sim_core.runs.watch import Heartbeat
from quorumlab.tasks.monitoring.utilisation import WorkerId

CLOSED = "the executor is closed"


class Executor(ABC):
    """Simulates batches of runs somewhere, and streams their segments back."""

    dies_with_driver = False
    """Whether a run that crashes its process also crashes the driver."""
    max_in_flight = 1
    """Number of batches it accepts at once. This changes with the size of a cluster."""
    max_batch_seconds = math.inf
    """How long a batch of several runs may keep its worker."""
    reason = ""
    """Why this kind of executor was chosen, if the user has not named it."""

    def describe(self) -> str:
        """Say what executes the runs, such as "2 Ray workers". This works after closing, too."""
        return f"{self._workers()} ({self.reason})" if self.reason else self._workers()

    @abstractmethod
    def _workers(self) -> str:
        """Return the number and kind of the workers in words."""

    def node_sizes(self) -> list[tuple[float, float]] | None:
        """Return CPUs and MiB of each node of its cluster, or None if it has only this machine."""
        return None

    def figures(self) -> dict[str, float]:
        """Return the executor's own resource metrics. This must be fast."""
        return {}

    def show_demand(self, count: Callable[[], int]) -> None:  # noqa: B027 - only a cluster can grow
        """Ask for more workers. `count` returns how many batches wait besides those in flight."""

    @abstractmethod
    def execute(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of the jobs as they are produced. Call `placed` when a worker starts.

        Raises:
            WorkerDied: the process that executed them is gone.
            Interrupted: this executor has been closed.
            ServiceLost: Ray is gone.
            ServiceUnavailable: a worker cannot be started, or would simulate something else.
        """

    def follow(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Do as `execute`, and also yield the worker's heartbeats, if it has any. They may return runs."""
        return self.execute(jobs, placed)

    @abstractmethod
    def close(self) -> None:
        """Stop all jobs at once, wherever they are; they can be resumed from their last checkpoint."""


class WatchedExecutor(Executor):
    """An executor whose workers send heartbeats. It defines `follow`."""

    def execute(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of all jobs, also of those that a worker has returned."""
        while jobs:
            returned = set[str]()
            with closing(self.follow(jobs, placed)) as items:  # type: ignore[type-var]
                for item in items:
                    if isinstance(item, Heartbeat):
                        returned.update(item.returned)
                    else:
                        yield item
            jobs = [job for job in jobs if job[0].run_key in returned]
