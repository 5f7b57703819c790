"""Put the outputs of runs at their usual paths. Nothing else in quorumlab writes there.

Runs work in private copies, but users expect `out.csv` in their folder, as after a plain loop. Delivery
puts it there, under three rules: each output arrives once, each file is whole at any moment, and no work
of the user's is lost. The driver delivers, and workers never do. One process and one lock are then enough
for every executor, also for a cluster whose nodes do not share the user's folder.

The order of events, for one run:

1. The driver stores the run's files under `run_files/`, and marks them as pending (`pending.py`).
2. The ledger gets the result. Only then `Delivery.deliver` starts, so a failed run delivers nothing.
3. `_is_due` leaves an output out if writing could do harm: the user's file is write-protected, is an open
   database, or lies behind a link. The output stays in the workspace, and a warning says why.
4. `_make_way` looks at the file that would be replaced. An earlier output is simply replaced. A file of
   the user's is first kept under `replaced/`. One that the user has changed since the run began stays.
5. `placing.py` writes the file, or appends the run's part. Before the file appears, `_remember` records
   that it is an output (`written.py`).

Each step is announced in a journal before it is taken. If the command is killed, the next delivery reads
that journal and completes the work, without appending a row twice.

For example, the user has an `out.csv` of their own, and two runs each write `out.csv` and append a row to
`log.csv`. Afterwards the folder has the `out.csv` of the run that was delivered last, and a `log.csv` with
both rows. The user's old file is in `workspace/replaced/`, and each run's own is in `workspace/run_files/`.

Deletions, changed modes and changed links are never delivered, because a wrong guess would destroy
data, and a leftover file destroys none.
"""

from __future__ import annotations

import errno
import os
import shutil
import stat
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.model_interface.outputs import MAX_SMALL_BYTES, Output, Outputs
from quorumlab.sim_core.system.machine.fault_points import fault_point
from quorumlab.sim_core.system.machine.files import reason_for, sync_file
from quorumlab.sim_core.text.messages import listed
from quorumlab.sim_core.versions.delivering.databases import (
    database_of,
    is_open_database,
    unclosed_databases,
)
from quorumlab.sim_core.versions.delivering.pending import DeliveryRecord
from quorumlab.sim_core.versions.delivering.placing import (
    ChangedMeanwhile,
    append,
    copy_from,
    position_after,
    repeated_header,
    replacing,
    sha256_after,
)
from quorumlab.sim_core.versions.fingerprints import fingerprint, sha256_of
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.private_copy.stamps import Stamp, stamp_of
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.written import ANY_CONTENT, LINK, SETTLED, WrittenFiles

MAX_LARGE_BYTES = 2**30
"""Size of the large outputs of one command that the workspace keeps although they are delivered."""
EXTENDED = "extended "
"""Marks the hash of a user's file to which quorumlab has only added."""
FOLDER = "folder"
"""Stands for the content of a folder."""
RETRIED = (errno.ENOSPC, errno.EDQUOT, errno.EIO)
"""After these errors of the disk, the outputs stay pending, so that a later command delivers them."""

CHANGED = "your file changed while the run was in progress"
PROTECTED = "it is write-protected"
NOT_A_FILE = "a link or another kind of entry is already at that path"
IN_USE = "the database is open, or was not closed"
NO_FOLDER = "the project's folder is gone"
LOST = "it was removed from the workspace"


class _Left(Exception):
    """An output is not delivered, for the reason given."""


@dataclass(frozen=True)
class _Run:
    """The outputs of one run, and where they are."""

    name: str
    outputs: Outputs
    files: Path
    """The folder with their content."""
    only_missing: bool = False
    appended: dict[str, tuple[int, int] | None] = field(default_factory=dict)
    """What an interrupted delivery was appending: the file's size and the position in the output.
    None if it has ended."""


class Delivery:
    """The deliveries of one command, and what the user must know about them."""

    def __init__(self, workspace: Path) -> None:
        self._workspace = workspace
        self._store = VersionStore(workspace)
        self._version = cache(self._store.version)
        self._start = cache(lambda name: self._store.start_of(self._version(name)))
        self._root = cache(lambda name: self._store.root_of(self._version(name)))
        self._written = cache(partial(WrittenFiles, self._store.workspace))
        self.record = DeliveryRecord(workspace)
        self._began_ns = time.time_ns()
        self._room = MAX_LARGE_BYTES
        self._placed: dict[Path, str] = {}
        self._left: dict[str, dict[str, None]] = defaultdict(dict)
        self._replaced: dict[str, None] = {}
        self._overwritten: dict[str, None] = {}
        self._not_kept: dict[str, None] = {}
        self._growing: dict[Path, tuple[WrittenFiles, str, str | None]] = {}

    def deliver(self, run: str, *, is_last: bool = True) -> None:
        """Deliver the pending outputs of a run whose result is in the ledger.

        Without `is_last`, other runs are still to come, and outputs that they need stay pending.

        Raises:
            FileWriteError: the disk is full. The outputs stay pending.
        """
        with self.record.locked():
            self._complete_interrupted()
            outputs = self.record.pending(run)
            if outputs and (is_last or not any(output.waits for output in outputs.entries)):
                self._deliver(_Run(run, outputs, self._workspace / "run_files" / run))

    def deliver_missing(self, run: str, outputs: Outputs, files: Path) -> None:
        """Deliver those outputs of a repeated run that the user's folder lacks.

        Raises:
            FileWriteError: the disk is full.
        """
        with self.record.locked():
            self._complete_interrupted()
            if self.record.pending(run) is None:  # or its rows would be appended twice
                self._deliver(_Run(run, outputs, files, only_missing=True))

    def settle(self) -> None:
        """Record what the files hold that runs looked for and then appended to.

        By hand, those runs would have seen the user's edits, so a later edit makes an input.

        Raises:
            FileWriteError: the disk is full.
        """
        for path, (record, name, replaced) in self._growing.items():
            record.add_output(name, SETTLED + fingerprint(path), replaced)

    def warnings(self) -> Iterator[str]:
        """Yield a sentence for each thing that went otherwise than in a plain loop."""
        kept = f"Each run's own files are in {self._workspace / 'run_files'}"
        for reason, names in self._left.items():
            where = "" if reason == LOST else kept
            yield f"Not delivered, because {reason}: {listed([*names])}. {where}"
        if self._replaced:
            yield (
                f"Outputs replaced your {listed([*self._replaced])}. "
                f"The old content is in {self._workspace / 'replaced'}/"
            )
        if self._not_kept:
            yield (
                f"The workspace keeps only {MAX_LARGE_BYTES >> 30} GiB of a command's large outputs. "
                f"{listed([*self._not_kept])}: only your folder has the later outputs. If several "
                "runs wrote the same file, only the last version remains"
            )

    def notes(self) -> Iterator[str]:
        """Yield what went as in a plain loop, and is still worth knowing."""
        if shared := [name for name in self._overwritten if name not in self._not_kept]:
            yield (
                f"Several runs wrote {listed(shared)}, so your folder has only the last run's "
                "version. "
                f"Each run's own files are in {self._workspace / 'run_files'}"
            )

    def _complete_interrupted(self) -> None:
        """Finish the delivery of a process that was stopped, before another delivery changes its files."""
        if not (steps := self.record.announced()):
            return
        for path in self.record.temporary_files():
            path.unlink()
        name = next((step[1] for step in steps if step[0] == "run"), None)
        if name is not None and (outputs := self.record.pending(name)):
            appended = {step[1]: tuple(step[2:]) or None for step in steps if step[0] == "append"}
            self._deliver(
                _Run(name, outputs, self._workspace / "run_files" / name, False, appended)
            )
        self.record.end()

    def _deliver(self, run: _Run) -> None:
        start = self._start(run.outputs.version)
        delivered = []
        path = start
        unclosed = unclosed_databases(run.outputs, start)
        try:
            fault_point("deliver.begin")
            self.record.announce("replay" if run.only_missing else "run", run.name)
            for output in run.outputs.entries:
                path = absolute(output.name, start)
                fault_point("deliver.file")
                try:
                    if self._is_due(run, output, path, unclosed):
                        self._place(run, output, path)
                        fault_point("deliver.written")
                    delivered.append(output)
                except _Left as left:
                    self._left[str(left)][output.name] = None
                except ChangedMeanwhile:
                    self._left[CHANGED][output.name] = None
                except OSError as error:
                    if error.errno in RETRIED:
                        raise
                    self._left[f"writing failed ({reason_for(error)})"][output.name] = None
            fault_point("deliver.end")
            if not run.only_missing:
                self.record.finish(run.name)
                self._limit_size(run, delivered)
            self.record.end()
        except OSError as error:
            raise FileWriteError(place=path, reason=error.strerror or error) from error

    def _is_due(self, run: _Run, output: Output, path: Path, unclosed: set[Path]) -> bool:
        """Return whether an output has anything to write.

        Raises:
            _Left: it has, but that could do harm.
        """
        found = stamp_of(path)
        database = database_of(output, run.outputs, path)
        if output.is_unchanged or (run.only_missing and found is not None):
            return False
        if (database or path) in unclosed:
            raise _Left(IN_USE)
        if database is not None:  # it holds nothing that the database lacks
            return False
        if not self._start(run.outputs.version).is_dir():
            raise _Left(NO_FOLDER)
        is_kind = {"folder": stat.S_ISDIR, "link": stat.S_ISLNK}.get(output.kind, stat.S_ISREG)
        # The run wrote into a real folder of its copy. A link here would lead to some other place.
        if os.path.realpath(path.parent) != str(path.parent) or (found and not is_kind(found.mode)):
            raise _Left(NOT_A_FILE)
        if output.kind == "folder":
            return found is None
        if (
            found is not None
            and output.kind != "appended"
            and _content_at(path) == _content_of(output)
        ):
            self._remember(run, output, path)
            return False
        if is_open_database(path):
            raise _Left(IN_USE)
        is_writable = found is None or (found.mode & 0o222 and os.access(path, os.W_OK))
        if output.has_content and not is_writable:
            raise _Left(PROTECTED)
        if output.has_content and not (run.files / output.stored_name).is_file():
            raise _Left(LOST)
        return True

    def _place(self, run: _Run, output: Output, path: Path) -> None:
        found = stamp_of(path)
        source = run.files / output.stored_name
        path.parent.mkdir(parents=True, exist_ok=True)
        if output.kind == "folder":
            self.record.note_placed(path, FOLDER)
            path.mkdir(exist_ok=True)
            path.chmod(output.mode | 0o700 | path.stat().st_mode & stat.S_ISGID)
            return
        if output.kind == "appended" and found is not None:
            self._append(run, output, path)
            return
        if found is not None:
            self._make_way(output, path, found)
        if output.kind == "appended":
            self.record.announce("append", str(path), 0, 0)
        with replacing(path, found, self.record) as temporary:
            if output.kind == "link":
                temporary.symlink_to(output.target)
            else:
                copy_from(source, 0, temporary)
                temporary.chmod(output.mode)
            self._remember(run, output, path)
        if output.kind == "appended":
            self.record.announce("append", str(path))

    def _make_way(self, output: Output, path: Path, found: Stamp) -> None:
        """Keep what an output is about to replace, unless quorumlab has put it there.

        Raises:
            _Left: somebody has changed it since the run began.
        """
        content = _content_at(path)
        if self._placed.get(path) == content:
            self._overwritten[output.name] = None
            return
        is_ours = self.record.has_placed(path, content)
        if is_ours and (
            not output.was_looked_for or output.before is not None or output.kind == "link"
        ):
            return  # otherwise the model would have seen it by hand, and might have added to it
        if output.kind == "link":
            raise _Left(NOT_A_FILE)
        # If the run found no file here, as with a hidden output, only the time can show a later edit.
        is_as_found = (
            content == output.before if output.before else found.changed_ns < self._began_ns
        )
        if not is_ours and not is_as_found:
            raise _Left(CHANGED)
        kept = self._workspace / "replaced" / content[:12] / path.name
        kept.parent.mkdir(parents=True, exist_ok=True)
        with replacing(kept, stamp_of(kept), self.record) as temporary:
            shutil.copy2(path, temporary)
            sync_file(temporary)
        self._replaced[output.name] = None

    def _append(self, run: _Run, output: Output, path: Path) -> None:
        source = run.files / output.stored_name
        if str(path) not in run.appended:
            begin = repeated_header(output, source, path)
        elif (interrupted := run.appended[str(path)]) is not None:
            begin = position_after(source, interrupted[1], path, interrupted[0])
        else:
            return
        self._remember(run, output, path)
        if begin < output.size:
            if output.hiding == "never":
                self.record.note_placed(path, EXTENDED + sha256_after(source, begin, path))
            append(source, begin, path, self.record)
        self.record.announce("append", str(path))

    def _remember(self, run: _Run, output: Output, path: Path) -> None:
        """Record an output before it appears, so that it never counts as a new input of the model."""
        if output.kind != "appended":
            self._placed[path] = _content_of(output)
            self.record.note_placed(path, _content_of(output))
        version = self._version(run.outputs.version)
        root = self._root(run.outputs.version)
        if output.hiding == "never" or not path.is_relative_to(root):
            return
        name = path.relative_to(root).as_posix()
        content = _content_of(output)
        if output.hiding == "always":
            content = ANY_CONTENT
        elif path.suffix == ".py" and output.has_content:
            # `History` compares fingerprints, and that of a Python file is not the hash of its bytes.
            content = fingerprint(run.files / output.stored_name)
        record = self._written(run.outputs.writer)
        replaced = version.meanings.get(name)
        record.add_output(name, content, replaced)
        if output.kind == "appended" and output.was_looked_for:
            self._growing[path] = record, name, replaced

    def _limit_size(self, run: _Run, delivered: list[Output]) -> None:
        """Remove delivered outputs from the workspace once this command has kept many large ones."""
        n_bytes = 0
        for output in sorted(delivered, key=lambda each: each.size):
            n_bytes += output.size
            if n_bytes > MAX_SMALL_BYTES and not output.is_unchanged:
                self._room -= output.size
                if self._room < 0:
                    (run.files / output.stored_name).unlink(missing_ok=True)
                    self._not_kept[output.name] = None


def is_delivered(record: DeliveryRecord, path: Path) -> bool:
    """Return whether a delivery has made a folder, or has left a file or link as it is."""
    if not (path.is_symlink() or path.is_file()):
        return path.is_dir() and record.has_placed(path, FOLDER)
    content = _content_at(path)
    return record.has_placed(path, content) or record.has_placed(path, EXTENDED + content)


def _content_of(output: Output) -> str:
    return LINK + output.target if output.kind == "link" else output.sha256


def _content_at(path: Path) -> str:
    return LINK + str(path.readlink()) if path.is_symlink() else sha256_of(path)
