"""The executor interface. An executor provides workers, and has no access to the ledger.

A batch's thread calls `follow` with the batch's jobs, and receives the items that the worker
yields: segments, run errors, parts of files, and heartbeats. If the caller stops iterating, the
work stops too. An executor does not retry after a crash. It raises `WorkerDied`, because only the
caller knows which steps are committed (see `simulate_batch`).
"""

from __future__ import annotations

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing

from quorumlab.sim_core.runs.worker.batch import Item, Job
from quorumlab.sim_core.runs.worker.watch import Heartbeat
from quorumlab.tasks.monitoring.utilisation import WorkerId

CLOSED = "the executor is closed"


class Executor(ABC):
    """Simulates batches of runs on some kind of worker, and streams their segments back."""

    dies_with_driver = False
    """Whether a run that crashes its process also crashes the driver."""
    max_in_flight = 1
    """The number of batches that the executor accepts at once. It changes with a cluster's size."""
    max_batch_seconds = math.inf
    """The maximum time for which a batch of several runs should occupy its worker."""
    reason = ""
    """Why this kind of executor was chosen, if the user did not choose it explicitly."""

    def describe(self) -> str:
        """Describe the workers, for example as "2 Ray workers". This also works after `close`."""
        return f"{self._workers()} ({self.reason})" if self.reason else self._workers()

    @abstractmethod
    def _workers(self) -> str:
        """Describe the number and kind of the workers."""

    def node_sizes(self) -> list[tuple[float, float, float]] | None:
        """Return the CPUs, MiB and GPUs of each cluster node, or None if only this machine is used."""
        return None

    def figures(self) -> dict[str, float]:
        """Return resource metrics that are specific to the executor. This must be fast."""
        return {}

    def show_demand(self, count: Callable[[], int]) -> None:  # noqa: B027 - only a cluster can grow
        """Tell the executor how many batches are waiting, so that it can request more workers.

        Args:
            count: Returns how many batches are waiting, not counting those in flight.
        """

    @abstractmethod
    def execute(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of the jobs as they are produced.

        Args:
            jobs: The runs, each with the checkpoint from which it starts, if any.
            placed: Called with the worker's ID when a worker starts on the jobs.

        Raises:
            WorkerDied: the worker process has died.
            Interrupted: this executor has been closed.
            ServiceLost: Ray has stopped.
            ServiceUnavailable: a worker cannot be started, or has different code or data than the
                driver.
        """

    def follow(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Like `execute`, but also yield the worker's heartbeats, if it sends any.

        A heartbeat may list runs that the worker returns to the driver without executing them.
        """
        return self.execute(jobs, placed)

    @abstractmethod
    def close(self) -> None:
        """Stop all jobs immediately. Their runs can be resumed from their last checkpoints."""


class WatchedExecutor(Executor):
    """An executor whose workers send heartbeats. Subclasses implement `follow`."""

    def execute(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the segments of all jobs, and resubmit any jobs that a worker gives back."""
        while jobs:
            returned = set[str]()
            with closing(self.follow(jobs, placed)) as items:  # type: ignore[type-var]
                for item in items:
                    if isinstance(item, Heartbeat):
                        returned.update(item.returned)
                    else:
                        yield item
            jobs = [job for job in jobs if job[0].run_key in returned]
