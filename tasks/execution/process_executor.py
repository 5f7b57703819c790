"""Execute batches in worker processes, without Ray or a server.

Each worker runs `worker_process` and talks to the driver over a socket. If either side dies, the socket
closes and the other side notices at once. Workers have their own sessions, so Ctrl-C reaches only the driver.
"""

from __future__ import annotations

import contextlib
import os
import queue
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from multiprocessing.connection import Connection

from quorumlab.sim_core.errors import (
    ExecutorStartError,
    Interrupted,
    ServiceUnavailable,
    WorkerDied,
)
from quorumlab.sim_core.runs.batch import Item, Job
from quorumlab.tasks.execution.executor import CLOSED, WORKER_ENVIRONMENT, WatchedExecutor
from quorumlab.tasks.monitoring.logs import LogTarget
from quorumlab.tasks.monitoring.utilisation import WorkerId, here

WORKER = "quorumlab.tasks.execution.worker_process"
MAX_DEATH_SECONDS = 10.0
"""How long a process whose socket has closed may take to end."""


class Worker:
    """One worker process and the driver's end of its socket."""

    def __init__(self, nice: int, log: LogTarget | None = None) -> None:
        """Start the process, which is ready about a second later; jobs may be sent before.

        Raises:
            ServiceUnavailable: the system starts no process.
        """
        ours, theirs = socket.socketpair()
        self._output = tempfile.TemporaryFile()  # noqa: SIM115 - closed with the worker
        arguments = [str(theirs.fileno()), str(nice), *([log.model_dump_json()] if log else [])]
        try:
            self.process = subprocess.Popen(  # noqa: S603 - our own program
                [sys.executable, "-P", "-m", WORKER, *arguments],
                env={**os.environ, **WORKER_ENVIRONMENT},
                stdin=subprocess.DEVNULL,
                stdout=self._output,
                stderr=self._output,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )
        except OSError as error:
            ours.close()
            self._output.close()
            raise ExecutorStartError(what="a worker process", reason=error) from error
        finally:
            theirs.close()
        self._socket = Connection(ours.detach())

    def execute(self, jobs: Sequence[Job]) -> Iterator[Item]:
        """Yield the worker's results.

        Raises:
            WorkerDied: the process is gone.
        """
        try:
            self._socket.send(list(jobs))
            while (item := self._socket.recv()) is not None:
                yield item
        except (EOFError, OSError) as error:
            raise WorkerDied(reason=self._cause_of_death()) from error

    def end(self) -> None:
        """Kill the process. This is safe, because workers store nothing."""
        self.process.kill()
        self.process.wait()

    def close(self) -> None:
        """End the process and close the socket, which no thread may be using any more."""
        self.end()
        self._socket.close()
        self._output.close()

    def _cause_of_death(self) -> str:
        """Return the exit code or signal, and the last line that the process has written."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(MAX_DEATH_SECONDS)
        self.end()
        code = self.process.returncode
        cause = f"process {self.process.pid} ended with exit code {code}"
        if code < 0:
            cause = f"process {self.process.pid} was killed by {signal.Signals(-code).name}"
        if code == -signal.SIGKILL:
            cause += " (by a user, or because memory ran out)"
        self._output.seek(0)
        lines = self._output.read().decode(errors="replace").strip().splitlines()
        return ": ".join([cause, *lines[-1:]])


class ProcessExecutor(WatchedExecutor):
    """Executes each batch in one of its worker processes, which are reused."""

    def __init__(
        self, n_workers: int, max_in_flight: int, nice: int = 0, log: LogTarget | None = None
    ) -> None:
        """Start the workers; jobs beyond their number wait for one that is free.

        Raises:
            ServiceUnavailable: the system starts no process.
        """
        self.max_in_flight, self._n_workers = max_in_flight, n_workers
        self._start = partial(Worker, nice, log)
        self._is_closed = False
        self._lock = threading.Lock()
        self._busy: set[Worker] = set()
        self._free = queue.LifoQueue[Worker | None]()
        """Idle workers, most recently used first. None is a slot for a new worker."""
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
        """Yield the results of the jobs as a worker makes them.

        If the caller stops early, the worker is killed and replaced.
        """
        worker = self._take()
        placed(WorkerId(here().node, worker.process.pid))
        is_ready = False
        try:
            yield from worker.execute(jobs)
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
        """End all workers, and interrupt the threads that still wait for one."""
        with self._lock:
            self._is_closed = True
            for worker in self._busy:
                worker.end()  # closed by the thread that uses it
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
                self._free.put(None)  # for the next thread that waits
                raise Interrupted(CLOSED)
            worker = worker or self._start()
            self._busy.add(worker)
            return worker
