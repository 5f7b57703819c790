"""A worker of `executor=processes`: simulates jobs and streams the results back.

    python -P -m quorumlab.tasks.execution.worker_process DESCRIPTOR NICE [LOG]

The driver sends lists of jobs over a socket, and `None` to acknowledge each segment. The worker sends
segments and errors, and `None` at the end of a list. It exits as soon as the socket closes.
Keep the imports few, so that workers stay small and start fast.
"""

from __future__ import annotations

import os
import queue
import sys
import threading
import traceback
from collections.abc import Sequence
from multiprocessing.connection import Connection

from quorumlab.sim_core.runs.batch import Job
from quorumlab.tasks.monitoring.logs import LogTarget, open_log
from quorumlab.tasks.monitoring.profilers import simulate_with_profilers

SEGMENTS_AHEAD = 4
"""Segments that a worker may be ahead of the driver before it waits."""
UNUSED = ("scipy.linalg.cython_blas", "scipy.linalg.cython_lapack")
"""Numba imports these for linear algebra, which no kernel uses. They take 17 MB."""


def main(argv: Sequence[str]) -> None:
    """Serve the socket until the driver closes it."""
    descriptor, nice = map(int, argv[:2])
    os.nice(nice)
    driver = Connection(descriptor)
    jobs, free = queue.SimpleQueue[list[Job]](), threading.Semaphore(SEGMENTS_AHEAD)
    threading.Thread(target=_listen, args=(driver, jobs, free), daemon=True).start()
    load_numba_without_scipy()
    log = LogTarget.model_validate_json(argv[2]) if argv[2:] else None
    with open_log(log, is_worker=True):
        while True:
            for item in simulate_with_profilers(jobs.get()):
                free.acquire()
                driver.send(item)
                del item  # its checkpoint may be large
            driver.send(None)


def _listen(
    driver: Connection, jobs: queue.SimpleQueue[list[Job]], free: threading.Semaphore
) -> None:
    """Receive the driver's messages. Exit at once when the driver is gone."""
    try:
        while True:
            message = driver.recv()
            if message is None:
                free.release()
            else:
                jobs.put(message)
    except (EOFError, OSError):
        os._exit(0)
    except Exception:  # noqa: BLE001 - otherwise only this thread would end
        traceback.print_exc()
        sys.stderr.flush()
        os._exit(1)


def load_numba_without_scipy() -> None:
    """Hide SciPy while Numba loads. Other code can still import it afterwards."""
    absent = [name for name in UNUSED if name not in sys.modules]
    sys.modules |= dict.fromkeys(absent)  # type: ignore[arg-type]  # None: not to be found
    try:
        import numba.np.arraymath  # noqa: F401 - else loaded by the first kernel
    finally:
        for name in absent:
            del sys.modules[name]


if __name__ == "__main__":
    main(sys.argv[1:])
