"""The driver's handle of the child process that talks to MLflow, which is `publisher`."""

from __future__ import annotations

import pickle  # noqa: TID251 - only for our own child process
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from pydantic import BaseModel

from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.tasks.child_process import ChildProcess
from quorumlab.tasks.mlflow.reminders import Reminder, left_reminders, new_reminder

if TYPE_CHECKING:
    from quorumlab.tasks.session import ProgressListener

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


class Messenger(ChildProcess):
    """A process of `publisher`. It shares the lock of a reminder. After `hang_up`, it ends those runs."""

    def __init__(self, reminder: BinaryIO) -> None:
        """Start it.

        Raises:
            OSError: it does not start.
        """
        super().__init__(
            f"{__package__}.publisher", reminder.name, shared_files=[reminder.fileno()]
        )
        self._talking = threading.Lock()
        self._handing_over: threading.Thread | None = None

    @property
    def failure(self) -> str:
        """Why it has ended, if it has failed."""
        exit_code = self.exit_code
        if not exit_code:
            return ""
        if exit_code > 0 and self.last_line:
            return without_logins(self.last_line)
        return f"exit code {exit_code}"

    @property
    def is_publishing(self) -> bool:
        """Whether it has got the final results."""
        return self._handing_over is not None

    def send(self, update: Update) -> str:
        """Wait until an update is made. Return what went wrong, or an empty text.

        Raises:
            ChildProcessError: the process has ended, or this command has hung up.
        """
        with self._talking, self._expecting_life():
            if self.is_publishing:
                return ""
            self.connection.send(update)
            return str(self.connection.recv())

    def begin_publication(self, job: object) -> None:
        """Have the points published, without waiting for that or for an update."""

        def hand_over(content: bytes) -> None:
            with self._talking, suppress(OSError):  # `end_publication` notices it
                self.connection.send_bytes(content)

        self._handing_over = threading.Thread(
            target=hand_over, args=[pickle.dumps(job)], daemon=True
        )
        self._handing_over.start()

    def end_publication(self, written: object, listener: ProgressListener) -> object:
        """Have the experiment's own run published, now that its files are written. Return the result.

        Raises:
            ChildProcessError: the process has ended.
            QuorumlabError: as `publish_experiment`.
        """
        assert self._handing_over is not None
        self._handing_over.join()
        with self._expecting_life():
            self.connection.send(written)
            while isinstance(answer := self.connection.recv(), tuple):
                kind, text = answer
                (listener.stage if kind == "stage" else listener.note)(text)
        if isinstance(answer, Exception):
            raise answer
        return answer

    @contextmanager
    def _expecting_life(self) -> Iterator[None]:
        try:
            yield
        except (EOFError, OSError) as error:
            self.wait(END_SECONDS)
            raise ChildProcessError(self.failure) from error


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
