"""Store the small files of all runs in one SQLite file.

A folder for each run would cost more than a short run does. A file is identified by its run's
folder and its name in that folder, even if the folder does not exist: the table is
`file(folder, name, content)`. A workspace with a PostgreSQL ledger adds no files here, but may have
some from release 0.5.0.

Like a run's folder, the database is committed before the run's result. It is not part of the
ledger, because private tables would then travel with each copy of the ledger's rows.
"""

from __future__ import annotations

import io
import sqlite3
import threading
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from quorumlab.sim_core.errors import FileWriteError, WorkspaceError
from quorumlab.sim_core.system.machine.paths import sqlite_uri

if TYPE_CHECKING:
    from numpy.typing import NDArray

DATABASE = "small.db"
MAX_BYTES = 2**17
"""The maximum total size of one run's files. Above this size, plain files are just as fast."""
WAIT_SECONDS = 120.0
TABLE = """CREATE TABLE IF NOT EXISTS file (
    folder TEXT NOT NULL, name TEXT NOT NULL, content BLOB NOT NULL, PRIMARY KEY (folder, name))"""


class _Kept(threading.local):
    """A thread's connections by address, while it is in `many_reads`."""

    connections: dict[str, sqlite3.Connection] | None = None


_KEPT = _Kept()


@contextmanager
def many_reads() -> Iterator[None]:
    """Let this thread's reads share a connection, since opening one takes longer than reading a file.

    No lock is held between two reads, so other commands can still write.
    """
    outer = _KEPT.connections
    connections = dict[str, sqlite3.Connection]()
    _KEPT.connections = connections
    try:
        yield
    finally:
        _KEPT.connections = outer
        for connection in connections.values():
            connection.close()


class SmallFiles:
    """The database in `run_files`. It has no write-ahead log, so it works on a network drive."""

    def __init__(self, run_files: Path) -> None:
        self.path = run_files.absolute() / DATABASE

    def put(self, folders: Mapping[str, Mapping[str, bytes]]) -> None:
        """Replace the files of some folders, in one transaction.

        Raises:
            FileWriteError: the disk is full, or the database cannot be written.
        """
        rows = [(folder, *file) for folder, files in folders.items() for file in files.items()]
        if not rows and not (folders and self.path.exists()):
            return
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            with self._opened("rwc") as database, database:
                if not self.path.stat().st_size:
                    database.execute("PRAGMA auto_vacuum=FULL")  # so that `clean` frees the disk
                database.execute("PRAGMA secure_delete=ON")
                database.execute("BEGIN IMMEDIATE")
                database.execute(TABLE)
                database.executemany("DELETE FROM file WHERE folder = ?", zip(folders, strict=True))
                database.executemany("INSERT INTO file VALUES (?, ?, ?)", rows)
        except (OSError, sqlite3.OperationalError) as error:
            raise FileWriteError(place=self.path, reason=error) from error

    def remove(self, folders: Iterable[str]) -> None:
        """Delete the files of some folders."""
        self.put({folder: {} for folder in folders})

    def names(self, folder: str) -> list[str]:
        """Return the names of a folder's files."""
        return [name for (name,) in self._rows("SELECT name FROM file WHERE folder = ?", folder)]

    def read(self, folder: str, name: str) -> bytes | None:
        """Return a file's content, if it is here."""
        rows = self._rows("SELECT content FROM file WHERE folder = ? AND name = ?", folder, name)
        return rows[0][0] if rows else None

    def sizes(self) -> dict[str, int]:
        """Return the size of each folder in bytes."""
        return dict(self._rows("SELECT folder, sum(length(content)) FROM file GROUP BY folder"))

    def _rows(self, query: str, *values: str) -> list[Any]:
        if not self.path.exists():
            return []
        try:
            with self._opened("rw") as database:  # SQLite falls back to read-only access
                has_table = database.execute("SELECT 1 FROM sqlite_master").fetchall()
                return database.execute(query, values).fetchall() if has_table else []
        except sqlite3.OperationalError as error:
            raise WorkspaceError(f"{self.path} cannot be read: {error}") from error

    def _connection(self, mode: str) -> AbstractContextManager[sqlite3.Connection]:
        address = f"{sqlite_uri(self.path)}?mode={mode}"
        connect = partial(sqlite3.connect, address, timeout=WAIT_SECONDS, uri=True)
        kept = _KEPT.connections
        if kept is None:
            return closing(connect())
        if address not in kept:
            kept[address] = connect()
        return nullcontext(kept[address])

    @contextmanager
    def _opened(self, mode: str) -> Iterator[sqlite3.Connection]:
        try:
            with self._connection(mode) as database:
                yield database
        except sqlite3.OperationalError:
            raise
        except sqlite3.DatabaseError as error:
            raise WorkspaceError(
                f"{self.path} is damaged: {error}",
                advice="Copy it from a backup. Or move it away, and restore the tables of each "
                "experiment with quorumlab resume NAME",
            ) from error


class StoredFile(NamedTuple):
    """A file of a run: in its folder if it is there, and otherwise among the small files."""

    folder: Path
    name: str

    @property
    def path(self) -> Path:
        """The path that the file has when it is unpacked."""
        return self.folder / self.name

    def is_small(self) -> bool:
        """Return whether the file is among the small files. It may be unpacked as well."""
        return self.name in SmallFiles(self.folder.parent).names(self.folder.name)

    def exists(self) -> bool:
        """Return whether the file is in its folder or among the small files."""
        return self.path.is_file() or self.is_small()

    def read_bytes(self) -> bytes:
        """Return the file's content.

        Raises:
            OSError: the file is missing or cannot be read.
        """
        content = self._small()
        return self.path.read_bytes() if content is None else content

    def source(self) -> Any:
        """Return a path or a buffer that PyArrow can open."""
        import pyarrow as pa  # slow, and most runs have no tables

        content = self._small()
        return self.path if content is None else pa.BufferReader(content)

    def read_array(self, *, is_mapped: bool = False) -> NDArray[Any]:
        """Return the array in a file `.npy`. If it `is_mapped`, it is read only as it is used.

        Raises:
            OSError: the file is missing.
            ValueError: it is damaged, or holds pickles.
            EOFError: it is empty.
        """
        import numpy as np

        content = self._small()
        source = self.path if content is None else io.BytesIO(content)
        # With "c", a change of the array does not reach the file.
        mode: Literal["c"] | None = "c" if is_mapped and content is None else None
        array: NDArray[Any] = np.load(source, mode, allow_pickle=False)
        return array

    def _small(self) -> bytes | None:
        if self.path.is_file():
            return None
        return SmallFiles(self.folder.parent).read(self.folder.name, self.name)
