"""Notice which files the model opens. Compiled libraries and other programs open theirs unnoticed."""

# ruff: noqa: PTH100, PTH110, PTH111, PTH113, PTH116, PTH202
# The hook runs for every file that is opened, and must be quick and never raise

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from .protocol import is_own_file

LIBRARY_CACHES = tuple(os.path.expanduser(f"~/{name}/matplotlib") for name in (".cache", ".config"))
_read: dict[str, list[int] | None] = {}
written: dict[str, str] = {}
"""The mode of each written file: `a` or `w`."""


def install() -> None:
    """Start watching. Call it before the model is imported."""
    sys.addaudithook(_notice)


def report() -> dict[str, Any]:
    """Return the files that were read before they were written, and those that were written."""
    appended = (path for path, mode in written.items() if mode == "a" and os.path.isfile(path))
    sizes = {path: os.path.getsize(path) for path in appended}
    return {"read": dict(_read), "written": dict(written), "appended": sizes}


@contextmanager
def unnoticed() -> Iterator[None]:
    """Forget what a block opens."""
    read_before, written_before = set(_read), set(written)
    yield
    for path in _read.keys() - read_before:
        del _read[path]
    for path in written.keys() - written_before:
        del written[path]


def _notice(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "open":
        _opening(arguments[0], arguments[2])
    elif event == "os.rename":
        _opening(arguments[1], os.O_WRONLY)
    elif event in ("sqlite3.connect", "ctypes.dlopen") and os.path.isfile(arguments[0] or ""):
        _opening(arguments[0], os.O_RDONLY)
    elif event == "import" and arguments[1]:  # a compiled module
        _opening(arguments[1], os.O_RDONLY)


def _opening(file: Any, flags: int) -> None:
    if isinstance(file, int) or str(file).startswith("<"):  # a descriptor, or code without a file
        return
    path = os.path.abspath(os.fsdecode(file))
    if path.startswith(LIBRARY_CACHES) or not is_own_file(path):
        return
    access = flags & os.O_ACCMODE
    folder, is_cached, name = path.rpartition("/__pycache__/")
    if is_cached:
        path, flags, access = f"{folder}/{name.partition('.')[0]}.py", 0, os.O_RDONLY
    if path in written and flags & os.O_TRUNC:
        written[path] = "w"
    if path in written or (os.path.exists(path) and not os.path.isfile(path)):
        return
    is_new = flags & os.O_TRUNC or (flags & os.O_CREAT and not os.path.exists(path))
    if access != os.O_WRONLY and not is_new and path not in _read:
        _read[path] = None
        with suppress(OSError, ValueError):  # the model's own call reports it
            found = os.stat(path)
            _read[path] = [found.st_size, found.st_mtime_ns]
    if access != os.O_RDONLY:
        written[path] = "a" if flags & os.O_APPEND else "w"
