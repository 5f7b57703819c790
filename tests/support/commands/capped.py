"""Commands under a cap on memory and processor time, in a process that tests can share."""

from __future__ import annotations

import math
import os
import resource
import time
from pathlib import Path

import psutil

from tests.support.commands.inline import Done, call

MEMORY_BYTES = 500 * 2**20
CPU_SECONDS = 20
"""Enough for the first imports on a slow machine. Without the limits, commands take hours."""


def call_capped(folder: Path, *arguments: str) -> Done:
    """Run the command line here. Beyond the caps it gets a MemoryError, or the process is killed."""
    os.chdir(folder)
    caps = {
        resource.RLIMIT_DATA: psutil.Process().memory_info().data + MEMORY_BYTES,
        resource.RLIMIT_CPU: math.ceil(time.process_time()) + CPU_SECONDS,
        resource.RLIMIT_CORE: 0,
    }
    for kind, cap in caps.items():
        resource.setrlimit(kind, (cap, resource.getrlimit(kind)[1]))
    return call(*arguments)
