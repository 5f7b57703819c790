"""Decide whether we know all the state that a model's libraries can keep in compiled code."""

from __future__ import annotations

import sys

from ..libraries import copy, is_library, is_well_known, version_of_library

WITH_HIDDEN_STATE = frozenset(("numba", "sklearn", "statsmodels", "sympy")).union(
    ("codecs", "ctypes", "curses", "faulthandler", "mmap", "multiprocessing", "readline"),
    ("resource", "socket", "sqlite3", "ssl", "syslog", "tkinter", "tracemalloc", "turtle"),
    ("dbm", "shelve"),
)
"""The well-known libraries and parts of Python whose state `settings` does not read."""
FIRST_SCIPY = (1, 17)
"""In earlier versions, each call of ARPACK advances a generator in Fortran that cannot be reset."""


def obstacle_to_sharing(model_module: str) -> str | None:
    """Return why a model's runs must not share a fork, or None if they may."""
    packages = {*copy().get("modules", ()), model_module.partition(".")[0]} - {""}
    for name in sorted(filter(is_library, packages)):
        if name in WITH_HIDDEN_STATE or not is_well_known(name):
            return f"the model imports {name}, which may remember earlier runs"
    if "scipy" in sys.modules or not packages.isdisjoint(("scipy", "networkx")):
        version = version_of_library("scipy")
        numbers = tuple(int(part) for part in version.split(".")[:2] if part.isdigit())
        if version and numbers < FIRST_SCIPY:
            return f"SciPy {version} remembers earlier runs"
    return None
