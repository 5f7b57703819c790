"""Gather the files of a project for an archive, and note those that must stay out."""

from __future__ import annotations

import json
import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from quorumlab.flows.archive.container import PROJECT, WORKSPACE, is_allowed
from quorumlab.flows.archive.privacy import LocalPaths, is_secret
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.folders.workspace import write_whole
from quorumlab.sim_core.versions.fingerprints import fingerprint
from quorumlab.sim_core.versions.git import ignored_among
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.version import Entry, Kind, Version

MAX_FILE_MEGABYTES = 200
BESIDE_THE_MODEL = (
    *("conf/**/*.yaml", "prefect.yaml", "requirements*.txt", "environment.y*ml", "pyproject.toml"),
    *("README*", "LICEN[SC]E*", "CITATION*"),
)
"""Files that describe a study. No version covers most of them, so they are taken as they are today."""
PRIVATE = "it is hidden, or git ignores it"
CONFIDENTIAL = "it seems to hold a key or a password"
LARGE = f"it is larger than {MAX_FILE_MEGABYTES} MB"
MAY_BE_INCLUDED = (PRIVATE, CONFIDENTIAL, LARGE)
OUTSIDE = "it is outside the project"


@dataclass
class ProjectFiles:
    """The folder `project` of an archive that is being made."""

    source: Path
    """The folder that the experiments were started in."""
    target: Path
    store: VersionStore
    included: Collection[Path] = ()
    """Files and folders that the user wants in it, whatever they hold."""
    left_out: dict[str, str] = field(default_factory=dict)
    roots: dict[Path, str] = field(default_factory=dict)
    """The place in the project of each folder with a model."""

    @property
    def paths(self) -> LocalPaths:
        """The folders whose names must not get into the archive."""
        return LocalPaths({**self.roots, self.source: ".", self.store.workspace: WORKSPACE})

    def add_version(self, version: Version) -> Version:
        """Add a version's files, unless a later version has those names. Return it with relative paths.

        Raises:
            UserError: the model cannot do without a file that seems to hold a secret.
        """
        root, start = self.store.root_of(version), self.store.start_of(version)
        place = "." if root == start else f"models/{root.name}"
        self.roots |= {root: place, version.root: place}
        files, stored = dict(version.files), self.target / WORKSPACE / "versions"
        for name, file in version.files.items():
            shown = os.path.normpath(f"{place}/{name}")
            if not file.is_copied:
                self.add_file(root / name, shown, file.meaning)
            elif self._add(root / name, shown, content := self.store.content(file.sha256)):
                write_whole(stored / "files" / file.sha256, content)
                (self.target / shown).chmod(0o755 if file.is_executable else 0o644)
            elif name in version.required and self.left_out[shown] == CONFIDENTIAL:
                raise UserError(
                    f"{shown}: {CONFIDENTIAL}, and the model needs it. Read secrets from the environment and "
                    f"run the experiment again. If it is none, pass --include {shown}"
                )
            else:  # runs see it only if the reviewer has one
                del files[name]
        withheld = version.files.keys() - files.keys()
        layout = [
            Entry(entry.name, Kind.IGNORED) if entry.name in withheld else entry
            for entry in self._layout(version, root, place)
        ]
        changes = {
            "root": Path(place),
            "start": Path(),
            "workspace": Path(WORKSPACE),
            "files": files,
            "others": tuple(sorted({*version.others, *withheld})),
            "named": tuple(name for name in version.named if not os.path.isabs(name)),  # noqa: PTH117
            "outside": {},
            "layout": tuple(sorted(layout)),
        }
        moved = Version(**version.model_dump() | changes)
        write_whole(
            stored / f"{moved.id}.json", json.dumps(moved.model_dump(mode="json"), indent=1)
        )
        return moved

    def _layout(self, version: Version, root: Path, place: str) -> Iterable[Entry]:
        """Yield the entries within a version's folder. A link that leads out becomes what it led to."""
        for entry in version.entries(root):
            path = absolute(entry.name, root)
            if not path.is_relative_to(root) or os.path.isabs(entry.name):  # noqa: PTH117
                continue
            target = absolute(entry.target, path.parent)
            if entry.kind != Kind.LINK:
                yield entry
            elif target.is_relative_to(root):
                yield entry._replace(target=os.path.relpath(target, path.parent))
            elif (self.target / place / entry.name).exists():
                yield Entry(entry.name, Kind.LARGE)
            else:
                self.left_out.setdefault(os.path.normpath(f"{place}/{entry.name}"), OUTSIDE)

    def add_read_files(self, hashes: Mapping[str, str]) -> None:
        """Add files beyond their version that runs have read, given by name with their hashes."""
        for name, then in hashes.items():
            if (path := absolute(name, self.source)).is_relative_to(self.source):
                self.add_file(path, str(path.relative_to(self.source)), then)
            elif path.is_file() and not path.is_relative_to("/usr"):  # else the system has it
                self.left_out[path.name if os.path.isabs(name) else name] = OUTSIDE  # noqa: PTH117

    def add_named(self, name: str) -> str:
        """Add the file or folder that a setting names, and return its name in the archive."""
        path = absolute(Path(name).expanduser(), self.source)
        if not path.is_relative_to(self.source):
            self.left_out[f"data/{path.name}"] = f"{OUTSIDE}. If runs need it, put it there"
            return f"data/{path.name}"
        self.add_all([path])
        return str(path.relative_to(self.source))

    def add_all(self, paths: Sequence[Path]) -> None:
        """Add files and folders of the project as they are today."""
        for path in paths:
            for file in filter(Path.is_file, [path, *sorted(path.rglob("*"))]):
                if not file.is_relative_to(self.store.workspace):
                    self.add_file(file, str(file.relative_to(self.source)))

    def add_descriptions(self) -> None:
        """Add study files and the like, without the paths of this machine."""
        for path in sorted(p for pattern in BESIDE_THE_MODEL for p in self.source.glob(pattern)):
            copy = self.target / path.relative_to(self.source)
            if not copy.exists():
                self.add_all([path])
                if copy.is_file() and self.paths.are_in(content := copy.read_bytes()):
                    copy.write_text(self.paths.removed(content.decode(errors="replace")), "utf-8")

    def add_file(self, path: Path, name: str, then: str | None = None) -> None:
        """Add a file as it is today. `then` is the hash that it must still have."""
        if (self.target / name).exists():
            return
        is_wanted = self._is_wanted(path)
        is_hidden = "/." in f"/{name}"
        if then is not None and fingerprint(path) != then:
            self.left_out[name] = "it has changed or is gone since the runs"
        elif not path.is_file():
            return
        elif not is_wanted and not path.resolve().is_relative_to(self._around(path)):
            self.left_out[name] = OUTSIDE
        elif not is_wanted and (is_hidden or ignored_among(self.source, [name])):
            self.left_out[name] = PRIVATE
        elif not is_wanted and path.stat().st_size > MAX_FILE_MEGABYTES * 1e6:
            self.left_out[name] = LARGE
        elif self._add(path, name, path.read_bytes()):
            (self.target / name).chmod(0o755 if os.access(path, os.X_OK) else 0o644)

    def _around(self, path: Path) -> Path:
        return next(
            (root for root in self.roots if path.is_relative_to(root)), self.source
        ).resolve()

    def _is_wanted(self, path: Path) -> bool:
        return any(path.is_relative_to(wanted) for wanted in self.included)

    def _add(self, path: Path, name: str, content: bytes) -> bool:
        if not is_allowed(f"{PROJECT}/{name}") or Path(name).parts[0] == WORKSPACE:
            self.left_out[name] = "an archive cannot have a file of this name"
        elif is_secret(name, content) and not self._is_wanted(path):
            self.left_out[name] = CONFIDENTIAL
        else:
            if not (self.target / name).exists():
                write_whole(self.target / name, content)
            return True
        return False
