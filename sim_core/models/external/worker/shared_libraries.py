"""Import a model's libraries once, for the trial and for all workers of this machine.

Importing Mesa takes seconds, and each worker needs a process of the model in its own copy of the
project. So the first such process pauses in the middle of the model's import, as in `head_start`: after
the statements that only import libraries, and before any of the user's code. There it becomes a fork
server. Each fork *moves* to the copy of its client, and goes on with the import as a new process would.

For example, `model.py` begins with `import mesa` and `from agents import Wolf`. The server imports Mesa.
Each fork imports `agents` and the rest of `model.py`, from its own copy.

A fork can move only if the libraries hold nothing of the first copy, and nothing that forks would
share. `_obstacle` checks that. If there is an obstacle, the process stays an ordinary one, and each
worker imports the libraries for itself.
"""

from __future__ import annotations

import _socket
import gc
import os
import random
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any

from . import forking, opened, position
from .calling.head_start import first_imports
from .fork_server import serve_forks
from .libraries import copy, is_library
from .messages import Response
from .protocol import PRINTED, WORKER
from .watcher import start_watcher, stay_until_the_end

if TYPE_CHECKING:
    from .target import Target

SERVICES = frozenset(("prefect", "mlflow", "ray", "great_expectations"))
"""These read variables on import that a command sets only after it has tried the model."""
MAY_ASK_FOR_FOLDER = frozenset(("inspect", "coverage.files", "multiprocessing.process"))
"""The first two only name source files with it. `_move` corrects what the third remembers."""


class SharedImport:
    """The pause in the first process's import. `SharedLibraries` is the engine's end."""

    def __init__(
        self,
        address: str,
        model: Target,
        streams: tuple[IO[bytes], IO[bytes]],
        reply: Callable[[Response], None],
    ) -> None:
        """`streams` are the requests and the responses. `reply` sends one, and awaits the next request."""
        self._address, self._model, self._streams, self._reply = address, model, streams, reply

    def pause(self, location: str) -> None:
        """Import the libraries. Return in each fork; or in this process, if it cannot be a server."""
        statements = _statements(location)
        began, before = time.time(), _State()
        with _noting_callers_of_getcwd() as callers:
            exec("\n".join(statements), {"__name__": "libraries"})  # noqa: S102 - the model's own
        obstacle = _obstacle(before, callers) if statements else "it begins with no library"
        listener = None if obstacle else _listen(self._address)
        seconds = time.time() - began
        if listener is None:
            reason = obstacle or "there is no socket for it"
            self._reply({"done": True, "isolation_seconds": seconds, "not_shared": reason})
            return
        drawn = random.getstate()  # a fork seeds `random` anew, which would look like a draw
        gc.freeze()
        stay_until_the_end()
        self._reply({"done": True, "isolation_seconds": seconds})
        self._move(*serve_forks(listener, self._streams[0].fileno()))
        random.setstate(drawn)
        self._streams[0].readline()  # the client's first request, which the next line answers
        self._reply({"done": True})

    def _move(self, order: dict[str, Any], files: list[int]) -> None:
        """Become the process that the client would have started in its copy."""
        old, new = copy()["top"], order["top"]

        def moved(text: str) -> str:
            return text.replace(old, new)

        for name, value in list(os.environ.items()):
            if old in value:
                os.environ[name] = moved(value)
        for name, value in order["changed"].items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value
        os.chdir(moved(str(Path.cwd())))
        os.nice(max(0, order["nice"] - os.nice(0)))
        self._take_streams(files)
        sys.path[:], sys.argv = map(moved, sys.path), list(map(moved, sys.argv))
        for folder in [folder for folder in sys.path_importer_cache if folder.startswith(old)]:
            del sys.path_importer_cache[folder]
        if processes := sys.modules.get("multiprocessing.process"):
            vars(processes)["ORIGINAL_DIR"] = str(Path.cwd())
        position.share_position()
        opened.move(moved)
        self._model.move(moved)

    def _take_streams(self, files: list[int]) -> None:
        """Put the client's pipes in the place of the server's, and start a watcher as `main` does."""
        requests, responses = (stream.fileno() for stream in self._streams)
        for file, place in zip(files, (0, 1, PRINTED)):
            os.dup2(file, place)
            os.close(file)
        for place in (
            requests,
            responses,
        ):  # the watcher must not keep the pipes of the server open
            os.dup2(PRINTED, place)
        start_watcher()
        os.dup2(0, requests, inheritable=False)
        os.dup2(1, responses, inheritable=False)
        os.dup2(PRINTED, 1)
        nothing = os.open(os.devnull, os.O_RDONLY)
        os.dup2(nothing, 0)
        os.close(nothing)


class _State:
    """What importing the libraries must leave as it is."""

    def __init__(self) -> None:
        self.folder, self.files = Path.cwd(), forking.descriptors(lambda _: True)
        self.sockets, self.modules = forking.sockets(), set(sys.modules)
        self.read = set(opened.report()["read"])


def _statements(location: str) -> list[str]:
    """Return the statements that Python would execute first, as long as they only import libraries."""
    root = Path(sys.path[0])
    if location.endswith(".py"):
        return list(first_imports(Path(location).absolute(), root))
    package, is_dotted, _ = location.partition(".")
    if is_library(package):  # as in mesa.examples:Schelling
        return [f"import {package}"] if is_dotted else []
    file = root.joinpath(*location.split(".")).with_suffix(".py")
    return list(first_imports(file, root)) if file.is_file() else []


def _obstacle(before: _State, callers_of_getcwd: set[str]) -> str | None:
    """Return why forks of this process would differ from new processes, or None."""
    top, report = copy()["top"], opened.report()
    if callers := callers_of_getcwd - MAY_ASK_FOR_FOLDER:
        return f"{min(callers)} may remember the current folder"
    if Path.cwd() != before.folder:
        return "a library changes the current folder"
    new_reads = report["read"].keys() - before.read
    if report["written"] or any(path.startswith(top) for path in new_reads):
        return "a library writes a file, or reads one of the project"
    if forking.descriptors(lambda _: True) != before.files or _has_children():
        return "a library keeps a file open, or has started a program"
    if services := SERVICES & (sys.modules.keys() - before.modules):
        return f"it imports {min(services)}"
    return forking.obstacle_to_fork(before.sockets)


def _has_children() -> bool:
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


@contextmanager
def _noting_callers_of_getcwd() -> Iterator[set[str]]:
    """Yield the modules that ask for the current folder within the block, also through `abspath`."""
    callers: set[str] = set()
    original, is_active = os.getcwd, True

    def getcwd() -> str:
        frame: Any = sys._getframe().f_back if is_active else None  # noqa: SLF001
        while frame and _module_of(frame).partition(".")[0] in ("posixpath", "pathlib"):
            frame = frame.f_back
        if frame and not frame.f_code.co_filename.startswith(WORKER):
            callers.add(_module_of(frame))
        return original()

    os.getcwd = getcwd
    try:
        yield callers
    finally:
        os.getcwd, is_active = original, False


def _module_of(frame: Any) -> str:
    return str(frame.f_globals.get("__name__"))


def _listen(address: str) -> _socket.socket | None:
    listener = _socket.socket(_socket.AF_UNIX, _socket.SOCK_DGRAM)
    try:
        listener.bind(address)
    except OSError:  # the path is too long, or its file system has no sockets
        listener.close()
        return None
    return listener
