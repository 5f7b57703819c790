"""Write to the user's files so that each is whole at any moment. Only `delivery.py` decides to write.

A new content goes into a temporary file beside the old one, and is then renamed over it. A small addition
is appended in place instead, because a rename would cut off a program that has the file open, and because
copying a long log for each row would be slow. If that addition fails, the file is cut back to its size.

Hashing such a log after each row would take quadratic time too. So `delivery.py` hashes a file that
runs append to only once, when the command ends.
"""

from __future__ import annotations

import codecs
import os
import re
import shutil
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from quorumlab.sim_core.hashing import sha256_of_streams
from quorumlab.sim_core.model_interface.outputs import Output
from quorumlab.sim_core.system.machine import locks
from quorumlab.sim_core.system.machine.fault_points import fault_point
from quorumlab.sim_core.system.machine.files import NO_FOLLOW, copy_owner, replace, sync_file
from quorumlab.sim_core.versions.delivering.pending import DeliveryRecord
from quorumlab.sim_core.versions.fingerprints import TEMPORARY, sha256_of_part
from quorumlab.sim_core.versions.private_copy.stamps import Stamp, stamp_of

NUMBER = re.compile(rb'(^|[,;\t])[ "]*-?\d')
"""A cell that begins with a number."""
MAX_WRITTEN_AT_ONCE = 2**20
COPIED_PER_BYTE = 16
"""A larger addition goes into a copy of the file, unless that file is this many times as large."""


class ChangedMeanwhile(Exception):
    """Somebody has changed a file while its successor was being written."""


@contextmanager
def replacing(path: Path, expected: Stamp | None, record: DeliveryRecord) -> Iterator[Path]:
    """Yield a temporary path, which takes the place of `path` after the block.

    It gets the mode, group and attributes of a file that it replaces.

    Raises:
        ChangedMeanwhile: the path no longer has the expected stamp.
    """
    temporary = path.with_name(f"{TEMPORARY}{uuid.uuid4().hex}")
    record.announce("temporary", str(temporary))
    try:
        yield temporary
        if expected is not None and not temporary.is_symlink():
            _take_over(path, temporary)
        fault_point("deliver.write")
        if stamp_of(path) != expected:
            raise ChangedMeanwhile
        replace(temporary, path)
    finally:
        temporary.unlink(missing_ok=True)


def _take_over(path: Path, temporary: Path) -> None:
    """Give a new file what the old one has apart from its content."""
    sync_file(temporary)
    with suppress(FileNotFoundError):  # the caller notices that
        copy_owner(path.stat(), temporary)
        shutil.copystat(path, temporary)
        os.utime(temporary)


def copy_from(source: Path, begin: int, target: Path) -> None:
    """Append a file's content from a position on to another file, which only its owner can read."""
    target.touch(0o600)
    with source.open("rb") as content, target.open("ab") as file:
        content.seek(begin)
        shutil.copyfileobj(content, file, MAX_WRITTEN_AT_ONCE)


def append(source: Path, begin: int, path: Path, record: DeliveryRecord) -> None:
    """Add a file's content from a position on to the user's file, or leave that as it is.

    Small parts are added in place, so that other programs can go on writing to the file.

    Raises:
        ChangedMeanwhile: somebody has changed it while a large part was being added.
    """
    with open(os.open(path, os.O_WRONLY | os.O_APPEND | NO_FOLLOW), "ab", 0) as file:
        locks.lock(file)
        size = os.fstat(file.fileno()).st_size
        n_added = source.stat().st_size - begin
        record.announce("append", str(path), size, begin)
        if n_added > max(MAX_WRITTEN_AT_ONCE, size / COPIED_PER_BYTE):
            with replacing(path, stamp_of(path), record) as temporary:
                copy_from(path, 0, temporary)
                copy_from(source, begin, temporary)
            return
        fault_point("deliver.write")
        try:
            with source.open("rb") as content:
                content.seek(begin)
                rest = memoryview(content.read())
            while rest:
                rest = rest[file.write(rest) :]
        except BaseException:
            file.truncate(size)
            raise


def sha256_after(source: Path, begin: int, path: Path) -> str:
    """Return the hash that a file will have after `append`."""
    with path.open("rb") as file, source.open("rb") as added:
        added.seek(begin)
        return sha256_of_streams(file, added)


def position_after(source: Path, begin: int, path: Path, size: int) -> int:
    """Return from where a file is still to be added, after an interrupted `append` at a size."""
    n_added = min(path.stat().st_size - size, source.stat().st_size - begin)
    if n_added > 0 and sha256_of_part(path, size, n_added) == sha256_of_part(
        source, begin, n_added
    ):
        return begin + n_added
    return begin


def repeated_header(output: Output, source: Path, path: Path) -> int:
    """Return how many bytes at the start of a run's addition repeat the header of the user's file.

    Each run finds no file in its private copy, so it writes the header that a plain loop writes once.
    A header is a byte order mark, or a line of names. In a table, numbers below that line are evidence
    enough. In another file, the line may be a real row, such as "start" in a log. There it is dropped
    only if the run has asked whether the file exists.
    """
    with source.open("rb") as added, path.open("rb") as file:
        first = added.readline()
        second = added.readline()
        existing = file.readline()
    if not existing or output.before is not None:
        return 0
    is_names = (
        first == existing
        and first != second
        and not NUMBER.search(first.removeprefix(codecs.BOM_UTF8))
    )
    is_table = path.suffix in (".csv", ".tsv") and (not second or NUMBER.search(second))
    if is_names and (is_table or output.was_looked_for):
        return len(first)
    return len(codecs.BOM_UTF8) if first.startswith(codecs.BOM_UTF8) else 0
