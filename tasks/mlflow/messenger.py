"""A command's end of the process that talks to MLflow."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

from pydantic import BaseModel

from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.tasks.mlflow.reminders import Reminder, left_reminders, new_reminder

END_SECONDS = 60.0
"""The longest that a command waits at its end for runs to be ended. The process then goes on alone."""


class Update(BaseModel, frozen=True):
    """What a driver says about its experiment."""

    name: str
    tracking: TrackingConfig
    has_means: bool
    n_planned: int
    changed: list[str]
    """Keys of the runs that were planned or have ended since the last update."""


class Messenger:
    """A process of `live.process`. It shares the lock of a reminder, and gets no Ctrl-C."""

    def __init__(self, reminder: BinaryIO) -> None:
        """Start it.

        Raises:
            OSError: it does not start.
        """
        self.failure = ""
        """Why it has ended, if it has failed."""
        self._socket, theirs = socket.socketpair()
        with theirs:
            self._process = subprocess.Popen(  # noqa: S603 - our own program
                [sys.executable, "-P", "-m", f"{__package__}.live.process", reminder.name],
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                errors="replace",
                pass_fds=[reminder.fileno()],
                start_new_session=True,
            )
        self._watcher = threading.Thread(target=self._watch, name="mlflow-process", daemon=True)
        self._watcher.start()

    def send(self, update: Update) -> str:
        """Wait until an update is made. Return what went wrong, or an empty text.

        Raises:
            OSError: the process has ended, or this command has hung up.
        """
        with suppress(ConnectionError), self._socket.makefile("rb") as answers:
            self._socket.sendall(update.model_dump_json().encode() + b"\n")
            if answer := answers.readline():
                return answer.decode().strip()
        self.wait(END_SECONDS)
        raise ChildProcessError(self.failure)

    def hang_up(self) -> None:
        """Let it end the runs, and then itself."""
        with self._socket, suppress(OSError):  # it has ended already
            self._socket.shutdown(socket.SHUT_RDWR)

    def kill(self) -> None:
        """End it now, and leave the runs as they are."""
        if self._process.returncode is None:
            with suppress(ProcessLookupError, PermissionError):  # it has just ended
                os.killpg(self._process.pid, signal.SIGKILL)  # with an upgrade of the database
        self.wait(END_SECONDS)
        self.hang_up()

    def wait(self, seconds: float) -> bool:
        """Return whether it ends within some time."""
        self._watcher.join(max(0.0, seconds))
        return not self._watcher.is_alive()

    def _watch(self) -> None:
        with self._process as process:
            last = "".join(deque(process.stderr or (), maxlen=1)).strip()
        if code := process.returncode:
            is_explained = code > 0 and last
            self.failure = without_logins(last) if is_explained else f"exit code {code}"


@contextmanager
def ending_if_stopped(reminder: Reminder, workspace: Path) -> Iterator[None]:
    """See to it that no run stays RUNNING if the block, which publishes, does not reach its end."""
    with new_reminder(workspace) as file:
        reminder.write(Path(file.name))
        try:
            yield
        except KeyboardInterrupt:  # after a kill or a failure of MLflow, the next command does it
            Messenger(file).hang_up()
            raise
        Path(file.name).unlink(missing_ok=True)


@contextmanager
def ending_left_runs(workspace: Path, note: Callable[[str], None]) -> Iterator[None]:
    """During the block, end the MLflow runs that killed commands have left RUNNING."""
    left = {
        file.name: Messenger(file) for file in left_reminders(workspace.expanduser().absolute())
    }
    for messenger in left.values():
        messenger.hang_up()
    end = time.monotonic() + END_SECONDS
    yield
    for file, messenger in left.items():
        if messenger.wait(end - time.monotonic()) and messenger.failure:
            note(
                f"MLflow may still show the runs of an earlier command as RUNNING: {messenger.failure}. "
                f"The next command tries again. To stop that, delete {file}"
            )


def end_left_runs(workspace: Path, note: Callable[[str], None]) -> None:
    """End the MLflow runs that killed commands have left RUNNING."""
    with ending_left_runs(workspace, note):
        pass
