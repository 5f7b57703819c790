"""The workspace's record of deliveries, by which each happens once although processes die.

The ledger and the user's folder cannot be changed in one transaction. These files in `deliveries/` bridge
the gap:

    pending/RUN   A run's outputs, from before the ledger has its result until they are delivered.
    current       The steps of the delivery that is under way, each written before it is taken.
    placed        A hash for each path and content that quorumlab has ever put into the user's folders.
    lock          Held by the one process that may change all of this.

For example, `current` has the line `["append", "/home/ann/log.csv", 120, 0]`: the file had 120 bytes, and
the run's part was to be added from its byte 0. After a kill, the next command compares what follows byte
120 with that part, and adds only the rest. `placed` tells quorumlab's earlier outputs, which it may
replace, from the user's own files.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import FileWriteError, WorkspaceError
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.model_interface.outputs import Output, Outputs
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.system.machine import locks
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.versions.fingerprints import TEMPORARY


class DeliveryRecord:
    """Runs are named as their folders in `run_files`. Hold the lock to change anything."""

    def __init__(self, workspace: Path) -> None:
        self._workspace = workspace.resolve()
        self._folder = self._workspace / "deliveries"
        self._placed: set[bytes] = set()
        self._n_bytes_read = 0

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Keep other threads and processes from delivering during the block.

        Raises:
            FileWriteError: the workspace cannot be written.
        """
        try:
            self._folder.mkdir(exist_ok=True)
            file = (self._folder / "lock").open("a+")
        except OSError as error:
            raise FileWriteError(place=self._folder, reason=error.strerror) from error
        with file:
            locks.lock(file)
            yield

    def add(self, run: str, outputs: Outputs) -> None:
        """Make a run's outputs pending."""
        write_whole(self._folder / "pending" / run, json.dumps(asdict(outputs)))

    def pending_runs(self) -> set[str]:
        """Return the runs with pending outputs. Some may have no result."""
        return {path.name for path in self._folder.glob("pending/[!.]*")}

    def pending(self, run: str) -> Outputs | None:
        """Return a run's outputs if they are pending."""
        return _read(self._folder / "pending" / run)

    def finish(self, run: str) -> None:
        """Mark a run as delivered."""
        (self._folder / "pending" / run).unlink(missing_ok=True)

    def announce(self, *step: Any) -> None:
        """Write down the next step of the current delivery, before it is taken."""
        _append(self._folder / "current", json.dumps(step))

    def announced(self) -> list[list[Any]]:
        """Return the steps of a delivery that has not ended."""
        path = self._folder / "current"
        steps = []
        for line in path.read_bytes().splitlines() if path.exists() else ():
            with suppress(ValueError):  # cut off by a kill, so that step was not taken
                steps.append(json.loads(line))
        return steps

    def temporary_files(self) -> list[Path]:
        """Return the files that such a delivery has left in the user's folders."""
        paths = (Path(step[1]) for step in self.announced() if step[0] == "temporary")
        return [path for path in paths if path.name.startswith(TEMPORARY) and os.path.lexists(path)]

    def end(self) -> None:
        """End the current delivery."""
        (self._folder / "current").unlink(missing_ok=True)

    def note_placed(self, path: Path, content: str) -> None:
        """Record that quorumlab puts some content at a path."""
        _append(self._folder / "placed", self._key(path, content))

    def has_placed(self, path: Path, content: str) -> bool:
        """Return whether quorumlab has ever put this content at a path."""
        with suppress(FileNotFoundError), (self._folder / "placed").open("rb") as file:
            file.seek(self._n_bytes_read)
            self._placed.update(file.read().split())
            self._n_bytes_read = file.tell()
        return self._key(path, content).encode() in self._placed

    def _key(self, path: Path, content: str) -> str:
        return content_hash([relative_name(path, self._workspace), content])[:32]


def _read(path: Path) -> Outputs | None:
    try:
        values = json.loads(path.read_bytes())
        return Outputs(**values | {"entries": tuple(Output(**e) for e in values["entries"])})
    except FileNotFoundError:
        return None
    except (ValueError, TypeError, KeyError) as error:
        raise WorkspaceError(
            f"{path} is damaged. Delete it. The files that the run wrote are still in the folder "
            "run_files"
        ) from error


def _append(path: Path, line: str) -> None:
    with path.open("a", encoding="ascii") as file:
        file.write(f"\n{line}")  # the break comes first, to end a line that a kill has cut off
