"""A private copy of a version, in which one process executes its runs one after the other."""

from __future__ import annotations

import fcntl
import os
import shutil
import tempfile
import time
import weakref
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from itertools import islice
from pathlib import Path

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.user_folders import private_folder
from quorumlab.sim_core.versions.fingerprints import CACHES, MAX_COPIED_BYTES, fingerprint
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.version import Version

MAX_NEIGHBOURS = 5_000
"""Most entries of a folder above the project that `..` leads to."""
MAX_LIVE_COPIES = 200
"""Most files that are copied from the project itself. Further ones are linked."""
LONG_AGO_NS = 10**18
"""The time given to folders, so that a change shows however coarse the clock is."""
Stamp = tuple[int, int, int]


class Checkout:
    """The files of a version, in folders that mirror those above the project.

    All else in these folders is linked, so `../data` leads where it does from the project.
    """

    def __init__(self, version: Version, store: VersionStore) -> None:
        """Write the copy to a temporary folder.

        Raises:
            WorkspaceError: the stored version is incomplete.
            FileWriteError: the temporary folder is full.
        """
        self.version, self._store = version, store
        self.top, lock = _new_folder()
        self.close = weakref.finalize(self, _remove, self.top, lock, os.getpid())
        self.project, self.start = store.root_of(version), store.start_of(version)
        self.root, self.cwd = self.mirrored(self.project), self.mirrored(self.start)
        self.covered = {str(self.root / name): name for name in version.files}
        """The names of the version's files, by their paths in the copy."""
        self.has_all_copies = all(file.is_copied for file in version.files.values())
        self._entries: dict[str, set[str]] = {}
        self._stamps: dict[str, Stamp | None] = {}
        self._from_import: dict[Path, bytes] = {}
        self._live_copies: set[Path] = set()
        self.was_untouched = False
        """Whether the last call of `changes` found nothing to undo."""
        self.differing: set[Path] = set()
        """Files that the workspace does not keep, and that had changed when they were copied here."""
        try:
            self._fill()
        except OSError as error:
            raise FileWriteError(place=self.top, reason=error.strerror) from error

    def mirrored(self, original: Path) -> Path:
        """Return the place of an absolute path in the copy."""
        return self.top / original.relative_to("/")

    def original(self, path: Path) -> Path:
        """Return the place outside that a path in the copy stands for."""
        return Path(str(path).removeprefix(str(self.top)) or "/")

    def path_of(self, frozen: Path) -> Path:
        """Return the copy of a file, given its absolute path when the version was made."""
        return Path(os.path.normpath(self.root / os.path.relpath(frozen, self.version.root)))

    def as_original(self, text: str) -> str:
        """Return a message with the user's own paths."""
        return text.replace(str(self.top), "")

    def changes(self) -> list[Path]:
        """Return the files that were created or changed since the last `reset`."""
        files: list[Path] = []
        touched = list(self._touched())
        self.was_untouched = not touched
        for path in touched:
            if path.is_dir() and not path.is_symlink():
                files += [p for p in path.rglob("*") if CACHES.isdisjoint(p.parts)]
            else:
                files.append(path)
        return sorted({path for path in files if path.is_file() and not path.is_symlink()})

    def is_private(self, path: Path) -> bool:
        """Return whether a file is in the copy, and no link leads from there to the user's own."""
        return path.is_file() and path.resolve().is_relative_to(self.top)

    def first_size(self, path: Path) -> int:
        """Return the size that a file had when the run began."""
        stamp = self._stamps.get(str(path))
        return 0 if stamp is None else stamp[1]

    def keeps_beginning(self, path: Path) -> bool:
        """Return whether a file still starts with what it had when the run began."""
        size, file = self.first_size(path), self.version.files.get(self.covered.get(str(path), ""))
        if not size or path in self._from_import or not self.original(path).is_file():
            return True
        with path.open("rb") as now, self.original(path).open("rb") as live:
            first = self._store.content(file.sha256) if file and file.is_copied else live.read(size)
            return now.read(size) == first

    def is_overwritten_unread(self, path: Path) -> bool:
        """Return whether a changed file owes nothing to its old content. Ask before reading it."""
        found = path.stat()
        if found.st_atime_ns != LONG_AGO_NS or not self._records_reading:
            return False
        return found.st_size <= self.first_size(path) or not self.keeps_beginning(path)

    @cached_property
    def _records_reading(self) -> bool:
        """Whether the file system keeps access times, which show the reading of any program."""
        with tempfile.TemporaryFile(dir=self.top, buffering=0) as file:
            file.write(b"x")
            os.utime(file.fileno(), ns=(LONG_AGO_NS, time.time_ns()))
            os.pread(file.fileno(), 1, 0)
            return os.fstat(file.fileno()).st_atime_ns != LONG_AGO_NS

    def settle(self) -> None:
        """Let every run start with what importing the model has written."""
        self._from_import |= {path: path.read_bytes() for path in self.changes()}
        self._remember()

    def reset(self) -> None:
        """Undo what a run has done to the copy."""
        for path in sorted(set(self._touched())):
            if path.is_dir() and not path.is_symlink():
                shutil.rmtree(path)
            elif path not in self._from_import:  # the model may hold it open
                path.unlink(missing_ok=True)
            if path.name in self._entries[str(path.parent)]:
                self._restore(path)

    def _restore(self, path: Path) -> None:
        if str(path) in self._entries:
            path.mkdir()
            for name in self._entries[str(path)]:
                self._restore(path / name)
            self._mark_unchanged(str(path))
        else:
            self._place(path)
            self._stamps[str(path)] = _stamp(str(path))

    def _fill(self) -> None:
        version = self.version
        for folder in (self.cwd, self.root, *(self.root / name for name in version.folders)):
            folder.mkdir(parents=True, exist_ok=True)
        for name in (*version.files, *version.others):
            self._place(self.root / name)
        for folder in {self.cwd, *self.cwd.parents, *self.root.parents}:
            if folder.is_relative_to(self.top) and not folder.is_relative_to(self.root):
                for name in _neighbours(self.original(folder)):
                    self._place(folder / name)
        self._remember()

    def _place(self, path: Path) -> None:
        """Create one entry. Small files are copies, so that a run can overwrite them in private."""
        original, is_inside = self.original(path), path.is_relative_to(self.root)
        file = self.version.files.get(str(path.relative_to(self.root))) if is_inside else None
        if path in self._from_import:
            path.write_bytes(self._from_import[path])
            os.utime(path, ns=(LONG_AGO_NS, LONG_AGO_NS))
        elif file is not None and file.is_copied:
            path.write_bytes(self._store.content(file.sha256))
            path.chmod(0o755 if file.is_executable else 0o644)
            os.utime(path, ns=(LONG_AGO_NS, file.modified_ns))
        elif os.path.lexists(path) or not os.path.lexists(original):
            return
        elif (is_inside or path.parent == self.cwd) and self._may_copy(original):
            shutil.copy2(original, path)
            self._live_copies.add(original)
            if file is not None and fingerprint(path) != file.meaning:
                self.differing.add(path)
            os.utime(path, ns=(LONG_AGO_NS, path.stat().st_mtime_ns))
        else:
            path.symlink_to(original)

    def _may_copy(self, original: Path) -> bool:
        has_room = original in self._live_copies or len(self._live_copies) < MAX_LIVE_COPIES
        is_readable = os.path.isfile(original) and os.access(original, os.R_OK)
        is_hidden = original.name.startswith(".")  # may hold secrets
        return (
            has_room
            and is_readable
            and not is_hidden
            and original.stat().st_size <= MAX_COPIED_BYTES
        )

    def _remember(self) -> None:
        pending = [str(self.top)]
        while pending:
            folder = pending.pop()
            entries = [entry for entry in os.scandir(folder) if entry.name not in CACHES]
            self._entries[folder] = {entry.name for entry in entries}
            self._mark_unchanged(folder)
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    pending.append(entry.path)
                elif not entry.is_symlink():
                    self._stamps[entry.path] = _stamp(entry.path)

    def _mark_unchanged(self, folder: str) -> None:
        os.utime(folder, ns=(LONG_AGO_NS, LONG_AGO_NS))
        self._stamps[folder] = _stamp(folder)

    def _touched(self) -> Iterator[Path]:
        """Yield what is new, changed or gone. Only folders whose time has changed are listed."""
        for path in [path for path, was in self._stamps.items() if _stamp(path) != was]:
            if os.path.realpath(os.path.dirname(path)) != os.path.dirname(path):
                continue  # a folder above it has become a link, and leads to the user's files
            if path not in self._entries or os.path.islink(path) or not os.path.isdir(path):
                yield Path(path)
                continue
            entries = [entry for entry in os.scandir(path) if entry.name not in CACHES]
            names = {entry.name for entry in entries} ^ self._entries[path]
            names |= {e.name for e in entries if not e.is_symlink() and e.path not in self._stamps}
            yield from (Path(path, name) for name in names)
            if not names:
                self._mark_unchanged(path)


def outdated(version: Version, root: Path, skipped: Iterable[Path] = ()) -> list[str]:
    """Return the files of a version that were only hashed, and are different in `root`."""
    hashed = {name: file.meaning for name, file in version.files.items() if not file.is_copied}
    others = set(skipped)
    return [
        n for n, was in hashed.items() if root / n not in others and fingerprint(root / n) != was
    ]


def _stamp(path: str) -> Stamp | None:
    try:
        found = os.lstat(path)
    except (FileNotFoundError, NotADirectoryError):
        return None
    return found.st_ino, found.st_size, found.st_mtime_ns


def _neighbours(folder: Path) -> list[str]:
    try:
        with os.scandir(folder) as entries:
            return [entry.name for entry in islice(entries, MAX_NEIGHBOURS)]
    except (FileNotFoundError, PermissionError):  # another machine, or a folder such as /home
        return []


def _new_folder() -> tuple[Path, int]:
    """Return a new folder and the lock that shows it is in use. Remove those of dead processes."""
    parent = private_folder().resolve() / "checkouts"
    parent.mkdir(exist_ok=True)
    for other in parent.iterdir():
        with suppress(BlockingIOError, FileNotFoundError):  # in use, or just removed
            if other.stat().st_ctime < time.time() - 60:  # a new one is not locked yet
                _remove(other, _lock(other), os.getpid())
    folder = Path(tempfile.mkdtemp(prefix="copy-", dir=parent))
    return folder, _lock(folder)


def _lock(folder: Path) -> int:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        os.close(descriptor)
        raise
    return descriptor


def _remove(folder: Path, lock: int, owner: int) -> None:
    if os.getpid() == owner:  # and not a fork of it
        shutil.rmtree(folder, ignore_errors=True)  # the next process removes what stays
    os.close(lock)
