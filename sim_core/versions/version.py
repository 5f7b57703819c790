"""A project's files at one moment, and how two such versions differ."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from pathlib import Path
from typing import Annotated

from pydantic import AfterValidator, Field

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.schema import Frozen


def _inside(name: str) -> str:
    if Path(name).is_absolute() or ".." in Path(name).parts:
        raise ValueError("leads out of the project")
    return name


Inside = Annotated[str, AfterValidator(_inside)]
"""A path relative to the project."""


class File(Frozen):
    """A file that a version covers."""

    sha256: str = Field(pattern=r"^[0-9a-f]{64}$")
    meaning: str
    """Hash of what can affect a result: for Python, the code without comments and docstrings."""
    is_copied: bool
    """Whether the workspace keeps its content."""
    is_executable: bool = False
    modified_ns: int = 0
    """Restored in copies, for build tools that compare times."""


class Version(Frozen):
    """The code, data and libraries that a model runs with."""

    root: Path
    """The folder that was frozen."""
    start: Path
    """The model's working folder: `root`, unless the model lies outside the user's project."""
    workspace: Path
    """Where the workspace was. If it has moved, the project may have moved with it."""
    files: dict[Inside, File]
    folders: tuple[Inside, ...] = ()
    others: tuple[Inside, ...] = ()
    """Files and folders that are not covered. Runs see them as they are now."""
    outputs: dict[Inside, str | None] = Field(default_factory=dict)
    """Files that the model wrote, hidden from runs, with the meaning of the file that each replaced."""
    named: tuple[str, ...] = ()
    """Paths and patterns beyond `files` that the code or `inputs` names, absolute or from `start`."""
    modules: tuple[str, ...] = ()
    """Top-level modules that the code imports, also inside functions."""
    ignore: tuple[str, ...] = ()
    is_partial: bool = False
    """Whether the folder was too large, so that only imported and named files are covered."""
    commit: str | None = None
    is_dirty: bool = False
    """Whether the files differed from the commit."""
    libraries: dict[str, str] = Field(default_factory=dict)
    outside: dict[str, str] = Field(default_factory=dict)
    """Hashes of uncovered inputs that had changed since earlier runs of the same files."""
    code: str = ""
    """Hash of all that can affect results. Versions with the same one share their runs."""

    @cached_property
    def id(self) -> str:
        """Hash of the whole record. Unlike `code`, it changes with a comment."""
        return content_hash(self.model_dump(mode="json"))

    @property
    def meanings(self) -> dict[str, str]:
        """The meaning of each file, as if the model had overwritten none."""
        replaced = {name: was for name, was in self.outputs.items() if was is not None}
        return replaced | {name: file.meaning for name, file in self.files.items()}


def differences(old: Version, new: Version) -> list[str]:
    """Return what makes two versions different, such as `rate.txt changed`."""
    if old.code == new.code:
        return []
    before, after = old.meanings, new.meanings
    files = [
        f"{name} {'added' if name not in before else 'changed' if name in after else 'removed'}"
        for name in _differing(before, after)
    ]
    libraries = library_differences(old.libraries, new.libraries)
    # `outside` starts empty with other files or libraries, and then says nothing about `old`.
    outside = [f"{name} changed" for name in _differing(old.outside, new.outside)]
    return [*files, *libraries] or outside or ["simulated again with fresh=true"]


def library_differences(old: Mapping[str, str], new: Mapping[str, str]) -> list[str]:
    """Return the libraries whose versions differ.

    >>> library_differences({"mesa": "3.3", "numpy": "2"}, {"mesa": "3.4", "numpy": "2"})
    ['mesa 3.3 -> 3.4']
    """
    return [f"{n} {old.get(n, 'none')} -> {new.get(n, 'none')}" for n in _differing(old, new)]


def _differing(old: Mapping[str, str], new: Mapping[str, str]) -> list[str]:
    return sorted(name for name in {*old, *new} if old.get(name) != new.get(name))
