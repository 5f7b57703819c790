"""A process that takes work off the driver, when the workers have ended and a core is idle."""

from __future__ import annotations

import atexit
import logging
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager
from typing import Any

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ExecutorStartError
from quorumlab.sim_core.system import usable_processors
from quorumlab.tasks.execution.process_executor import Worker

LOG = logging.getLogger("quorumlab")
Submit = Callable[[Any], Future[Any]]
"""Hands over a job. Its future raises `WorkerDied` if the process is gone."""


def has_second_core(config: ExperimentConfig) -> bool:
    """Return whether a side process is allowed, and could run beside the driver."""
    return config.executor.kind != "inline" and usable_processors() > 1


class SideProcess:
    """It is started ahead of time, serves once, and ends. Without it, the driver does the work."""

    def __init__(self, module: str) -> None:
        """Name a module that calls `serve`, with one result for each job. Start nothing yet."""
        self._module = module
        self._waiting: Worker | None = None
        self._lock = threading.Lock()
        atexit.register(self.close)

    def start(self) -> None:
        """Start the process, unless one is waiting already."""
        with self._lock:
            try:
                self._waiting = self._waiting or Worker(self._module, nice=0)
            except ExecutorStartError as error:
                LOG.info("the driver does the work of %s: %s", self._module, error)

    def keep(self, worker: Worker) -> None:
        """Take over a running process of the module, in place of starting one."""
        with self._lock:
            earlier, self._waiting = self._waiting, worker
        if earlier is not None:
            earlier.close()

    @contextmanager
    def serving(self) -> Iterator[Submit | None]:
        """Yield the way to hand over jobs, or None if no process is waiting. Then end it."""
        if (worker := self._take()) is None:
            yield None
            return

        def ask(job: Any) -> Any:
            (result,) = worker.execute([job])
            return result

        with closing(worker), ThreadPoolExecutor(1, "side-process") as thread:
            try:
                yield lambda job: thread.submit(ask, job)
            finally:
                worker.end()  # or an interrupted command would wait for the remaining jobs

    def close(self) -> None:
        """End a process that was not needed."""
        if (worker := self._take()) is not None:
            worker.close()

    def _take(self) -> Worker | None:
        with self._lock:
            worker, self._waiting = self._waiting, None
        return worker


DRAWING = SideProcess("quorumlab.tasks.charts.drawing")
PUBLISHING = SideProcess("quorumlab.tasks.mlflow_creation")
READING = SideProcess("quorumlab.tasks.validation_process")
