"""Sample the resource use of an experiment and its machine.

Samples and issues are appended to a JSON Lines file in the experiment's folder, so the
dashboard can follow them and they survive a crash.
"""

from __future__ import annotations

import json
import os
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import psutil

from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.sim_core.system.machine.operating_system import allowed_processors, memory_use
from quorumlab.sim_core.system.machine.processes import n_open_files
from quorumlab.tasks.monitoring.issues import Issue

if TYPE_CHECKING:
    import pandas as pd

LOG = BothLoggers("quorumlab.telemetry")
FILE = "resources.jsonl"
TIME = "time"
ISSUE = "issue"
MEGABYTE = 1e6
"""The unit of MLflow's system metrics."""
OTHERS = "other_programs_cpu_percentage"
MEMORY = "system_memory_usage_percentage"
STEPS = "committed_steps"
RUNS = "finished_runs"
MAX_WAIT_SECONDS = 5.0
"""Timeout for a sample, for example if Ray does not respond."""
MIN_RATE_SECONDS = 0.05
"""Minimum interval for a CPU usage rate. Shorter intervals are too imprecise."""
OUTSIDE_WORKERS = set[psutil.Process]()
"""The processes of a shared Ray instance that work only for this process.

Their resource usage is measured as if they were children of this process.
"""
Resources = Mapping[str, float]
"""One sample: `time` in ms since 1970, `seconds` since the first sample, and the usage values."""


class ResourceUsage:
    """Measures the resource usage of this process, its descendants and its share of the machine.

    Rates cover the time since the previous call.
    """

    def __init__(self) -> None:
        self._root = psutil.Process()
        self._first = _traffic()
        self._clock = time.monotonic()
        self._machine = _machine_seconds()
        self._spent = {process: cpu for process, (_, cpu) in self._processes().items()}
        self._parents = _parents_of(self._spent)

    def read(self) -> dict[str, float]:
        """Return the current usage. Shared memory is counted once per process."""
        processes = self._processes()
        driver, *workers = (rss for rss, _ in processes.values())
        (used, limit) = memory_use()
        disk = psutil.disk_usage(os.sep)
        return {
            "process_tree_rss_megabytes": driver + sum(workers),
            "driver_rss_megabytes": driver,
            "workers_rss_megabytes": sum(workers),
            "process_tree_processes": float(len(processes)),
            **_count_handles(processes),
            "system_memory_usage_megabytes": used / MEGABYTE,
            "system_memory_usage_percentage": 100 * used / limit,
            "disk_usage_megabytes": disk.used / MEGABYTE,
            "disk_usage_percentage": float(disk.percent),
            "disk_available_megabytes": disk.free / MEGABYTE,
            **{name: value - self._first[name] for name, value in _traffic().items()},
            **self._rates({process: cpu for process, (_, cpu) in processes.items()}),
        }

    def _rates(self, spent: dict[psutil.Process, float]) -> dict[str, float]:
        """Return CPU usage percentages.

        The process tree's value is relative to one processor. The other values are relative to all
        processors that this process may use.
        """
        now = time.monotonic()
        (busy, total) = _machine_seconds()
        seconds = now - self._clock
        all_seconds = total - self._machine[1]
        if min(seconds, all_seconds) < MIN_RATE_SECONDS:
            return {}
        tree_seconds = sum(
            max(0.0, cpu - self._spent.get(process, 0.0)) for process, cpu in spent.items()
        )
        # A parent inherits all the CPU time of an exited child, including time already counted.
        tree_seconds = max(
            0.0, tree_seconds - sum(map(self._spent.__getitem__, self._exited_descendants(spent)))
        )
        machine_seconds = busy - self._machine[0]
        self._clock = now
        self._machine = (busy, total)
        self._spent = spent
        self._parents = _parents_of(spent)
        return {
            "process_tree_cpu_percentage": 100 * tree_seconds / seconds,
            "cpu_utilization_percentage": min(100.0, 100 * machine_seconds / all_seconds),
            "other_programs_cpu_percentage": max(
                0.0, 100 * (machine_seconds - tree_seconds) / all_seconds
            ),
        }

    def _exited_descendants(self, living: Iterable[psutil.Process]) -> Iterator[psutil.Process]:
        """Yield the processes that exited since the last sample and have a running ancestor."""
        pids = {process.pid for process in living}
        for process in self._spent:
            pid = process.pid
            while pid not in pids and pid in self._parents:
                pid = self._parents[pid]
            if pid != process.pid and pid in pids:
                yield process

    def _processes(self) -> dict[psutil.Process, tuple[float, float]]:
        """Return the resident megabytes and CPU seconds of each process, this process first.

        The seconds include those of exited children, because a process that is forked for a short
        run usually starts and exits between two samples.
        """
        usage = {}
        family = list[psutil.Process]()
        for root in (self._root, *OUTSIDE_WORKERS):
            with suppress(psutil.Error):  # the process has exited
                family += [root, *root.children(recursive=True)]
        for process in family:
            with suppress(psutil.Error):  # the process has exited
                times = process.cpu_times()
                rss = process.memory_info().rss / MEGABYTE
                children_seconds = times.children_user + times.children_system
                usage[process] = rss, float(times.user + times.system + children_seconds)
        return usage


def _parents_of(processes: Iterable[psutil.Process]) -> dict[int, int]:
    """Return a mapping from each process ID to its parent's process ID."""
    parents = {}
    for process in processes:
        with suppress(psutil.Error):  # the process has exited
            parents[process.pid] = process.ppid()
    return parents


def _count_handles(processes: Iterable[psutil.Process]) -> dict[str, float]:
    """Return how many threads and open files the processes have."""
    threads = 0.0
    files = 0.0
    for process in processes:
        with suppress(psutil.Error):  # the process has exited
            threads += process.num_threads()
            files += n_open_files(process)
    return {"process_tree_threads": threads, "process_tree_open_files": files}


def _machine_seconds() -> tuple[float, float]:
    """Return the busy and total seconds of the processors that this process may use.

    The remaining processors belong to other jobs.
    """
    all_times = psutil.cpu_times(percpu=True)
    allowed = allowed_processors()
    allowed_times = [
        times for number, times in enumerate(all_times) if number in allowed
    ] or all_times
    total = sum(
        sum(times[:8]) for times in allowed_times
    )  # guest time is already included in user time
    return total - sum(times.idle + getattr(times, "iowait", 0.0) for times in allowed_times), total


def _traffic() -> dict[str, float]:
    """Return the machine's network and disk counters, or 0 where missing, as in some containers."""
    network = psutil.net_io_counters()
    disk = psutil.disk_io_counters()
    return {
        "network_receive_megabytes": network.bytes_recv / MEGABYTE if network else 0.0,
        "network_transmit_megabytes": network.bytes_sent / MEGABYTE if network else 0.0,
        "disk_read_megabytes": disk.read_bytes / MEGABYTE if disk else 0.0,
        "disk_write_megabytes": disk.write_bytes / MEGABYTE if disk else 0.0,
    }


@contextmanager
def resource_samples(
    interval_seconds: float,
    *,
    keep: Callable[[Resources], None],
    more: Callable[[], Mapping[str, float]] = dict,
) -> Iterator[None]:
    """Take samples in a thread during the block, and once more at its end.

    The callback `keep` receives each sample. The callback `more` returns extra values to add to a
    sample.
    """
    usage = ResourceUsage()
    began = 0
    stop = threading.Event()
    lock = threading.Lock()

    def take() -> None:
        nonlocal began
        if not lock.acquire(timeout=MAX_WAIT_SECONDS):
            return  # another thread is waiting for an unresponsive service
        try:
            values = {k: round(v, 3) for k, v in {**usage.read(), **more()}.items()}
            now = time.time_ns() // 1_000_000
            began = began or now
            keep({"time": now, "seconds": (now - began) / 1e3, **values})
        except (psutil.Error, OSError) as error:
            LOG.debug("cannot sample resource usage: %s", error)
        finally:
            lock.release()

    def run() -> None:
        while not stop.wait(interval_seconds):
            take()

    take()
    thread = threading.Thread(target=run, name="resource-sampler", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join(MAX_WAIT_SECONDS)
        take()


def append_entry(folder: Path, entry: Mapping[str, Any]) -> None:
    """Append a sample or an issue to `resources.jsonl`. A failure is only logged."""
    try:
        with (folder / FILE).open("a", encoding="utf-8") as file:
            file.write(json.dumps(entry, separators=(",", ":")) + "\n")
    except OSError as error:
        LOG.info("cannot write a sample to %s: %s", folder / FILE, error)


def read_resources(folder: Path) -> pd.DataFrame:
    """Return the samples, if any, from all commands that ran an experiment, oldest first.

    The columns are `time` (UTC), `seconds` since the command began, and the measured values.
    """
    import pandas as pd

    frame = pd.DataFrame([entry for entry in _entries(folder) if ISSUE not in entry])
    if not frame.empty:
        frame[TIME] = pd.to_datetime(frame[TIME], unit="ms", utc=True)
    return frame


def read_issues(folder: Path) -> list[tuple[float, Issue]]:
    """Return (Unix time, issue) for issues that are not yet in summary.json, newest first."""
    summary = folder / "summary.json"
    written_ms = summary.stat().st_mtime * 1e3 if summary.exists() else 0.0
    issues = [
        (entry[TIME] / 1e3, Issue(**entry[ISSUE]))
        for entry in _entries(folder)
        if ISSUE in entry and entry[TIME] > written_ms
    ]
    return issues[::-1]


def _entries(folder: Path) -> Iterator[dict[str, Any]]:
    """Yield the entries of `resources.jsonl`, skipping truncated lines."""
    path = folder / FILE
    for line in path.read_text("utf-8").splitlines() if path.exists() else ():
        with suppress(ValueError):
            yield json.loads(line)
