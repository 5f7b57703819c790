"""The ZIP file of an archive: its layout, its checksums, and the entries that are forbidden.

    archive.json             the format, the experiments, and the missing files
    SHA256SUMS               the checksum of every other file
    README.md, ro-crate-metadata.json, requirements.txt
    project/                 the model and its data; it becomes the reviewer's folder
    project/workspace/       ledger.db, experiments/, versions/ and run_files/

An archive is untrusted input, so `checked` reads all of it before `unpack` writes anything.
`checked` refuses an archive that is too large, has a newer format, or has files that do not match
their checksums. It also refuses symlinks, duplicate names, and paths that lead out of the folder.
In addition, `is_allowed` refuses two kinds of folder, because Git and Python execute files from
them: any folder named `.git`, and `project/.venv`, where the reviewer's environment is built.

The checksums detect damage. They do not prove who made the archive, since a person who changes a
file can change its checksum too.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import stat
import unicodedata
import zipfile
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath

from pydantic import BaseModel, Field, ValidationError

from quorumlab.sim_core.errors import DataError, FileWriteError
from quorumlab.sim_core.hashing import sha256_of_file
from quorumlab.sim_core.schema import Name
from quorumlab.sim_core.system.folders.temporary import HIDDEN, TemporaryFolder
from quorumlab.sim_core.system.machine.files import replace
from quorumlab.sim_core.text.messages import shown

FORMAT = 1
"""The version of the archive format.

Increase it for any change that an earlier release would misread. All earlier formats stay readable.
"""
MANIFEST = "archive.json"
CHECKSUMS = "SHA256SUMS"
CRATE = "ro-crate-metadata.json"
README = "README.md"
REQUIREMENTS = "requirements.txt"
PROJECT = "project"
WORKSPACE = "workspace"
IN_WORKSPACE = ("ledger.db", "experiments", "versions", "run_files")
UNPACKED = Path(WORKSPACE, "archive")
"""The folder into which the archive's top-level files are unpacked.

If these files were unpacked into the project folder itself, they would be treated as inputs of the
model.
"""
MAX_MEGABYTES = 2_000
MAX_ENTRIES = 200_000
MAX_LIST_BYTES = 64 * 2**20


class Manifest(BaseModel, frozen=True):
    """The content of `archive.json`."""

    format: int
    quorumlab: str
    created: str
    experiments: list[Name] = Field(min_length=1)
    python: str | None = Field(None, pattern=r"^\d\.\d{1,2}$")
    """The Python version in which the user's model ran."""
    left_out: dict[str, str] = {}
    """The files that the runs need but the archive lacks, each with the reason for its absence.

    These names are published, unlike those in `ProjectFiles.left_out`. In archives made by earlier
    releases, the list also includes files that no run needs.
    """
    system: str | None = Field(None, pattern=r"^\w{1,20}$")
    """The operating system on which the archive was made. A stored archive may lack it."""


def is_allowed(name: str) -> bool:
    """Return whether an archive may contain a file with this name.

    >>> [is_allowed(name) for name in ("project/a.py", "project/../a.py", "project/.git/config")]
    [True, False, False]
    """
    parts = name.casefold().split("/")
    if not name.isprintable() or "\\" in name or {"", ".", "..", ".git"} & {*parts}:
        return False
    if len(parts) == 1:
        return name in (MANIFEST, CHECKSUMS, CRATE, README, REQUIREMENTS)
    is_in_workspace = parts[1] == WORKSPACE
    is_known = len(parts) > 2 and parts[2] in IN_WORKSPACE
    return (
        name.startswith(f"{PROJECT}/") and parts[1] != ".venv" and (is_known or not is_in_workspace)
    )


def files_in(folder: Path) -> dict[str, Path]:
    """Return the files below a folder that belong in an archive, by relative path."""
    names: list[str] = []
    for parent, _, files in os.walk(folder):
        prefix = Path(parent).relative_to(folder).parts
        names += filter(is_allowed, ("/".join((*prefix, file)) for file in files))
    paths = ((name, folder / name) for name in sorted(names, key=lambda name: name.split("/")))
    return {name: path for name, path in paths if path.is_file()}


def pack(folder: Path, target: Path) -> None:
    """Write the files of a folder as an archive, with their checksums."""
    lines = [f"{sha256_of_file(path)}  {name}\n" for name, path in files_in(folder).items()]
    (folder / CHECKSUMS).write_text("".join(lines), "utf-8")
    try:
        target.parent.mkdir(parents=True, exist_ok=True)
        with TemporaryFolder(target.parent, HIDDEN) as temporary:
            unfinished = temporary / "unfinished"
            with zipfile.ZipFile(
                unfinished, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False
            ) as archive:
                for name, path in files_in(folder).items():
                    archive.write(path, name)
            replace(unfinished, target)
    except OSError as error:
        raise FileWriteError(place=target, reason=error.strerror or error) from error


@contextmanager
def checked(
    file: Path, max_megabytes: int = MAX_MEGABYTES
) -> Iterator[tuple[zipfile.ZipFile, Manifest]]:
    """Open an archive and validate its names, sizes and checksums. Nothing is written.

    Raises:
        DataError: the archive is damaged, is too large, has a newer format, or would write outside
            the target folder.
    """
    try:
        archive = zipfile.ZipFile(file)
    except (OSError, zipfile.BadZipFile, NotImplementedError, ValueError) as error:
        reason = getattr(error, "strerror", None) or "it is not a ZIP file, or it is truncated"
        raise DataError(
            f"{file} cannot be read: {reason}. Check the path, or fetch it again"
        ) from error
    with archive:
        try:
            _check_entries(archive, max_megabytes)
            manifest = _read_manifest(archive)
            _check_sums(archive)
        except (
            zipfile.BadZipFile,
            zlib.error,
            EOFError,
            OSError,
            RuntimeError,
            ValueError,
        ) as error:
            raise DataError(
                f"{file} is damaged: {error}. Fetch it again, or ask its author"
            ) from error
        except DataError as error:
            raise DataError(f"{file} is refused: {error}") from error
        yield archive, manifest


def _entries(archive: zipfile.ZipFile) -> list[zipfile.ZipInfo]:
    return [entry for entry in archive.infolist() if not entry.is_dir()]


def _check_entries(archive: zipfile.ZipFile, max_megabytes: int) -> None:
    entries = _entries(archive)
    if (megabytes := sum(entry.file_size for entry in entries) / 1e6) > max_megabytes:
        raise DataError(
            f"it unpacks to {megabytes:,.0f} MB, more than the limit of {max_megabytes:,} MB. "
            "If you expect that, raise --max-size"
        )
    if len(entries) > MAX_ENTRIES:
        raise DataError(f"it has more than {MAX_ENTRIES:,} files. Ask its author for a smaller one")
    if not {MANIFEST, CHECKSUMS} <= {*archive.namelist()}:
        raise DataError(
            f"it lacks {MANIFEST} or {CHECKSUMS}. Only quorumlab archive makes archives"
        )
    if max(archive.getinfo(name).file_size for name in (MANIFEST, CHECKSUMS)) > MAX_LIST_BYTES:
        raise ValueError("its list of files is too long")


def _read_manifest(archive: zipfile.ZipFile) -> Manifest:
    content = archive.read(MANIFEST)
    version = re.search(rb'"format":\s*(\d{1,9})', content)
    if version and int(version[1]) > FORMAT:
        raise DataError(
            f"it has format {int(version[1])}, and this release reads {FORMAT}. Upgrade quorumlab"
        )
    try:
        return Manifest.model_validate_json(content)
    except ValidationError as error:
        raise ValueError(f"{MANIFEST} does not have the expected format") from error


def _check_sums(archive: zipfile.ZipFile) -> None:
    entries: dict[str, zipfile.ZipInfo] = {}
    for entry in _entries(archive):
        is_regular_file = stat.S_IFMT(entry.external_attr >> 16) in (0, stat.S_IFREG)
        if not is_allowed(entry.orig_filename) or not is_regular_file:
            raise DataError(
                f"its entry {shown(entry.orig_filename)} is a link, leaves the folder, or does not "
                "belong in an archive. Do not use it"
            )
        if entries.setdefault(unicodedata.normalize("NFC", entry.filename), entry) is not entry:
            raise ValueError(f"it has {shown(entry.filename)} twice")
    folders = {str(parent) for name in entries for parent in PurePosixPath(name).parents}
    if conflicts := folders & entries.keys():
        raise ValueError(f"{shown(min(conflicts))} is both a file and a folder")
    lines = archive.read(CHECKSUMS).decode().splitlines()
    sums = {name: digest for digest, _, name in (line.partition("  ") for line in lines)}
    needed = {*sums, CHECKSUMS, f"{PROJECT}/{WORKSPACE}/ledger.db"}
    if missing := needed - {entry.filename for entry in entries.values()}:
        raise ValueError(f"{shown(min(missing))} is missing")
    for entry in (entry for entry in entries.values() if entry.filename != CHECKSUMS):
        digest = hashlib.sha256()
        with archive.open(entry) as content:  # reading stops at the entry's declared size
            while chunk := content.read(2**20):
                digest.update(chunk)
        if digest.hexdigest() != sums.get(entry.filename):
            raise ValueError(f"{shown(entry.filename)} does not match its checksum")


def changed_in(archive: zipfile.ZipFile, folder: Path) -> list[str]:
    """Return the unpacked project files that differ from the archive, ignoring the ledger."""
    sums = (line.partition("  ") for line in archive.read(CHECKSUMS).decode().splitlines())
    return [
        name
        for digest, _, entry in sums
        if (name := entry.removeprefix(f"{PROJECT}/")) not in (entry, f"{WORKSPACE}/ledger.db")
        and not ((folder / name).is_file() and sha256_of_file(folder / name) == digest)
    ]


def unpack(archive: zipfile.ZipFile, folder: Path) -> None:
    """Extract an archive that was opened with `checked` into an empty folder."""
    for entry in _entries(archive):
        top, _, rest = entry.filename.partition("/")
        path = folder / rest if rest else folder / UNPACKED / top
        path.parent.mkdir(parents=True, exist_ok=True)
        with archive.open(entry) as content, path.open("xb") as file:
            shutil.copyfileobj(content, file)
        path.chmod(0o755 if entry.external_attr >> 16 & 0o100 else 0o644)
