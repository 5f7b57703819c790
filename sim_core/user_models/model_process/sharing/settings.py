"""The settings of a process that compiled code keeps, and that `heap` therefore cannot see.

Those that models commonly change are restored. The others are only compared, so a change ends the fork.
Context variables, such as the error state of NumPy 2, need neither: each run gets a copy of the context.
"""

from __future__ import annotations

import abc
import atexit
import contextvars
import os
import signal
import sys
from collections.abc import Callable, Iterable
from typing import Any

from ..system.descriptors import open_descriptors
from ..system.scheduling import read_scheduling

Restore = Callable[[], object]
READERS = {
    "sys": ("getswitchinterval", "get_int_max_str_digits", "gettrace", "getprofile"),
    "gc": ("isenabled", "get_threshold", "get_debug"),
    "_csv": ("field_size_limit",),
    "numpy": ("geterr", "geterrcall", "getbufsize"),
    "scipy.special": ("geterr",),
}
"""Functions that return a setting, by their module."""


class ProcessSettings:
    """The settings as they are when a shared fork begins."""

    def __init__(self) -> None:
        self._folder = os.getcwd()  # noqa: PTH109
        self._recursion_limit = sys.getrecursionlimit()
        self._restore_libraries = list(filter(None, [_noted_numpy(), _noted_decimal()]))
        self._readers = [
            getattr(sys.modules[module], name)
            for module, names in READERS.items()
            for name in names
            if hasattr(sys.modules.get(module), name)
        ]
        self._signals = sorted(map(int, signal.valid_signals()))
        self._first = self._read()

    def restore(self, changed_variables: Iterable[str]) -> bool:
        """Restore the settings, and return whether all of them are as before.

        The environment variables get the values of `os.environ`, so the heap must be restored first.
        """
        for name in changed_variables:
            if name == "TZ":  # the C library has read it
                return False
            if name in os.environ:
                os.putenv(name, os.environ[name])
            else:
                os.unsetenv(name)
        try:
            os.chdir(self._folder)
        except OSError:  # the run has removed it
            return False
        sys.setrecursionlimit(self._recursion_limit)
        for restore in self._restore_libraries:
            restore()
        return self._read() == self._first

    def _read(self) -> list[Any]:
        mask = os.umask(0)
        os.umask(mask)
        locale = sys.modules.get("_locale")
        streams = (sys.__stdin__, sys.__stdout__, sys.__stderr__)
        return [
            [read() for read in self._readers],
            mask,
            locale and locale.setlocale(locale.LC_ALL),
            # The public `getsignal` makes an enumeration of each value, which takes 20 times as long.
            list(map(sys.modules["_signal"].getsignal, self._signals)),
            read_scheduling(),
            abc.get_cache_token(),
            atexit._ncallbacks(),  # noqa: SLF001
            [stream and (stream.closed, stream.encoding, stream.errors) for stream in streams],
            [(number, status.st_ino) for number, status in open_descriptors()],
        ]


def _noted_numpy() -> Restore | None:
    """NumPy 1 keeps its error state for the thread, and not in a context variable."""
    numpy = sys.modules.get("numpy")
    if numpy is None or not hasattr(numpy, "geterr"):
        return None
    errors = numpy.geterr()
    return lambda: numpy.geterr() == errors or numpy.seterr(**errors)


def _noted_decimal() -> Restore | None:
    """The context of `decimal` is changed in place, and the model may hold it in a variable."""
    kind = getattr(sys.modules.get("_decimal"), "Context", None)
    context = next((v for v in contextvars.copy_context().values() if type(v) is kind), None)
    if context is None:
        return None
    first = context.copy()

    def restore() -> None:
        for name in ("prec", "rounding", "Emin", "Emax", "capitals", "clamp", "flags", "traps"):
            setattr(context, name, getattr(first, name))

    return restore
