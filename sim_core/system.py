"""What differs between Linux, macOS and Windows.

This module loads on all three, and without `quorumlab[all]`: functions import psutil and the modules
that Windows lacks. A model's worker cannot import it, because it runs in the user's Python.
"""

from __future__ import annotations

import math
import os
import platform
import re
import sys
from pathlib import Path

MIB = 1 << 20
CGROUP = Path("/sys/fs/cgroup")
QUOTA_FILES = (("cpu.max",), ("cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"))
"""Microseconds of processor time per period, in versions 2 and 1 of control groups."""


def usable_processors(cgroup: Path = CGROUP) -> int:
    """Return how many processors schedulers, `taskset` and containers leave to this process."""
    has_affinity = hasattr(os, "sched_getaffinity")  # only Linux binds processes to processors
    n_allowed = len(os.sched_getaffinity(0)) if has_affinity else os.cpu_count() or 1
    for names in QUOTA_FILES:
        try:
            quota, period = " ".join((cgroup / name).read_text() for name in names).split()
        except OSError:
            continue
        if quota not in ("max", "-1"):  # unlimited
            return min(n_allowed, math.ceil(int(quota) / int(period)))
    return n_allowed


def processor_name() -> str:
    """Return the model of the processor on Linux, and its architecture elsewhere."""
    info = Path("/proc/cpuinfo")
    found = re.search(r"model name\s*: (.+)", info.read_text("utf-8") if info.is_file() else "")
    return found[1] if found else platform.processor()


def usable_memory_mb(cgroup: Path = CGROUP) -> float:
    """Return the memory of this machine, or the limit of its container, in MiB."""
    import psutil

    files = (cgroup / "memory.max", cgroup / "memory/memory.limit_in_bytes")
    limits = [file.read_text().strip() for file in files if os.access(file, os.R_OK)]
    return min([psutil.virtual_memory().total, *map(int, filter(str.isdecimal, limits))]) / MIB


def resident_mb() -> float:
    """Return this process's resident memory in MiB."""
    import psutil

    return psutil.Process().memory_info().rss / MIB


def peak_rss_mb() -> float:
    """Return the largest resident memory of this process so far, in MiB."""
    import resource

    return maxrss_mb(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)


def maxrss_mb(maxrss: int) -> float:
    """Convert `ru_maxrss` to MiB. macOS counts bytes, Linux kibibytes."""
    return maxrss / (MIB if sys.platform == "darwin" else 1024)
