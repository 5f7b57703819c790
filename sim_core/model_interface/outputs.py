"""What a run has left in its private copy of a project, on its way to the user's folder."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path, PurePath
from typing import Literal, NamedTuple

WRITTEN = "written"
"""The folder among a run's files that has the content of its outputs."""
MAX_SMALL_BYTES = 16 * 2**20
"""Up to this total size, a run's files travel with its result and are always kept. The smallest
files are chosen first."""


class FilePlace(NamedTuple):
    """Where content is, on the machine that executed a run: in a file, from byte `begin` to the end."""

    path: Path
    begin: int = 0


@dataclass(frozen=True)
class Output:
    """A file, folder or link that a run has made or changed."""

    name: str
    """The path, relative to the folder in which the run started."""
    kind: Literal["file", "appended", "folder", "link"]
    """The content of an `appended` file is only the part that the run has added."""
    mode: int = 0o644
    size: int = 0
    sha256: str = ""
    target: str = ""
    """Where a link leads."""
    before: str | None = None
    """The SHA-256 of the file that the run found at this path, if there was one."""
    hiding: Literal["never", "unchanged", "always"] = "unchanged"
    """When later runs do not see the file: never if it is also an input, while the user has not
    changed it, or always."""
    was_looked_for: bool = False
    """Whether the run would have noticed a file at this path."""
    waits: bool = False
    """Whether other runs still need the user's file as it is."""

    @property
    def stored_name(self) -> str:
        """The name of its content among the run's files.

        >>> Output("../out/a.csv", "file").stored_name
        'written/_parent_/out/a.csv'
        """
        parts = ("_parent_" if part == ".." else part for part in PurePath(self.name).parts)
        return "/".join([WRITTEN, *parts])

    @property
    def is_unchanged(self) -> bool:
        """Whether the run has left the content that it found."""
        return self.kind == "file" and self.sha256 == self.before

    @property
    def has_content(self) -> bool:
        """Whether the output has content among the run's files. Folders and links have none."""
        return self.kind in ("file", "appended")


@dataclass(frozen=True)
class Outputs:
    """All outputs of one run, folders before what is in them."""

    version: str
    """The id of the project's version that the run started from."""
    writer: str
    """The name of the model."""
    entries: tuple[Output, ...]
