"""Execute batches in worker processes, without Ray or a server.

Each worker runs the module `worker_process`. It receives one batch at a time over a socket, and is
reused for the next batch. If a worker dies, or its batch is stopped early, the worker is closed,
and a replacement starts when a batch needs one. A worker exits as soon as its socket closes, so it
does not outlive a killed driver.
"""

from __future__ import annotations

import contextlib
import os
import queue
import threading
from collections.abc import Callable, Iterator, Sequence
from contextvars import ContextVar
from functools import partial

from quorumlab.sim_core.errors import (
    ExecutorStartError,
    Interrupted,
    ServiceUnavailable,
    WorkerDied,
)
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.runs.worker.batch import Item, Job
from quorumlab.sim_core.system.machine.gpus import usable_gpus
from quorumlab.sim_core.system.machine.worker_environment import WORKER_ENVIRONMENT
from quorumlab.tasks.executors.executor import CLOSED, WatchedExecutor
from quorumlab.tasks.executors.gpus import GpuPool
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.utilisation import WorkerId, here
from quorumlab.tasks.processes.child_process import ChildProcess

WORKER = "quorumlab.tasks.executors.worker_process"
Preparation = Callable[[], object]


class Worker(ChildProcess):
    """One worker process. It stores nothing, so it may be killed at any time."""

    def __init__(self, nice: int) -> None:
        """Start the process, which then waits for `begin`.

        Raises:
            ServiceUnavailable: the operating system cannot start the process.
        """
        self.nice = nice
        try:
            super().__init__(
                WORKER, str(nice), environment=os.environ | WORKER_ENVIRONMENT, is_small=True
            )
        except OSError as error:
            raise ExecutorStartError(what="a worker process", reason=error) from error

    def prepare(self, preparations: Sequence[Preparation]) -> None:
        """Have the worker call the given setup functions. Call this before `begin`."""
        with contextlib.suppress(OSError):  # a dead worker is never used
            for preparation in preparations:
                self.connection.send(preparation)

    def begin(self, log: LogTarget | None) -> None:
        """Send the experiment's log target and environment variables to the worker."""
        with contextlib.suppress(OSError):  # `execute` reports why the worker has died
            self.connection.send((log, os.environ | WORKER_ENVIRONMENT))

    def execute(self, jobs: Sequence[Job], gpus: Sequence[str]) -> Iterator[Item]:
        """Send jobs and their GPUs to the worker, and yield its results.

        Raises:
            WorkerDied: the worker process has died.
        """
        try:
            self.connection.send((list(jobs), gpus))
            while (item := self.connection.recv()) is not None:
                yield item
        except (EOFError, OSError) as error:
            raise WorkerDied(reason=self.cause_of_death()) from error


class _Spares:
    """Workers that are started in advance for the next experiment.

    As many workers are started as the previous experiment used.
    """

    def __init__(self) -> None:
        self.ready: list[Worker] = []
        self.n_wanted = 0
        self.nice = 0

    def start(self, preparations: Sequence[Preparation]) -> None:
        while len(self.ready) < self.n_wanted:
            self.ready.append(Worker(self.nice))
            self.ready[-1].prepare(preparations)

    def take(self, log: LogTarget | None, preparations: Sequence[Preparation]) -> Worker:
        while self.ready and (self.ready[-1].nice != self.nice or self.ready[-1].wait(0)):
            self.ready.pop().close()
        worker = self.ready.pop() if self.ready else Worker(self.nice)
        worker.prepare(preparations)
        worker.begin(log)
        return worker


_spares: ContextVar[_Spares] = ContextVar("spares")


@contextlib.contextmanager
def spare_workers() -> Iterator[Callable[[Sequence[Preparation]], None]]:
    """Yield a function that starts workers in advance.

    The next experiment that runs inside the `with` block uses these workers.
    """
    spares = _Spares()
    token = _spares.set(spares)
    try:
        yield spares.start
    finally:
        _spares.reset(token)
        for worker in spares.ready:
            worker.close()


class ProcessExecutor(WatchedExecutor):
    """Executes each batch in one of its worker processes, which are reused."""

    def __init__(
        self,
        n_workers: int,
        max_in_flight: int,
        nice: int = 0,
        log: LogTarget | None = None,
        needs: Needs | None = None,
    ) -> None:
        """Start the workers. If all workers are busy, a batch waits until one is free.

        Args:
            n_workers: The number of worker processes.
            max_in_flight: The number of batches that the executor accepts at once.
            nice: The amount by which each worker raises its nice value.
            log: Where the workers write their logs.
            needs: The GPUs of the runs, and what each worker calls before its first batch.

        Raises:
            ServiceUnavailable: the operating system cannot start a process.
        """
        self.max_in_flight = max_in_flight
        self._n_workers = n_workers
        spares = _spares.get(_Spares())
        spares.n_wanted = n_workers
        spares.nice = nice
        self._needs = needs or Needs()
        self._gpus = GpuPool(usable_gpus() if self._needs.max_gpus else ())
        self._start = partial(spares.take, log, self._needs.preparations)
        self._is_closed = False
        self._lock = threading.Lock()
        self._busy: set[Worker] = set()
        self._free = queue.LifoQueue[Worker | None]()
        """Idle workers, most recently used first. A `None` entry is a slot for a new worker."""
        try:
            for _ in range(n_workers):
                self._free.put(self._start())
        except ServiceUnavailable:
            self.close()
            raise

    def _workers(self) -> str:
        return "1 worker process" if self._n_workers == 1 else f"{self._n_workers} worker processes"

    def follow(
        self, jobs: Sequence[Job], placed: Callable[[WorkerId], None] = lambda _: None
    ) -> Iterator[Item]:
        """Yield the results of the jobs as a worker produces them.

        If the caller stops early, the worker is killed and replaced.
        """
        with self._gpus.reserved(self._needs.kind_of(jobs[0][0].config).gpus) as gpus:
            yield from self._follow_on(gpus, jobs, placed)

    def _follow_on(
        self, gpus: Sequence[str], jobs: Sequence[Job], placed: Callable[[WorkerId], None]
    ) -> Iterator[Item]:
        worker = self._take()
        placed(WorkerId(here().node, worker.pid))
        is_ready = False
        try:
            yield from worker.execute(jobs, gpus)
            is_ready = True
        except WorkerDied as error:
            if self._is_closed:
                raise Interrupted(CLOSED) from error
            raise
        finally:
            with self._lock:
                self._busy.discard(worker)
                is_ready = is_ready and not self._is_closed
                if not is_ready:
                    worker.close()
                self._free.put(worker if is_ready else None)

    def close(self) -> None:
        """Kill all workers, and interrupt the threads that are still waiting for a worker."""
        with self._lock:
            self._is_closed = True
            for worker in self._busy:
                worker.kill()  # the thread that uses the worker closes it
            with contextlib.suppress(queue.Empty):
                while True:
                    if (idle := self._free.get_nowait()) is not None:
                        idle.close()
            self._free.put(None)

    def _take(self) -> Worker:
        """Wait for a free slot and return its worker."""
        worker = self._free.get()
        with self._lock:
            if self._is_closed:
                self._free.put(None)  # wake the next waiting thread
                raise Interrupted(CLOSED)
            worker = worker or self._start()
            self._busy.add(worker)
            return worker
