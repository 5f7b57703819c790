"""The history of a project's files: which of them a model or quorumlab has written, and which runs have read.

A version covers nearly every file of the project. Without this history, the `out.csv` that a run has
delivered would be a new file of the next version, and later runs would find it in their copies. A stale
cache could then leak into a result. So `freeze.py` leaves out each file that is an *output*: runs have
written it, no run has read it, and it still has a content that runs left there. If the user edits the
file, it is the user's again, and counts.

Each writer has a file in `versions/written/`, to which workers and the driver append lines:

    ["out.csv", "5d41…", null]    A run left this content, and replaced no file of the user's.
    ["log.csv", "any", null]      Runs append here, so any content is theirs.
    ["rate.csv", null, null]      A run has read this file, so it is never hidden as an output.

This is not the record of what a run has used (`use.py`), and cannot be derived from it. That record says
whether one result still holds. The history is needed before there is a version or a run key, spans all
versions of a model, and must outlast the experiments, since their outputs stay in the user's folder.
"""

from __future__ import annotations

import json
import os
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

import psutil

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.system.machine.processes import is_in_own_pipeline
from quorumlab.sim_core.versions.fingerprints import MISSING, files_at, fingerprint
from quorumlab.sim_core.versions.store import SHIPPED

ANY_CONTENT = "any"
SETTLED = "settled "
"""With a hash, this stands for a file to which runs have stopped adding. It ends `ANY_CONTENT`."""
LINK = "link to "
"""With its target, this stands for the content of a link."""
QUORUMLAB = ""
"""The writer of exports and reports. Its paths are relative to the workspace."""


@dataclass
class History:
    """What runs did with one file."""

    contents: set[str] = field(default_factory=set)
    """Hashes of what they left there."""
    replaced: str | None = None
    """The meaning of the user's file that they overwrote, if there was one."""
    is_read: bool = False

    @property
    def is_link(self) -> bool:
        """Whether runs have made a link here."""
        return any(content.startswith(LINK) for content in self.contents)

    def is_output(self, path: Path) -> bool:
        """Return whether no run has read the file, and nobody else has changed it."""
        if self.is_read or not self.contents:
            return False
        if path.is_symlink() and f"{LINK}{path.readlink()}" in self.contents:
            return True
        return ANY_CONTENT in self.contents or fingerprint(path) in {*self.contents, MISSING}


class WrittenFiles:
    """The history of one writer: a model, or quorumlab. Several processes can add to it at once."""

    def __init__(self, workspace: Path, writer: str) -> None:
        self._workspace = workspace
        self._file = workspace / "versions" / "written" / f"{content_hash(writer)[:24]}.jsonl"
        self._added: set[tuple[str | None, ...]] = set()

    def add_output(self, name: str, content: str, replaced: str | None = None) -> None:
        """Record that a file was written, with the hash of its content."""
        self._add(name, content, replaced)

    def add_input(self, name: str) -> None:
        """Record that a run read a file that it had not written."""
        self._add(name, None, None)

    def histories(self) -> dict[str, History]:
        """Return what is known about each file."""
        found: dict[str, History] = defaultdict(History)
        for line in self._file.read_bytes().splitlines() if self._file.exists() else ():
            with suppress(ValueError, TypeError):  # cut off by a kill: that file counts as an input
                name, content, replaced = json.loads(line)
                if content is None:
                    found[name].is_read = True
                else:
                    if content.startswith(SETTLED):
                        found[name].contents.discard(ANY_CONTENT)
                    found[name].contents.add(content.removeprefix(SETTLED))
                    found[name].replaced = replaced
        return dict(found)

    def _has_workspace(self) -> bool:
        """Return False in a dry run, and on a node of Ray that does not share the workspace."""
        # On a node, the workspace's path may be an empty folder of an image, or read-only.
        if os.environ.get(SHIPPED):
            return os.access(self._workspace / "versions", os.W_OK)
        return self._workspace.is_dir()

    def _add(self, *entry: str | None) -> None:
        if entry in self._added or not self._has_workspace():
            return
        self._added.add(entry)
        try:
            self._file.parent.mkdir(parents=True, exist_ok=True)
            with self._file.open("a", encoding="ascii") as file:
                file.write(f"\n{json.dumps(entry)}")
        except OSError as error:
            raise FileWriteError(place=self._file, reason=error.strerror) from error


def note_own_files(workspace: Path, paths: Iterable[Path], *, is_growing: bool = False) -> None:
    """Record files and folders that quorumlab wrote for the user, so that they make no new version."""
    workspace = workspace.expanduser().resolve()
    if not os.access(workspace / "versions", os.W_OK):  # no user's model, or a workspace to read
        return
    record = WrittenFiles(workspace, QUORUMLAB)
    for file in (file for path in paths for file in files_at(path.resolve())):
        content = ANY_CONTENT if is_growing else fingerprint(file)
        record.add_output(relative_name(file, workspace), content)


def own_files(workspace: Path) -> set[Path]:
    """Return the files that are still as quorumlab wrote them."""
    histories = WrittenFiles(workspace, QUORUMLAB).histories()
    paths = {(workspace / name).resolve(): history for name, history in histories.items()}
    return {path for path, history in paths.items() if history.is_output(path)}


@cache
def _files_of_tee() -> frozenset[str]:
    """Return the files to which a `tee` in this process's pipeline writes.

    Such a file grows with all that is printed. If it counted as an input, it would stop each round
    of `--watch`, and fail the runs of a program whose reading cannot be observed.
    """
    files: set[str] = set()
    for pid in psutil.pids():
        with suppress(OSError, psutil.Error):  # it has ended, or is another user's
            if is_in_own_pipeline(pid) and psutil.Process(pid).name() == "tee":
                files |= {file.path for file in psutil.Process(pid).open_files()}
    return frozenset(files)


def is_redirected_output(path: Path) -> bool:
    """Return whether this process prints to a file, as with `quorumlab run > out.txt` or `tee`."""
    if str(path) in _files_of_tee():
        return True
    try:
        found = path.stat()
        return any(os.path.samestat(found, os.fstat(stream)) for stream in (1, 2))
    except OSError:  # a broken link, or a closed stream
        return False
