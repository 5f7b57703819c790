"""What a run used of its version, and whether another version has the same there."""

from __future__ import annotations

import os
import sys
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, fields
from functools import cached_property
from pathlib import PurePath
from typing import Any

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.versions.version import Kind, Version

Record = Mapping[str, Any]
"""What is stored with a run: the hash `all` of its version. If its use is known, also the fields of
`Use`, and the hash `seen` of that part of the version."""
DIGITS = 24
MODULE_SUFFIXES = (".py", ".pyc", ".so")
PACKAGE_RECORDS = (".dist-info/", ".egg-info/")
MAX_PATHS = 100
"""A run that uses more counts as using their folders, so that its record stays small."""


@dataclass(frozen=True)
class Use:
    """The parts of a project that a run depends on, whether they exist or not."""

    paths: frozenset[str] = frozenset()
    """Files, and folders of which only the existence matters."""
    trees: frozenset[str] = frozenset()
    """Folders with all that is in them."""
    modules: frozenset[str] = frozenset()
    """Names that it tried to import."""
    import_folders: frozenset[str] = frozenset()
    """Where Python searched for them."""

    @classmethod
    def of(cls, record: Record) -> Use | None:
        """Return the use in a record, or None if it is unknown."""
        if "seen" not in record:
            return None
        return cls(*(frozenset(record.get(field.name, ())) for field in fields(cls)))

    def __or__(self, other: Use) -> Use:
        return Use(*(getattr(self, f.name) | getattr(other, f.name) for f in fields(self)))

    def shortened(self) -> Use:
        """Return a use that includes this one, and has few paths."""
        if len(self.paths) + len(self.trees) <= MAX_PATHS:
            return self
        paths, trees = ({n for n in names if "/" not in n} for names in (self.paths, self.trees))
        trees |= {name.partition("/")[0] for name in self.paths | self.trees if "/" in name}
        if len(paths) + len(trees) > MAX_PATHS:
            paths, trees = set(), {"."}
        return Use(frozenset(paths), frozenset(trees), self.modules, self.import_folders)


class Contents:
    """A version, arranged to look up what a run used. Some file systems ignore case, so this does."""

    def __init__(self, version: Version) -> None:
        self.version = version
        self.hash = content_hash([version.meanings, version.libraries])[:DIGITS]

    def record(self, use: Use | None) -> Record:
        """Return what to store with a run of this version."""
        if use is None:
            return {"all": self.hash}
        use = use.shortened()
        names = {key: sorted(map(_as_text, each)) for key, each in vars(use).items() if each}
        return {"all": self.hash, "seen": self._seen(use), **names}

    def agrees_with(self, record: Record) -> bool:
        """Return whether a run with this record would find the same in this version."""
        if record.get("all") == self.hash:
            return True
        return (use := Use.of(record)) is not None and record["seen"] == self._seen(use)

    def files_of(self, use: Use) -> set[str]:
        """Return the files on which a run with this use depends."""
        found = {*self.version.required}
        packages = {f"{folder}/__init__.py" for name in found for folder in PurePath(name).parents}
        for name in map(_folded, {*use.paths, *use.trees, *use.import_folders, *packages}):
            found.update(self._files.get(name.removeprefix("./"), ()))
        for name in map(_folded, use.trees):
            found.update(self._below.get(name, ()))
        for folder in self._import_folders(use):
            for file in self._below.get(folder, ()):
                inside = _folded(file).removeprefix(f"{folder}/")
                if self._is_imported(inside, use):
                    found.add(file)
        return found

    def _seen(self, use: Use) -> str:
        meanings, asked = self.version.meanings, {*map(_folded, use.paths | use.trees)}
        packages = {
            os.path.normpath(f"{folder}/{name}")
            for folder in self._import_folders(use)
            for name in map(_folded, use.modules)
        }
        files = {name: meanings.get(name) for name in self.files_of(use)}
        folders = sorted((asked | packages) & self._below.keys())
        links = {name: self._links[name] for name in asked & self._links.keys()}
        return content_hash([self.version.libraries, files, folders, links])[:DIGITS]

    def _import_folders(self, use: Use) -> set[str]:
        beside_code = (_parent(name) for name in self.version.required if name.endswith(".py"))
        return {*map(_folded, {*use.import_folders, *beside_code})}

    def _is_imported(self, name: str, use: Use) -> bool:
        """Return whether a file, named from a folder on the import path, may be a module in use."""
        first, _, rest = name.partition("/")
        if f"{first}/".endswith(PACKAGE_RECORDS):
            return True
        is_module = name.endswith(MODULE_SUFFIXES) and (not rest or rest.startswith("__init__."))
        module = first.partition(".")[0]
        return is_module and (module in self._usual_modules or module in map(_folded, use.modules))

    @cached_property
    def _usual_modules(self) -> set[str]:
        """The modules that a process may have loaded before anything watched it."""
        names = (*sys.stdlib_module_names, *self.version.libraries, *self.version.modules)
        return {*map(_folded, names), "sitecustomize", "usercustomize"}

    @cached_property
    def _files(self) -> dict[str, list[str]]:
        return _grouped((name, name) for name in self.version.meanings)

    @cached_property
    def _below(self) -> dict[str, list[str]]:
        names = self.version.meanings
        return _grouped((str(folder), name) for name in names for folder in PurePath(name).parents)

    @cached_property
    def _links(self) -> dict[str, str]:
        layout = self.version.layout or ()
        return {_folded(entry.name): entry.target for entry in layout if entry.kind == Kind.LINK}


def _grouped(pairs: Iterable[tuple[str, str]]) -> dict[str, list[str]]:
    groups = defaultdict(list)
    for key, name in pairs:
        groups[_folded(key)].append(name)
    return dict(groups)


def _folded(name: str) -> str:
    return unicodedata.normalize("NFC", _as_text(name)).casefold()


def _as_text(name: str) -> str:
    """Return a name that the ledger can store, also if its bytes are no UTF-8."""
    return name.encode(errors="replace").decode()


def _parent(name: str) -> str:
    return name.rpartition("/")[0] or "."
