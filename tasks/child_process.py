"""One of our modules as a child process: a worker, a helper, Prefect's server, MLflow or the link to Ray.

This is the one place that decides how a child starts. If the driver has a fork server, the child is
a fork of it, and has its imports. Otherwise it is a new interpreter. In both cases, the function
`main` of the module runs, in a session of its own and with the environment that it is given.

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
from pathlib import Path
from typing import IO

from quorumlab.sim_core.system.machine.forked import ForkedProcess
from quorumlab.tasks.fork_servers import fork_server

DEATH_SECONDS = 10.0
"""How long a process whose socket has closed may take to end."""
LAST_BYTES = 65_536


class ChildProcess:
    """The parent's end. The child has a session of its own, so Ctrl-C reaches only the command."""

    def __init__(
        self,
        module: str,
        *arguments: str,
        environment: Mapping[str, str] | None = None,
        shared_files: Sequence[int] = (),
        on_line: Callable[[str], None] | None = None,
        is_small: bool = False,
    ) -> None:
        """Start the child. Messages may be sent before it is ready. `on_line` gets what it prints.

        The child keeps `shared_files` open. One that `is_small` inherits only a worker's libraries.

        Raises:
            OSError: the system starts no process.
        """
        self.printed = ""
        """The end of what it has printed, once it has ended."""
        self.connection, theirs = Pipe()
        with theirs, ExitStack() as on_failure, ExitStack() as after_start:
            on_failure.enter_context(self.connection)
            self._output: IO[bytes]
            printing: IO[bytes]
            if on_line is None:  # a file outlasts the parent
                self._output = printing = tempfile.TemporaryFile()  # noqa: SIM115
            else:
                reading, writing = os.pipe()
                self._output = os.fdopen(reading, "rb")
                printing = after_start.enter_context(os.fdopen(writing, "wb"))
            on_failure.enter_context(self._output)
            files = [printing.fileno(), theirs.fileno(), *shared_files]
            variables = dict(os.environ if environment is None else environment)
            self._process = _start(module, arguments, variables, files, is_small=is_small)
            on_failure.pop_all()
        self.pid = self._process.pid
        self._ended = threading.Event()
        threading.Thread(target=self._watch, args=[on_line], name=module, daemon=True).start()

    @property
    def exit_code(self) -> int | None:
        """None while it runs, and negative after a signal."""
        return self._process.returncode

    @property
    def last_line(self) -> str:
        """What it has printed last, once it has ended."""
        return self.printed.strip().rpartition("\n")[2]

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
        exit_code = self._process.wait()
        cause = f"process {self.pid} ended with exit code {exit_code}"
        if exit_code < 0:
            cause = f"process {self.pid} was killed by {signal.Signals(-exit_code).name}"
        if exit_code == -signal.SIGKILL:
            cause += " (by a user, or because memory ran out)"
        return f"{cause}: {self.last_line}" if self.last_line else cause

    def _watch(self, on_line: Callable[[str], None] | None) -> None:
        with self._output as output:
            if on_line is not None:
                for line in output:
                    on_line(line.decode(errors="replace").rstrip())
            self._process.wait()
            if on_line is None:
                output.seek(max(0, output.seek(0, os.SEEK_END) - LAST_BYTES))
                self.printed = output.read().decode(errors="replace")
        self._ended.set()


def _start(
    module: str,
    arguments: Sequence[str],
    environment: dict[str, str],
    files: Sequence[int],
    *,
    is_small: bool,
) -> ForkedProcess | subprocess.Popen[bytes]:
    """Start a module. `files` are its output, its end of the socket, and any others that it keeps open."""
    if (server := fork_server(is_small=is_small)) is not None:
        order = {"module": module, "arguments": arguments, "environment": environment}
        with suppress(OSError):  # the server was killed, and an interpreter does the same
            return ForkedProcess(server, order | {"folder": str(Path.cwd())}, files)
    output, connection, *shared = files
    return subprocess.Popen(  # noqa: S603 - our own program
        [sys.executable, "-P", "-m", module, str(connection), *arguments],
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=subprocess.STDOUT,
        pass_fds=[connection, *shared],
        start_new_session=True,
    )


def from_parent() -> tuple[Connection, list[str]]:
    """In the child, return its end of the socket, and its arguments."""
    return Connection(int(sys.argv[1])), sys.argv[2:]
