"""Files that say where MLflow has runs that are RUNNING, so that they are ended even after a kill.

MLflow would show the live runs of a killed command as RUNNING for ever. So a command keeps a
*reminder*, such as `mlflow.running-3fa9c1d28b01c7e4` in the workspace, while it shows or publishes
an experiment:

1. It creates the file empty, and locks it. Its publisher shares the lock.
2. Once MLflow has answered, and before any run is created, the file gets the place and the tags of
   the runs.
3. After the publication, the file is removed. If the driver dies first, the publisher ends the
   runs, and removes it.
4. If both die, the next command finds a reminder without a lock, and ends the runs
   (`messenger.ending_left_runs`).

Live runs carry the reminder's name in a tag, so a run that a later command has taken over is not
ended.
"""

from __future__ import annotations

import fcntl
import os
import secrets
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from pydantic import BaseModel

from quorumlab.sim_core.config import TrackingConfig
from quorumlab.sim_core.errors import ConfigurationError, WorkspaceError
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.system.folders.workspace_identity import provide_identity
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.tasks.mlflow.client import tracking_address

if TYPE_CHECKING:
    from quorumlab.tasks.mlflow.owner import Owner

PREFIX = "mlflow.running-"


class Reminder(BaseModel, frozen=True):
    """The content of such a file."""

    tracking: TrackingConfig
    address_hash: str
    """Only a hash is kept, because the address may come from the environment, and have a secret in it."""
    group: str
    identity: str
    """The identity of the workspace."""
    tags: dict[str, str]
    """The tags that say whose the runs are."""

    @classmethod
    def of(cls, tracking: TrackingConfig, owner: Owner, group: str) -> Reminder:
        """Return the reminder of an owner's runs in an MLflow experiment."""
        return cls(
            tracking=tracking,
            address_hash=_address_hash(tracking, owner.workspace),
            group=group,
            identity=provide_identity(owner.workspace).id,
            tags=owner.tags,
        )

    @classmethod
    def read(cls, file: Path) -> Reminder | None:
        """Return the content of a file, if it has any.

        Raises:
            WorkspaceError: it is damaged.
        """
        try:
            return cls.model_validate_json(file.read_bytes()) if is_written(file) else None
        except ValueError as error:
            raise WorkspaceError("the file that names them is damaged") from error

    def write(self, file: Path) -> None:
        """Write it in place, since a new file would not have the lock."""
        with file.open("r+b") as opened:
            opened.write(self.model_dump_json().encode())
            opened.truncate()
            os.fsync(opened.fileno())

    def belongs_to(self, workspace: Path) -> bool:
        """Return whether the runs are a workspace's own, and not those of the one it was copied from."""
        return self._is_local or self.identity == provide_identity(workspace).id

    def same_tracking(self, workspace: Path) -> TrackingConfig:
        """Return the settings that lead to the runs.

        Raises:
            ConfigurationError: the environment names another server now, or none.
        """
        if not self._is_local and _address_hash(self.tracking, workspace) != self.address_hash:
            raise ConfigurationError("MLFLOW_TRACKING_URI names another server than it did then")
        return self.tracking

    @property
    def _is_local(self) -> bool:
        return self.tracking.kind == "mlflow_local"


def _address_hash(tracking: TrackingConfig, workspace: Path) -> str:
    return content_hash(without_logins(tracking_address(tracking, workspace)))[:8]


def is_written(file: Path) -> bool:
    """Return whether MLflow may have runs that a file stands for."""
    try:
        return file.stat().st_size > 0
    except FileNotFoundError:
        return False


def new_reminder(workspace: Path) -> BinaryIO:
    """Return an empty file, open and locked."""
    file = (workspace / f"{PREFIX}{secrets.token_hex(8)}").open("xb")
    fcntl.flock(file, fcntl.LOCK_EX)
    return file


def left_reminders(workspace: Path) -> Iterator[BinaryIO]:
    """Yield the files of commands that have ended, open and locked. A read-only workspace has none."""
    if not os.access(workspace, os.W_OK):
        return
    for path in filter(is_written, workspace.glob(f"{PREFIX}*")):
        # It is just removed, another user's, or in use.
        with (
            suppress(FileNotFoundError, PermissionError, BlockingIOError),
            path.open("r+b") as file,
        ):
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            yield file
