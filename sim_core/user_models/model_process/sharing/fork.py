"""What a shared fork does during and after each of its runs."""

from __future__ import annotations

import contextvars
import gc
import os
import stat
import sys
import types
from collections.abc import Callable, Collection, Iterable
from typing import Any, NoReturn

from .. import opened
from ..ending import end_program
from ..forking import descriptors
from ..messages import Response
from ..protocol import Unusable
from ..system.processes import peak_rss_mb
from ..trials.guard import Guard
from .heap import CannotRecord, Heap
from .settings import ProcessSettings

HARMLESS = frozenset(("builtins.id", "sys._getframe", "sys._getframemodulename")).union(
    ("ctypes.cdata", "ctypes.string_at"),
    ("exec", "compile", "code.__new__", "function.__new__", "object.__getattr__"),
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
WRITE_UNSEEN = frozenset(("pyarrow._fs", "pyarrow._dataset", "tables", "h5py", "_dbm", "_gdbm"))
"""pandas and `shelve` import these on demand. They add to files in compiled code, so a repeat would add twice."""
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
        self._collects_garbage = gc.isenabled()
        self._changed_variables: set[str] = set()
        self._changed_definitions: list[tuple[Any, str, Any]] = []
        self._first_mb = 0.0
        self._records: tuple[Heap, ProcessSettings] | None = None
        sys.addaudithook(self._audit)
        if not WRITE_UNSEEN.isdisjoint(sys.modules) or descriptors(stat.S_ISDIR):
            abandon("it can write files that Python does not report")

    def record(self, own_modules: Collection[str], others: Iterable[object]) -> None:
        """Note the state that each run must find. Without a record, the fork ends after its first run."""
        gc.disable()  # it would only look through the record, again and again
        try:
            heap = Heap(own_modules, others)
        except CannotRecord:
            return
        finally:
            if self._collects_garbage:
                gc.enable()
        self._records = heap, ProcessSettings()
        self._first_mb = peak_rss_mb()
        gc.freeze()

    def run(self, work: Callable[[], Response]) -> Response:
        """Execute a run, and end it as the end of a fork would."""

        def work_and_end() -> Response:
            last = work()
            end_program()
            if "opened" in last:
                last["opened"] = opened.report()
            return last

        self._is_running = True
        return contextvars.copy_context().run(work_and_end)

    @property
    def has_record(self) -> bool:
        """Whether `clean_up` can be called."""
        return self._records is not None

    def clean_up(self) -> bool:
        """Undo a run, and return whether the process is as it was at the fork."""
        assert self._records is not None
        heap, settings = self._records
        changes = self._changed_definitions[::-1]
        for definition, name, value in changes:
            setattr(definition, name, value)
        self._changed_definitions.clear()
        changes.clear()
        is_restored = heap.restore() and settings.restore(set(self._changed_variables))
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
        elif event == "import":
            if arguments[0] in WRITE_UNSEEN or arguments[0].partition(".")[0] in WRITE_UNSEEN:
                self._abandon(f"it imports {arguments[0]}")
        elif event in ("os.putenv", "os.unsetenv"):
            self._changed_variables.add(os.fsdecode(arguments[0]))
        elif event in ("object.__setattr__", "object.__delattr__"):
            changed, name, *_ = arguments
            is_renamed = isinstance(changed, type) and name in ("__name__", "__qualname__")
            if is_renamed or type(changed) is types.FunctionType:
                self._changed_definitions.append((changed, name, getattr(changed, name)))
        else:
            self._abandon(f"it uses {event}")
