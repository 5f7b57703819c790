"""Run a quorumlab module as a child process.

This module starts the workers, the helper processes, the Prefect server, the MLflow publisher and
the process that connects to Ray. If the driver has a fork server, the child is forked from that
server and inherits its imported modules. Otherwise the child is a new interpreter. In both cases
the module's `main` function runs in a new session, with the given environment variables.

Parent and child exchange Python objects over a socket. If either process dies, the other notices
immediately.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from multiprocessing.connection import Pipe
from pathlib import Path
from typing import IO

from quorumlab.sim_core.system.machine.forked import ForkedProcess
from quorumlab.sim_core.system.machine.pipes import Connection, shut_down
from quorumlab.sim_core.system.machine.processes import crash_of, kill_tree, start_tree
from quorumlab.tasks.processes.fork_servers import fork_server

DEATH_SECONDS = 10.0
"""How long to wait for a process to exit after its socket has closed."""
LAST_BYTES = 65_536


class ChildProcess:
    """The parent's handle to a child process.

    The child runs in a separate session, so Ctrl-C reaches only the parent.
    """

    def __init__(
        self,
        module: str,
        *arguments: str,
        environment: Mapping[str, str] | None = None,
        shared_files: Sequence[int] = (),
        on_line: Callable[[str], None] | None = None,
        is_small: bool = False,
    ) -> None:
        """Start the child process. Messages may be sent before the child is ready.

        Args:
            module: Name of the module whose `main` function runs in the child.
            *arguments: Command-line arguments for the child.
            environment: The child's environment variables. Defaults to those of this process.
            shared_files: File descriptors that stay open in the child.
            on_line: Called with each line that the child prints. If None, the end of the output is
                stored in `printed` instead.
            is_small: Use the smaller fork server, which has imported only the workers' libraries.

        Raises:
            OSError: the operating system cannot start the process.
        """
        self.printed = ""
        """The last part of the child's output. It is set when the child exits."""
        self.connection, child_end = Pipe()
        with child_end, ExitStack() as on_failure, ExitStack() as after_start:
            on_failure.enter_context(self.connection)
            self._output: IO[bytes]
            child_output: IO[bytes]
            if on_line is None:  # unlike a pipe, a file outlives the parent
                self._output = child_output = tempfile.TemporaryFile()  # noqa: SIM115
            else:
                read_fd, write_fd = os.pipe()
                self._output = os.fdopen(read_fd, "rb")
                child_output = after_start.enter_context(os.fdopen(write_fd, "wb"))
            on_failure.enter_context(self._output)
            files = [child_output.fileno(), child_end.fileno(), *shared_files]
            variables = dict(os.environ if environment is None else environment)
            self._process = _start(module, arguments, variables, files, is_small=is_small)
            on_failure.pop_all()
        self.pid = self._process.pid
        self._ended = threading.Event()
        threading.Thread(target=self._watch, args=[on_line], name=module, daemon=True).start()

    @property
    def exit_code(self) -> int | None:
        """The exit code: None while the child runs, and negative if a signal killed it."""
        return self._process.returncode

    @property
    def last_line(self) -> str:
        """The last line of the child's output, available after the child has exited."""
        return self.printed.strip().rpartition("\n")[2]

    def wait(self, seconds: float) -> bool:
        """Wait up to `seconds` for the child to exit, and return whether it has exited."""
        return self._ended.wait(max(0.0, seconds))

    def hang_up(self) -> None:
        """Shut down the socket, to signal to the child that no more messages will come.

        A thread that is waiting for the child's reply gets an exception.
        """
        with suppress(OSError):
            shut_down(self.connection)

    def kill(self) -> None:
        """Kill the child and its descendants."""
        if self._process.returncode is None:
            kill_tree(self._process)
        self.wait(DEATH_SECONDS)

    def close(self) -> None:
        """Kill the child and close the socket. No thread may still be using the socket."""
        self.kill()
        self.connection.close()

    def cause_of_death(self) -> str:
        """Return a message with the child's exit code or signal, and its last line of output.

        Call this after the child's socket has closed.
        """
        self.wait(DEATH_SECONDS)
        self.kill()
        exit_code = self._process.wait()
        cause = f"process {self.pid} ended with exit code {exit_code}"
        if crash := crash_of(exit_code):
            cause = f"process {self.pid} was killed by {crash}"
        if crash == "SIGKILL":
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
    """Start a module in a new process, as a fork if possible.

    `files` holds the file descriptors that the child gets: its output file, its end of the socket,
    and any other files that stay open in the child.
    """
    if (server := fork_server(is_small=is_small)) is not None:
        order = {"module": module, "arguments": arguments, "environment": environment}
        with suppress(OSError):  # the fork server was killed, so use a new interpreter
            return ForkedProcess(server, order | {"folder": str(Path.cwd())}, files)
    output, connection, *shared = files
    return start_tree(
        [sys.executable, "-P", "-m", module, str(connection), *arguments],
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=subprocess.STDOUT,
        connections=[connection],
        locked_files=shared,
    )


def from_parent() -> tuple[Connection, list[str]]:
    """Return the child's end of the socket and its arguments. Call this in the child process."""
    return Connection(int(sys.argv[1])), sys.argv[2:]
