"""What a run has printed and written: keep it with the run, and put files where the model meant them."""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import time
import uuid
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import FileWriteError, ModelFailed
from quorumlab.sim_core.messages import listed
from quorumlab.sim_core.models.external.pool import Host
from quorumlab.sim_core.models.external.resuming import Saved
from quorumlab.sim_core.runs.run_files import PRINTED, WRITTEN
from quorumlab.sim_core.versions.conflicts import collisions, missed_outputs, replaces_unseen
from quorumlab.sim_core.versions.fingerprints import fingerprint
from quorumlab.sim_core.versions.manifest import Opened, RunInputs
from quorumlab.sim_core.versions.mentions import absolute

MAX_PRINTED_BYTES = 2**18
MAX_KEPT_BYTES = 16 * 2**20
"""Most that is kept of one run's files. The smallest come first."""
TOO_LARGE = (
    f"Only {MAX_KEPT_BYTES >> 20} MiB of each run's files are kept in the workspace. "
    "Larger ones are only where the model wrote them, so give each run's file its own name."
)


def files_to_keep(
    printed: bytes, tables: Mapping[str, str], written: Mapping[str, Path]
) -> tuple[dict[str, bytes], list[str]]:
    """Return a run's files by their names in the workspace, and warnings.

    `written` has the run's private files, by their path from the folder in which it started.
    """
    files = {PRINTED: printed} if printed else {}
    room, warnings = MAX_KEPT_BYTES, []
    for name, path in sorted(written.items(), key=lambda item: item[1].stat().st_size):
        if path.stat().st_size > room:
            warnings.append(TOO_LARGE)
            break
        parts = ["_parent_" if part == ".." else part for part in Path(name).parts]
        files["/".join([WRITTEN, *parts])] = content = path.read_bytes()
        room -= len(content)
    for name, text in tables.items():
        if len(text) > room:
            warnings.append(
                f"{name} is not kept: a run's files may take {MAX_KEPT_BYTES >> 20} MiB."
            )
        else:
            files[name] = text.encode(errors="replace")
            room -= len(text)
    return files, warnings


def deliver(private: Path, original: Path) -> None:
    """Copy a file that a run wrote to its place in the user's folder, whole or not at all.

    Raises:
        FileWriteError: the folder cannot be written.
    """
    temporary = original.resolve().with_name(f".quorumlab-{uuid.uuid4().hex}")
    try:
        temporary.parent.mkdir(parents=True, exist_ok=True)
        try:
            shutil.copy(private, temporary)
            temporary.replace(original.resolve())
        finally:
            temporary.unlink(missing_ok=True)
    except OSError as error:
        raise FileWriteError(place=original, reason=error.strerror or error) from error


def deliver_appended(private: Path, original: Path, begin: int, end: int) -> None:
    """Add the bytes that a run appended to a file to the user's file, which keeps what it has.

    Raises:
        FileWriteError: the folder cannot be written.
    """
    try:
        original.parent.mkdir(parents=True, exist_ok=True)
        with private.open("rb") as source, original.open("a+b") as target:
            fcntl.flock(target, fcntl.LOCK_EX)
            target.seek(0)
            header = target.readline() if original.suffix in (".csv", ".tsv") else b""
            source.seek(begin)
            added = source.read(max(0, end - begin))
            # Each run finds no file, and may write the names of the columns again.
            is_header = begin == 0 and not re.search(rb"(^|[,;\t])[ \"]*-?\d", header)
            target.write(added.removeprefix(header) if is_header else added)
    except OSError as error:
        raise FileWriteError(place=original, reason=error.strerror or error) from error


class RunFolder:
    """The files that one run reads and writes in its host's copy of the project."""

    def __init__(self, host: Host, parameters: Any, saved: Saved, *, delivers: bool) -> None:
        """Look at the named inputs, before the run starts or resumes.

        Raises:
            ModelFailed: an input has changed since the checkpoint.
        """
        self._host, self._checkout = host, host.checkout
        self._began_ns = time.time_ns()
        self._inputs = RunInputs(host.checkout, parameters, host.expected)
        self._delivers = delivers and os.access(host.checkout.project, os.W_OK)
        self.manifest, self.appended = dict(saved.inputs), dict(saved.appended)
        start = host.checkout.start
        if names := [
            n for n, was in saved.inputs.items() if fingerprint(absolute(n, start)) != was
        ]:
            raise ModelFailed(
                f"{listed(names)} has changed since this run's checkpoint. Restore it, or start "
                "anew with quorumlab run ... fresh=true"
            )

    def at_checkpoint(self, opened: Opened) -> None:
        """Note the inputs so far, and pass on what was appended."""
        opened = replace(opened, missed=(), listed=())  # the run may still write there
        self.manifest |= self._inputs.manifest(opened, ())
        if self._delivers:
            for path, size in opened.appended.items():
                if self._checkout.is_private(Path(path)) and self._is_extended(Path(path)):
                    self._append(Path(path), size)
            self._inputs.record_files(opened, (), self._host.written)

    def at_end(
        self, opened: Opened, *, may_write: bool = True
    ) -> tuple[dict[str, Path], list[str]]:
        """Copy the run's files to the project. Return them by name, and warnings about its inputs."""
        changes = []
        if may_write:
            changes = self._checkout.changes()
            self._host.is_clean = self._checkout.was_untouched
        if not changes and not self.manifest and self._inputs.is_covered(opened):
            if self._delivers:
                self._inputs.record_covered(opened, self._host.written)
            return {}, []
        unread = set(filter(self._checkout.is_overwritten_unread, changes))
        self.manifest |= self._inputs.manifest(opened, changes)
        warnings = self._inputs.warnings(self.manifest)
        warnings += missed_outputs(self._checkout, opened)
        warnings += collisions(self._checkout, opened, self._began_ns)
        if self._delivers:
            for path in changes:
                if str(path) in opened.appended and self._is_extended(path):
                    self._append(path, path.stat().st_size)
                else:
                    if replaces_unseen(self._checkout, opened, path):
                        warnings.append(self._set_aside(self._checkout.original(path)))
                    deliver(path, self._checkout.original(path))
            self._inputs.record_files(opened, changes, self._host.written, unread)
        return {os.path.relpath(path, self._checkout.cwd): path for path in changes}, warnings

    def _set_aside(self, original: Path) -> str:
        folder = self._host.store.workspace / "replaced" / fingerprint(original)[:12]
        deliver(original, folder / original.name)
        return (
            f"Runs replaced files like {re.sub('[0-9]+', '*', original.name)} without seeing what you or earlier runs had put there. "
            "That content is kept in replaced/ in the workspace."
        )

    def _is_extended(self, path: Path) -> bool:
        """Return whether the run has added to a file, and not removed it first."""
        is_begun = os.path.relpath(path, self._checkout.cwd) in self.appended
        return is_begun or self._checkout.keeps_beginning(path)

    def _append(self, path: Path, size: int) -> None:
        name = os.path.relpath(path, self._checkout.cwd)
        begin = self.appended.get(name, self._checkout.first_size(path))
        deliver_appended(path, self._checkout.original(path), begin, size)
        self.appended[name] = max(begin, size)
