"""Turn what a Python process does with files into events.

This runs before a user's script, so it imports no module that the script's folder could replace.
"""

# ruff: noqa: PTH100, PTH111, PTH113, PTH120, PTH123, SLF001
# The hook runs for every file that is opened, and must be quick and never raise

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

JOURNAL = "QUORUMLAB_JOURNAL"
"""Variable with the file in which the processes that a run starts leave their events."""
READ, WRITE, UPDATE, APPEND, MISS, LIST = "r", "w", "+", "a", "m", "l"
FOREIGN = (
    "<",
    os.path.dirname(os.__file__),
    os.path.dirname(os.path.dirname(__file__)),
    *(os.path.expanduser(f"~/{name}/matplotlib") for name in (".cache", ".config")),
)
PATH_MODULES = ("os", "genericpath", "glob", "pathlib")
EVENTS = frozenset(
    ("open", "import", "os.rename", "os.listdir", "os.scandir", "sqlite3.connect", "ctypes.dlopen")
)
_stat = os.stat


class Watch:
    """Writes the events of this process to the journal."""

    def __init__(self) -> None:
        self.journal = os.environ.get(JOURNAL, os.devnull)
        self._noted: set[tuple[str, str]] = set()

    def may_be_of_project(self, path: str) -> bool:
        """Return whether a path is in the copy, which has the journal, or at least in no library."""
        top = self.journal.rpartition("/__pycache__/")[0]
        return path != self.journal and (_is_own(path) or (top != "" and path.startswith(top)))

    def install(self) -> None:
        """Start watching."""
        sys.addaudithook(self._audit)
        os.stat = self._stat  # `exists()` raises no audit event
        for functions in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks):
            if _stat in functions:
                functions.add(os.stat)

    def note(self, kind: str, path: str, stamp: list[int] | None = None) -> None:
        """Record an event. A file that exists has its size and time as a stamp."""
        if (kind, path) not in self._noted and os.access(self.journal, os.W_OK):
            self._noted.add((kind, path))
            with open(self.journal, "ab") as file:  # as text, it might import a codec first
                file.write(f"{(kind, path, stamp)!a}\n".encode())

    def _stat(self, path: Any, **options: Any) -> os.stat_result:
        try:
            return _stat(path, **options)
        except FileNotFoundError:
            self._looking(MISS, path, sys._getframe().f_back)
            raise

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in EVENTS:  # such as each call of `id`
            return
        if event == "open":
            self._opening(arguments[0], arguments[2])
        elif event == "os.rename":
            self._opening(arguments[1], os.O_WRONLY)
        elif event in ("os.listdir", "os.scandir"):
            self._looking(LIST, arguments[0] or ".", sys._getframe().f_back)
        elif event in ("sqlite3.connect", "ctypes.dlopen") and arguments[0]:
            name = os.fsdecode(arguments[0])
            name = name[len("file:") :].partition("?")[0] if name.startswith("file:") else name
            if os.path.isfile(name):
                self._opening(name, os.O_RDONLY)
            elif event == "sqlite3.connect" and name != ":memory:":
                self.note(MISS, os.path.abspath(name))
        elif event == "import" and arguments[1]:  # a compiled module
            self._opening(arguments[1], os.O_RDONLY)

    def _looking(self, kind: str, file: Any, frame: Any) -> None:
        """Note a search by the model's own code. Libraries search in many places."""
        if frame and frame.f_code.co_filename.endswith("_quorumlab_use.py"):  # it passes `stat` on
            frame = frame.f_back
        while frame and str(frame.f_globals.get("__name__")).partition(".")[0] in PATH_MODULES:
            if frame.f_code.co_name == "resolve":
                return
            frame = frame.f_back
        if frame and _is_own(frame.f_code.co_filename) and not isinstance(file, int):
            self.note(kind, os.path.abspath(os.fsdecode(file)))

    def _opening(self, file: Any, flags: int) -> None:
        if isinstance(file, int) or str(file).startswith("<"):  # a descriptor, or code without file
            return
        path = os.path.abspath(os.fsdecode(file))
        if path == self.journal or not _is_own(path):
            return
        folder, is_cached, name = path.rpartition("/__pycache__/")
        if is_cached:
            path, flags = f"{folder}/{name.partition('.')[0]}.py", os.O_RDONLY
        try:
            found = _stat(path)
        except (OSError, ValueError):  # the model's own call reports it
            found = None
        if found and not os.path.isfile(path):
            return
        access, is_new = flags & os.O_ACCMODE, flags & os.O_CREAT and not found
        if access != os.O_WRONLY and not is_new and not flags & os.O_TRUNC:
            if found:
                self.note(READ, path, [found.st_size, found.st_mtime_ns])
            else:
                self.note(MISS, path)
        if access != os.O_RDONLY:
            kind = APPEND if flags & os.O_APPEND else WRITE if flags & os.O_TRUNC else UPDATE
            self.note(kind, path, [found.st_size, found.st_mtime_ns] if found else None)


def _is_own(path: str) -> bool:
    return not (path.startswith(FOREIGN) or "site-packages" in path or "dist-packages" in path)
