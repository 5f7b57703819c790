"""The end of a `Worker`'s socket that is in the worker.

The driver sends lists of jobs. The worker sends lists of results, and `None` when the jobs are done.
It waits while the socket is full, and exits as soon as the socket closes.
"""

from __future__ import annotations

import gc
import os
import queue
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Sequence
from multiprocessing.connection import Connection
from typing import Any

GATHERING_SECONDS = 0.1
"""Longest time for which a result waits for others. Each message interrupts the driver."""


def serve(
    argv: Sequence[str],
    work: Callable[[list[Any]], Iterable[Any]],
    can_wait: Callable[[Any], bool] = lambda _: True,
) -> None:
    """Answer until the driver closes the socket. `argv` starts with its descriptor and a niceness."""
    descriptor, nice = map(int, argv[:2])
    os.nice(nice)
    gc.freeze()  # the imported modules stay
    driver = Connection(descriptor)
    jobs, outbox = queue.SimpleQueue[list[Any]](), Outbox(driver)
    threading.Thread(target=_listen, args=(driver, jobs), daemon=True).start()
    while True:
        for result in work(jobs.get()):
            outbox.add(result)
            if not can_wait(result):
                outbox.flush()
            del result  # it may be large
        outbox.flush()
        driver.send(None)


class Outbox:
    """Sends results that follow each other quickly in one message."""

    def __init__(self, driver: Connection) -> None:
        self._driver = driver
        self._results: list[Any] = []
        self._lock = threading.Lock()
        self._has_results = threading.Event()
        threading.Thread(target=self._send_in_time, daemon=True).start()

    def add(self, result: Any) -> None:
        """Send a result, soon."""
        with self._lock:
            self._results.append(result)
        self._has_results.set()

    def flush(self) -> None:
        """Send the waiting results."""
        with self._lock:
            results, self._results = self._results, []
            if results:
                self._driver.send(results)

    def _send_in_time(self) -> None:
        while self._has_results.wait():
            time.sleep(GATHERING_SECONDS)
            self._has_results.clear()
            try:
                self.flush()
            except Exception as error:  # noqa: BLE001 - otherwise only this thread would end
                _exit(error)


def _listen(driver: Connection, jobs: queue.SimpleQueue[list[Any]]) -> None:
    try:
        while True:
            jobs.put(driver.recv())
    except Exception as error:  # noqa: BLE001 - otherwise only this thread would end
        _exit(error)


def _exit(error: Exception) -> None:
    """End the process at once, and quietly if the driver is gone."""
    if isinstance(error, EOFError | OSError):
        os._exit(0)
    traceback.print_exception(error)
    sys.stderr.flush()
    os._exit(1)
