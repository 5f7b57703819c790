"""One small job of an array: be a node of the driver's Ray cluster for as long as that is useful.

    RAY_ADDRESS=HOST:PORT python -m quorumlab.flows.slurm.array_job FOLDER_OF_THE_JOB

The job leaves for one of three reasons:

- **The time limit is near.** The job stops Ray, and queues itself again. The driver continues the job's
  runs elsewhere, from their checkpoints.
- **No work is left for it.** No run is waiting, no later round will come, and the job executes nothing.
  The driver's activity file tells this (`sim_core/runs/activity.py`). So one long run at the end of a sweep
  keeps one job, and not fifty.
- **The driver is gone.** The head refuses connections, or has been silent for two minutes.

In the last two cases, the job also cancels the jobs of its array that have not started yet.
"""

from __future__ import annotations

import os
import secrets
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Collection
from pathlib import Path

import psutil

from quorumlab.flows.slurm import client
from quorumlab.flows.slurm.jobs import Job
from quorumlab.flows.slurm.node import Node
from quorumlab.sim_core.runs.activity import Activity, ActivityFiles
from quorumlab.tasks.execution.ray_nodes import TEMPORARY

POLL_SECONDS = 2.0
IDLE_SECONDS = 10.0
"""The activity file lags behind the driver, so a job must appear idle for this long."""
SILENT_SECONDS = 120.0
NO_WORK = "no work is left for it"
NO_DRIVER = "the driver is gone"


class WorkWatch:
    """Decides from the driver's successive activities whether work may still come to this job."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._needed_at = clock()
        self._is_last_round = False

    def is_needed(self, activity: Activity | None, process_ids: Collection[int]) -> bool:
        """Return whether the job with these processes should stay.

        There is no activity before the first round, between rounds, and after the last round.
        """
        if activity is None:
            has_work = not self._is_last_round
        else:
            self._is_last_round = not activity.has_later_rounds
            is_executing = any(run.process_id in process_ids for run in activity.executing)
            has_work = activity.has_later_rounds or activity.n_waiting > 0 or is_executing
        if has_work:
            self._needed_at = self._clock()
        return self._clock() - self._needed_at < IDLE_SECONDS


class HeadWatch:
    """Tells a head that has ended from one that is briefly out of reach."""

    def __init__(self, address: str, clock: Callable[[], float] = time.monotonic) -> None:
        host, _, port = address.rpartition(":")
        self._address = host, int(port)
        self._clock = clock
        self._answered_at = clock()

    def is_alive(self) -> bool:
        """Return whether the head answers, or may answer again."""
        try:
            socket.create_connection(self._address, 3.0).close()
        except ConnectionRefusedError:
            return False
        except OSError:
            return self._clock() - self._answered_at < SILENT_SECONDS
        self._answered_at = self._clock()
        return True


def _await_reason_to_leave(job: Job, address: str) -> str:
    head = HeadWatch(address)
    work = WorkWatch()
    files = ActivityFiles(job.workspace)
    while head.is_alive():
        process_ids = {child.pid for child in psutil.Process().children(recursive=True)}
        if not work.is_needed(files.read(job.name), process_ids):
            return NO_WORK
        time.sleep(POLL_SECONDS)
    return NO_DRIVER


def main(job: Job) -> None:
    """Serve the driver of a job, and then leave."""
    address = os.environ["RAY_ADDRESS"]
    array_id = os.environ["SLURM_ARRAY_JOB_ID"]
    name = f"{array_id}_{os.environ['SLURM_ARRAY_TASK_ID']}"
    # Several small jobs may share a host, also with the head. Each removes its folder when it ends.
    os.environ["RAY_TMPDIR"] = f"/tmp/ray-{secrets.token_hex(4)}"  # noqa: S108
    node = Node(address, job.ray_logs / name, labels={TEMPORARY: name})
    reasons: list[str] = []
    is_time_up = threading.Event()

    def at_the_limit(*_: object) -> None:
        is_time_up.set()
        node.stop()

    signal.signal(signal.SIGUSR1, at_the_limit)
    node.serve(until=lambda: reasons.append(_await_reason_to_leave(job, address)))
    if reasons:
        print(f"job {name} ends, because {reasons[0]}", flush=True)
        client.cancel_waiting(array_id)
    elif is_time_up.is_set():
        print(f"job {name} has reached its time limit, and queues itself again", flush=True)
        client.requeue(name)
    elif not node.was_stopped:
        sys.exit(f"job {name} ends, because Ray does not start")


if __name__ == "__main__":
    main(Job(Path(sys.argv[1])))
