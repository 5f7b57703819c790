"""What is in a folder at one moment. Links are recorded, and never followed."""

import gzip
import os
import stat
import zlib
from pathlib import Path
from typing import NamedTuple

SKIPPED = ("workspace", "__pycache__", ".git")


class Entry(NamedTuple):
    kind: str
    mode: int
    content: bytes
    """Of a link, its target. Of a gzip file, what it unpacks to, because its header has a time."""

    def __str__(self):
        shown = repr(self.content)
        if len(shown) > 100:
            shown = f"{shown[:45]}...{shown[-45:]} ({len(self.content)} bytes)"
        return f"{self.kind} {self.mode:o} {shown}"


def snapshot(top):
    """Return the entries below a folder, by their relative paths."""
    found, pending = {}, [top]
    while pending:
        for path in Path(pending.pop()).iterdir():
            if path.name not in SKIPPED:
                found[str(path).removeprefix(f"{top}/")] = entry = _entry(path)
                pending += [path] * (entry.kind == "folder")
    return found


def times(top, entries):
    """Return when each of the files among these entries was last written."""
    files = (name for name, entry in entries.items() if entry.kind == "file")
    return {name: (top / name).lstat().st_mtime_ns for name in files}


def _entry(path):
    mode = path.lstat().st_mode
    if stat.S_ISLNK(mode):
        return Entry("link", 0o777, os.fsencode(path.readlink()))
    if stat.S_ISDIR(mode):
        return Entry("folder", stat.S_IMODE(mode), b"")
    return Entry("file", stat.S_IMODE(mode), _unpacked(path.read_bytes()))


def _unpacked(content):
    if not content.startswith(b"\x1f\x8b"):
        return content
    try:
        return b"gzip of " + gzip.decompress(content)
    except EOFError, OSError, zlib.error:
        return b"truncated gzip"
