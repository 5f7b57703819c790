"""What a shared fork does during and after each of its runs."""

from __future__ import annotations

import atexit
import contextvars
import gc
import os
import sys
import types
from collections.abc import Callable
from typing import Any, NoReturn

from ..ending import release_model
from ..protocol import Unusable
from ..system.processes import peak_rss_mb
from ..trials.guard import Guard
from .heap import Heap
from .settings import ProcessSettings

HARMLESS = frozenset(("builtins.id", "sys._getframe", "sys._getframemodulename")).union(
    ("import", "exec", "compile", "code.__new__", "function.__new__", "object.__getattr__"),
    ("marshal.load", "marshal.loads", "marshal.dumps", "pickle.find_class", "array.__new__"),
    ("gc.get_objects", "gc.get_referents", "gc.get_referrers", "time.sleep", "os.chdir"),
    ("os.listdir", "os.scandir", "os.walk", "os.listxattr", "glob.glob", "glob.glob/2"),
    ("pathlib.Path.glob", "pathlib.Path.rglob", "shutil.copyfile", "shutil.copymode"),
    ("shutil.copystat", "shutil.copytree", "shutil.move", "tempfile.mkstemp", "tempfile.mkdtemp"),
    ("fcntl.fcntl", "cpython.PyInterpreterState_Clear", "cpython._PySys_ClearAuditHooks"),
)
"""Python's audit events that leave nothing which is not restored or compared."""
OF_FILES = frozenset(("open", "os.mkdir", "os.rename", "os.remove", "os.rmdir", "os.link")).union(
    ("os.symlink", "os.truncate", "os.chmod", "os.utime", "shutil.rmtree")
)
"""The events that are harmless within the private copy."""
MAX_GROWTH_MB = 50
"""After a run that has needed more, the fork ends, so that later runs are not charged with its memory."""


class SharedFork:
    """Watches the runs of this fork, and cleans up after them."""

    def __init__(self, abandon: Callable[[str], NoReturn]) -> None:
        """`abandon` reports why a run needs a fork of its own, and ends the process."""
        self._abandon = abandon
        self._guard = Guard(allows_scratch=False)
        self._guard.is_active = True
        self._is_running = False
        self._changed_variables: set[bytes] = set()
        self._changed_functions: list[tuple[Any, str, Any]] = []
        self._n_exit_handlers = atexit._ncallbacks()  # noqa: SLF001
        self._first_mb = peak_rss_mb()
        self._settings: ProcessSettings | None = None
        sys.addaudithook(self._audit)

    def expect_more_runs(self, heap: Heap) -> None:
        """Note the state that each run must find. Call this before the first run."""
        heap.follow_fork()
        self._settings = ProcessSettings()
        gc.freeze()

    def run(self, work: Callable[[], Any]) -> Any:
        """Execute a run, and free its objects."""
        self._is_running = True
        result = contextvars.copy_context().run(work)
        release_model()
        return result

    def has_exit_handlers(self) -> bool:
        """Return whether a run has registered a function that expects the end of the process."""
        return bool(atexit._ncallbacks() != self._n_exit_handlers)  # noqa: SLF001

    def clean_up(self, heap: Heap) -> bool:
        """Undo a run, and return whether the process is as it was at the fork."""
        assert self._settings is not None
        changes = self._changed_functions[::-1]
        for function, name, value in changes:
            setattr(function, name, value)
        self._changed_functions.clear()
        del changes
        is_restored = heap.restore() and self._settings.restore(set(self._changed_variables))
        self._changed_variables.clear()
        return is_restored and peak_rss_mb() < self._first_mb + MAX_GROWTH_MB

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Abandon the run at any event that is not known. An exception would not do: it can be caught."""
        if event in HARMLESS or not self._is_running:
            return
        if event in OF_FILES:
            try:
                self._guard.audit(event, arguments)
            except Unusable as error:
                self._abandon(str(error))
        elif event in ("os.putenv", "os.unsetenv"):
            self._changed_variables.add(os.fsencode(arguments[0]))
        elif event in ("object.__setattr__", "object.__delattr__"):
            changed, name, *_ = arguments
            if type(changed) is types.FunctionType:
                self._changed_functions.append((changed, name, getattr(changed, name)))
        else:
            self._abandon(f"it uses {event}")
