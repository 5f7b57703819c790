"""Names of files that mean the same on every system.

A version, a record of use and an archive may be made on Windows and opened on Linux. So the names in
them always have `/`, which Windows understands too. A path becomes such a name in `relative_name`.
"""

from __future__ import annotations

import os
import sys
import sysconfig
from pathlib import Path

AnyPath = str | os.PathLike[str]


def relative_name(path: AnyPath, start: AnyPath = ".") -> str:
    """Return the way from a folder to a path, or the whole path if that is on another drive.

    >>> relative_name("/home/ann/data/rate.csv", "/home/ann/sir")
    '../data/rate.csv'
    """
    try:
        return with_slashes(os.path.relpath(path, start))
    except ValueError:
        return with_slashes(os.path.abspath(path))  # noqa: PTH100 - it also removes `..`


def with_slashes(path: AnyPath) -> str:
    """Return a path of this system with `/` between its parts."""
    return os.fspath(path).replace(os.sep, "/")


def is_path(program: str) -> bool:
    """Return whether a program is named with its folder, and so is not sought on the search path."""
    return "/" in with_slashes(program)


def installed_program(name: str) -> Path:
    """Return where this Python environment has a command."""
    if sys.platform == "win32":
        return Path(sysconfig.get_path("scripts"), f"{name}.exe")
    return Path(sys.executable).with_name(name)
