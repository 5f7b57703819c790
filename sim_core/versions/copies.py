"""The temporary folders that hold private copies. Each is locked while its process lives."""

from __future__ import annotations

import fcntl
import os
import stat
import tempfile
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from quorumlab.sim_core.folders.user_folders import private_folder
from quorumlab.sim_core.text.escaping import for_file


def new_folder(owner: object) -> tuple[Path, Callable[[], object]]:
    """Return a new folder, and a function that removes it. So does the end of `owner`."""
    remove_abandoned()
    with _all_copies() as parent:
        folder = Path(tempfile.mkdtemp(prefix="copy-", dir=parent))
        return folder, weakref.finalize(owner, _release, folder, _lock(folder), os.getpid())


def abandoned() -> list[Path]:
    """Return the copies whose process has died."""
    found = []
    with _all_copies() as parent:
        for folder in parent.iterdir():
            with suppress(BlockingIOError, FileNotFoundError):  # in use, or just removed
                os.close(_lock(folder))
                found.append(folder)
    return found


def remove_abandoned() -> None:
    """Remove the copies whose process has died."""
    for folder in abandoned():
        with suppress(OSError):  # a program that the model started still writes: next time
            remove(folder)


def remove(path: str | Path) -> None:
    """Remove a file, a link or a folder of a copy, whatever its mode. No link is followed."""
    with suppress(FileNotFoundError):  # two processes may remove an abandoned copy at once
        if not stat.S_ISDIR(os.lstat(path).st_mode):
            os.unlink(path)
            return
        os.chmod(path, 0o700)
        for name in os.listdir(path):
            remove(f"{path}/{name}")
        os.rmdir(path)


@contextmanager
def _all_copies() -> Iterator[Path]:
    """Yield the folder of this machine's copies. Meanwhile, no other process has one that is not yet locked.

    On a shared disk, other machines may not see our locks, and would take the copies for abandoned.
    """
    parent = private_folder().resolve() / f"checkouts-{for_file(os.uname().nodename)}"
    parent.mkdir(exist_ok=True)
    descriptor = _lock(parent, fcntl.LOCK_EX)
    try:
        yield parent
    finally:
        os.close(descriptor)


def _lock(folder: Path, how: int = fcntl.LOCK_EX | fcntl.LOCK_NB) -> int:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, how)
    except BaseException:
        os.close(descriptor)
        raise
    return descriptor


def _release(folder: Path, lock: int, owner: int) -> None:
    if os.getpid() == owner:  # and not a fork of it
        with suppress(OSError):  # the next process removes what stays
            remove(folder)
    os.close(lock)
