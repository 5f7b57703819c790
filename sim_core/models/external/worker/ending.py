"""End a run as its own program would end: with its files complete."""

from __future__ import annotations

import atexit
import fcntl
import gc
import io
import os
import stat
import sys
from contextlib import suppress


def flush_files() -> None:
    """Write out what the files that the model has left open still hold."""
    files = {io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom}
    for file in [each for each in gc.get_objects() if type(each) in files]:
        with suppress(ValueError, BrokenPipeError):  # closed
            file.flush()


def files_being_written() -> set[tuple[int, int]]:
    """Return the descriptor and inode of each file that is open for writing, in any language."""
    found = set()
    for descriptor in map(int, os.listdir("/dev/fd")):  # noqa: PTH208 - quicker
        with suppress(OSError):  # the listing's own descriptor
            status, flags = os.fstat(descriptor), fcntl.fcntl(descriptor, fcntl.F_GETFL)
            if stat.S_ISREG(status.st_mode) and flags & os.O_ACCMODE != os.O_RDONLY:
                found.add((descriptor, status.st_ino))
    return found


def release_model() -> None:
    """Let the objects of a finished run close their files. Text is flushed into its file first."""
    flush_files()
    gc.collect()


def end_program() -> None:
    """Do the quick parts of Python's shutdown: wait for threads, run exit handlers, free the model."""
    if threading := sys.modules.get("threading"):
        threading._shutdown()  # noqa: SLF001 - also ends pools of threads, which `join` would not
    atexit._run_exitfuncs()  # noqa: SLF001
    if logging := sys.modules.get("logging"):
        logging.shutdown()
    release_model()
    if multiprocessing := sys.modules.get("multiprocessing"):
        for process in multiprocessing.active_children():
            process.terminate()
