"""One of our modules as a child process: a worker, the link to Ray, or MLflow's publisher.

Both sides send Python objects over a socket. If either dies, the other notices at once.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from multiprocessing.connection import Connection, Pipe

DEATH_SECONDS = 10.0
"""How long a process whose socket has closed may take to end."""
LAST_BYTES = 4_096


class ChildProcess:
    """The parent's end. The child has a session of its own, so Ctrl-C reaches only the command."""

    def __init__(
        self,
        module: str,
        *arguments: str,
        environment: Mapping[str, str] | None = None,
        shared_files: Sequence[int] = (),
        on_line: Callable[[str], None] | None = None,
    ) -> None:
        """Start the child. Messages may be sent before it is ready. `on_line` gets what it prints.

        Raises:
            OSError: the system starts no process.
        """
        self.last_line = ""
        """What it has printed last, once it has ended."""
        self.connection, theirs = Pipe()
        with theirs, ExitStack() as on_failure:
            on_failure.enter_context(self.connection)
            self._output = on_failure.enter_context(tempfile.TemporaryFile())
            self._process = subprocess.Popen(  # noqa: S603 - our own program
                [sys.executable, "-P", "-m", module, str(theirs.fileno()), *arguments],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE if on_line else self._output,  # a file outlasts the parent
                stderr=subprocess.STDOUT,
                pass_fds=[theirs.fileno(), *shared_files],
                start_new_session=True,
            )
            on_failure.pop_all()
        self.pid, self._ended = self._process.pid, threading.Event()
        threading.Thread(target=self._watch, args=[on_line], name=module, daemon=True).start()

    @property
    def exit_code(self) -> int | None:
        """None while it runs, and negative after a signal."""
        return self._process.returncode

    def wait(self, seconds: float) -> bool:
        """Return whether it ends within some time."""
        return self._ended.wait(max(0.0, seconds))

    def hang_up(self) -> None:
        """Tell it that nothing more comes. A thread that waits for its answer gets an error."""
        with suppress(OSError), socket.socket(fileno=os.dup(self.connection.fileno())) as ours:
            ours.shutdown(socket.SHUT_RDWR)

    def kill(self) -> None:
        """End it now, with the processes of its group."""
        if self._process.returncode is None:
            with suppress(ProcessLookupError, PermissionError):  # it has just ended
                os.killpg(self.pid, signal.SIGKILL)
        self.wait(DEATH_SECONDS)

    def close(self) -> None:
        """End it and close the socket, which no thread may be using any more."""
        self.kill()
        self.connection.close()

    def cause_of_death(self) -> str:
        """Once its socket has closed, return its exit code or signal, and its last line."""
        self.wait(DEATH_SECONDS)
        self.kill()
        code = self._process.wait()
        cause = f"process {self.pid} ended with exit code {code}"
        if code < 0:
            cause = f"process {self.pid} was killed by {signal.Signals(-code).name}"
        if code == -signal.SIGKILL:
            cause += " (by a user, or because memory ran out)"
        return f"{cause}: {self.last_line}" if self.last_line else cause

    def _watch(self, on_line: Callable[[str], None] | None) -> None:
        with self._output as output:
            with self._process as process:
                while on_line and process.stdout and (line := process.stdout.readline()):
                    on_line(line.decode(errors="replace").rstrip())
            output.seek(max(0, output.seek(0, os.SEEK_END) - LAST_BYTES))
            self.last_line = output.read().decode(errors="replace").strip().rpartition("\n")[2]
        self._ended.set()


def from_parent() -> tuple[Connection, list[str]]:
    """In the child, return its end of the socket, and its arguments."""
    return Connection(int(sys.argv[1])), sys.argv[2:]
