"""Pack the files of the project, and note for each other file why it stays out.

`needs.py` proposes files, and this module has the last word. There are two kinds of candidates:

- A file whose content the version has stored is packed as the runs had it, even if the author has
  edited or deleted it since. If versions differ, the folder shows the latest experiment's file, and
  the other forms are in the archive's `workspace/versions`.
- Any other file is read from today's folder. If the runs recorded its hash, it must still have that
  hash (`CHANGED`). It stays out if it lies outside the project (`OUTSIDE`), is hidden or ignored by git
  (`PRIVATE`), is named by the setting `ignore` (`IGNORED`), or is too large (`LARGE`). Such a file
  stays out even if runs read it: what an author keeps out of the repository is taken to be private.

A file of either kind stays out if `--exclude` names it (`EXCLUDED`), or if its name or text looks like
a secret (`CONFIDENTIAL`). `--include` overrules `PRIVATE`, `IGNORED`, `LARGE` and `CONFIDENTIAL`.
Files that describe the study, such as `conf/` and the licence, are added although no run reads them.

Leaving out a file that runs have read only gives a warning, even if no run can be repeated without it.
Results on confidential data must be publishable, and a reviewer can still read and verify them. It is
an error only if an excluded or confidential file is in `Version.required`, and so belongs to the model
itself: its source code, its parameter file or template, or one of its `inputs=[...]`.

Example: runs read `data/patients.csv`, which git ignores. It is left out as `PRIVATE` and counts as
`missing`. With `--include data/patients.csv` it is packed, if it has not changed since the runs.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from pathspec import GitIgnoreSpec

from quorumlab.flows.archive.choices import Choices
from quorumlab.flows.archive.container import PROJECT, WORKSPACE, is_allowed
from quorumlab.flows.archive.needs import UNUSED, Needs
from quorumlab.flows.archive.privacy import LocalPaths, is_secret
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.hashing import sha256_of_file
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.versions.fingerprints import MISSING, fingerprint
from quorumlab.sim_core.versions.git import ignored_among
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.version import File, Version

MAX_FILE_MEGABYTES = 200
BESIDE_THE_MODEL = (
    *("conf/**/*.yaml", "prefect.yaml", "requirements*.txt", "environment.y*ml", "pyproject.toml"),
    *("README*", "LICEN[SC]E*", "COPYING*", "CITATION*"),
)
"""Files that describe a study. Unless runs used them, they are taken as they are today."""
PRIVATE = "it is hidden, or git ignores it"
IGNORED = "the setting ignore names it"
CONFIDENTIAL = "it seems to hold a key or a password"
LARGE = f"it is larger than {MAX_FILE_MEGABYTES} MB"
EXCLUDED = "--exclude names it"
OUTSIDE = "it is outside the project"
CHANGED = "it has changed or is gone since the runs"


@dataclass
class ProjectFiles:
    """The folder `project` of an archive that is being made. Names start at that folder."""

    source: Path
    """The folder that the experiments were started in."""
    target: Path
    store: VersionStore
    choices: Choices
    roots: dict[Path, str] = field(default_factory=dict)
    """The place in the project of each folder with a model."""
    packed: set[str] = field(default_factory=set)
    left_out: dict[str, str] = field(default_factory=dict)
    """The reason for each file that stays out. Only the author may see these names.

    The published `Manifest.left_out` is another list, which `staging.py` makes (`lacking`).
    """
    needed: set[str] = field(default_factory=set)
    """The files that runs are known to need, packed or not."""
    outdated: set[str] = field(default_factory=set)
    """The packed files that the project no longer has in that form."""
    contents: set[tuple[str, str]] = field(default_factory=set)
    """Name and SHA-256 of each packed file of a version."""

    @property
    def paths(self) -> LocalPaths:
        """The folders whose names must not get into the archive."""
        return LocalPaths({**self.roots, self.source: ".", self.store.workspace: WORKSPACE})

    @property
    def missing(self) -> dict[str, str]:
        """The files that are left out although runs need them."""
        return {name: why for name, why in sorted(self.left_out.items()) if name in self.needed}

    def name_of(self, version: Version, name: str) -> str:
        """Return the name in the archive of a version's file."""
        return os.path.normpath(f"{self.roots[version.root]}/{name}")

    def name_of_input(self, name: str) -> str | None:
        """Return the name in the archive of a path from the working folder; None if it is outside."""
        path = absolute(name, self.source)
        for root, place in {self.source: ".", **self.roots}.items():
            if path.is_relative_to(root):
                return os.path.normpath(place / path.relative_to(root))
        return None

    def add_table(self, name: str, version: Version | None) -> None:
        """Add a table of the study as a version has it, since the file may have been edited."""
        file = version.files.get(name) if version and self.roots[version.root] == "." else None
        if file is not None and file.is_copied:
            self._add_stored(self.source / name, name, file)

    def add_versions(self, every: Sequence[Needs]) -> None:
        """Add what runs need. Where versions differ, the folder shows the file of the first in `every`.

        Raises:
            UserError: a file of the model itself is excluded, or seems to hold a secret.
        """
        for version in (needs.version for needs in every):
            root = self.store.root_of(version)
            place = "." if root == self.store.start_of(version) else f"models/{root.name}"
            self.roots |= {root: place, version.root: place}
        # Two versions can share runs because they have the same files. If the archive kept a file for
        # only one of them, they would differ there, and the shared runs would not hold for both. So a
        # file that one version needs is packed for each version that has it with the same `meaning`.
        wanted = {
            (name, needs.version.meanings.get(name))
            for needs in every
            for name in self._wanted(needs)
        }
        for needs in every:
            version = needs.version
            self.needed |= {self.name_of(version, name) for name in needs.certain}
            self._add_inputs(needs)
            shared = {
                name for name, file in version.files.items() if (name, file.meaning) in wanted
            }
            for name in sorted(shared | self._wanted(needs)):
                self._add_of_version(version, name)
        for needs in every:
            for name, why in needs.unneeded.items():
                if (shown := self.name_of(needs.version, name)) not in self.packed:
                    is_excluded = self.choices.excludes(self.store.root_of(needs.version) / name)
                    self.left_out.setdefault(shown, EXCLUDED if is_excluded else why)

    def _wanted(self, needs: Needs) -> set[str]:
        """Return the files that are packed from the stored version, and not from today's folder.

        If `--include` names a file that no run has used, the author means today's file, which `add_all`
        packs. The stored one is taken only if the file has been deleted since.
        """
        root = self.store.root_of(needs.version)
        included = {
            name
            for name, why in needs.unneeded.items()
            if self.choices.includes(path := root / name)
            and (why != UNUSED or (path in self.choices.included and not path.exists()))
        }
        return needs.certain | needs.likely | included

    def _add_of_version(self, version: Version, name: str) -> None:
        path = self.store.root_of(version) / name
        shown = self.name_of(version, name)
        if (file := version.files.get(name)) is not None:
            if self._add_stored(path, shown, file):
                self.contents.add((shown, file.sha256))
        elif GitIgnoreSpec.from_lines(version.ignore).match_file(
            name
        ) and not self.choices.includes(path):
            self.left_out[shown] = IGNORED
        elif shown not in self.left_out:
            self._add_file(path, shown)
        why = self.left_out.get(shown) if name in version.required else None
        if why == EXCLUDED:
            raise UserError(
                f"--exclude leaves out {shown}, but every run needs it: it is the model's code, its "
                "parameter file or template, or one of its inputs=[...]. Do not exclude it, or run "
                "the experiment again without it"
            )
        if why == CONFIDENTIAL:
            raise UserError(
                f"{shown}: {CONFIDENTIAL}, and the model needs it. Read secrets from the environment and "
                f"run the experiment again. If it is none, pass --include {shlex.quote(shown)}"
            )

    def _add_stored(self, path: Path, name: str, file: File) -> bool:
        if not file.is_copied:
            return self._add_file(path, name, file.meaning)
        if not self._add(
            path, name, self.store.content(file.sha256), is_executable=file.is_executable
        ):
            return False
        if not path.is_file() or sha256_of_file(path) != file.sha256:
            self.outdated.add(name)
        return True

    def _add_inputs(self, needs: Needs) -> None:
        """Add the single files beyond their version that runs have read."""
        for name, then in needs.inputs.items():
            path = absolute(name, self.source)
            shown = self.name_of_input(name)
            # Files below /usr belong to the system, and are not reported as missing.
            if then == MISSING or (shown is None and path.is_relative_to("/usr")):
                continue
            if shown is None:
                shown = path.name if Path(name).is_absolute() else name
                self.needed.add(shown)
                self.left_out[shown] = OUTSIDE
            elif not ("*" in name or path.is_dir() or name in needs.version.folders):
                self.needed.add(shown)
                self._add_file(path, shown, then)

    def name_of_setting(self, given: str) -> str:
        """Return the name in the archive of a path in a setting."""
        path = absolute(Path(given).expanduser(), self.source)
        return self.name_of_input(str(path)) or f"data/{path.name}"

    def add_named(self, given: str) -> str:
        """Add the file or folder that a setting names, and return its name in the archive."""
        path = absolute(Path(given).expanduser(), self.source)
        name = self.name_of_setting(given)
        if self.name_of_input(str(path)) is None:
            self.left_out[name] = f"{OUTSIDE}. If runs need it, put it there"
        else:
            self.add_all([path])
        return name

    def add_all(self, paths: Iterable[Path]) -> None:
        """Add files and folders of the project as they are today."""
        for path in paths:
            for file in filter(Path.is_file, [path, *sorted(path.rglob("*"))]):
                name = self.name_of_input(str(file))
                if name and not file.is_relative_to(self.store.workspace):
                    self._add_file(file, name)

    def add_descriptions(self) -> None:
        """Add study files and the like, without the paths of this machine."""
        for path in sorted(p for pattern in BESIDE_THE_MODEL for p in self.source.glob(pattern)):
            copy = self.target / path.relative_to(self.source)
            if not copy.exists():
                self.add_all([path])
                if copy.is_file() and self.paths.are_in(content := copy.read_bytes()):
                    copy.write_text(self.paths.removed(content.decode(errors="replace")), "utf-8")

    def _add_file(self, path: Path, name: str, then: str | None = None) -> bool:
        """Add a file as it is today, and return whether it is packed.

        `then` is the hash that the runs have recorded for the file, which it must still have.
        """
        if then is None and name in self.packed:
            return True
        is_wanted = self.choices.includes(path)
        if self.choices.excludes(path):
            self.left_out[name] = EXCLUDED
        elif not path.is_file() or (then is not None and fingerprint(path) != then):
            self.left_out[name] = CHANGED
        elif not is_wanted and (why := self._why_private(path)):
            self.left_out[name] = why
        else:
            return self._add(path, name, path.read_bytes(), is_executable=os.access(path, os.X_OK))
        return False

    def _why_private(self, path: Path) -> str | None:
        around = next((root for root in self.roots if path.is_relative_to(root)), self.source)
        if not path.resolve().is_relative_to(around.resolve()):
            return OUTSIDE
        # A link with a harmless name may lead to a private file, so both names count.
        names = {str(path.relative_to(around)), str(path.resolve().relative_to(around.resolve()))}
        if any("/." in f"/{name}" for name in names) or ignored_among(around, names):
            return PRIVATE
        return LARGE if path.stat().st_size > MAX_FILE_MEGABYTES * 1e6 else None

    def _add(self, path: Path, name: str, content: bytes, *, is_executable: bool) -> bool:
        has_secret = is_secret(name, content) or is_secret(os.path.realpath(path), b"")
        if self.choices.excludes(path):
            self.left_out[name] = EXCLUDED
        elif not is_allowed(f"{PROJECT}/{name}") or Path(name).parts[0] == WORKSPACE:
            self.left_out[name] = "an archive cannot have a file of this name"
        elif has_secret and not self.choices.includes(path):
            self.left_out[name] = CONFIDENTIAL
        else:
            if name not in self.packed:
                write_whole(self.target / name, content)
                (self.target / name).chmod(0o755 if is_executable else 0o644)
                self.packed.add(name)
            # Another experiment may need another content of this file, which could not be packed. So a
            # needed file keeps its entry in `left_out`, although one of its contents is packed now.
            if name not in self.needed:
                self.left_out.pop(name, None)
            return True
        return False
