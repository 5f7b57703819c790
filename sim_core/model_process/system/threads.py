"""Count the threads of this process. Where there is a /proc, those of compiled code count too."""

from __future__ import annotations

import sys
from contextlib import suppress
from pathlib import Path

HARMLESS_THREADS = ("jemalloc_bg_thd",)
"""PyArrow's allocator returns memory in the background, and works without that."""


def has_proc() -> bool:
    """Return whether the system shows this process's locks and threads, as Linux does."""
    try:
        return bool(read_proc(Path("/proc/self/stat")))
    except OSError:
        return False


def n_threads() -> int:
    """Return how many threads this process has that a fork would miss."""
    if not has_proc():  # those of compiled code cannot be seen
        return len(sys._current_frames())  # noqa: SLF001
    names = []
    for task in Path("/proc/self/task").iterdir():
        with suppress(OSError):  # it has just ended
            is_ending = (
                int(read_proc(task / "stat").rpartition(")")[2].split()[6]) & 0x4
            )  # PF_EXITING
            names += [] if is_ending else [read_proc(task / "comm").strip()]
    return sum(name not in HARMLESS_THREADS for name in names)


def read_proc(path: Path) -> str:
    """Return the content of a file in /proc."""
    return path.read_text("ascii", "replace")
