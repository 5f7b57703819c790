"""The files of runs in a workspace: what each printed and wrote, and its tables."""

from __future__ import annotations

import shutil
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.folders.workspace import write_whole
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.runs.simulate import Segment

PRINTED = "printed.txt"
KEY_DIGITS = 24
PART_BYTES = 4 * 2**20
"""Several parts must fit into the smallest object store of Ray."""
ARRIVING = ".arriving"
"""End of the name of a folder with parts of large files."""
Sender = tuple[int, int]
"""Attempt and epoch of the claim with which a worker began a run."""


@dataclass(frozen=True)
class FilePart:
    """A piece of a run's large file. All come in order, before the run's last segment."""

    run_key: str
    name: str
    position: int
    content: bytes


def parts_of(segment: Segment) -> Iterator[FilePart]:
    """Yield the large files of a segment, and remove them. Call it in the process that made it."""
    for name, (path, begin) in segment.large_files.items():
        with path.open("rb") as file:
            file.seek(begin)
            while content := file.read(PART_BYTES):
                yield FilePart(segment.run_key, name, file.tell() - len(content) - begin, content)
        path.unlink()


class RunFiles:
    """One folder for each attempt and horizon. Runs without files have none."""

    def __init__(self, workspace: Path) -> None:
        self.folder = workspace / "run_files"

    def of(self, run_key: str, horizon: int, attempt: int = 1) -> Path:
        """Return the folder of a result."""
        return self.folder / f"{attempt_name(run_key, attempt)}-{horizon}"

    def receive(self, part: FilePart, sender: Sender) -> None:
        """Store a part of a large file until `keep` is called for the same sender.

        Raises:
            FileWriteError: it cannot be written.
        """
        path = self._arriving(part.run_key, *sender) / content_hash(part.name)
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch(0o600)
            with path.open("r+b") as file:
                file.truncate(part.position)
                file.seek(part.position)
                file.write(part.content)
        except OSError as error:
            shutil.rmtree(path.parent, ignore_errors=True)  # frees the disk; `clean` gets the rest
            raise FileWriteError(place=self.folder, reason=error.strerror) from error

    def keep(self, segment: Segment, attempt: int, sender: Sender) -> Path:
        """Store the files of a run's last segment in place of any without a result. Return their folder.

        Raises:
            FileWriteError: a file cannot be written, or its name leads out of the folder.
        """
        folder = self.of(segment.run_key, segment.next_step, attempt)
        arriving = self._arriving(segment.run_key, *sender)
        for name in (*segment.files, *segment.large_files):
            if Path(name).is_absolute() or ".." in Path(name).parts:
                raise FileWriteError(place=name, reason="it is outside the run's folder")
        shutil.rmtree(folder, ignore_errors=True)
        for name, content in segment.files.items():
            write_whole(folder / name, content)
        try:
            for name in segment.large_files:
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (arriving / content_hash(name)).rename(folder / name)
            for output in segment.outputs.entries if segment.outputs else ():
                if output.stored_name in segment.files or output.stored_name in segment.large_files:
                    (folder / output.stored_name).chmod(output.mode & 0o777 | 0o600)
        except OSError as error:
            raise FileWriteError(place=folder, reason=error.strerror) from error
        for earlier in range(sender[1] + 1) if segment.large_files else ():
            shutil.rmtree(self._arriving(segment.run_key, sender[0], earlier), ignore_errors=True)
        return folder

    def paths(self, run_key: str, horizon: int, attempt: int = 1) -> dict[str, Path]:
        """Return a run's files by name."""
        folder = self.of(run_key, horizon, attempt)
        found = (path for path in sorted(folder.rglob("*")) if path.is_file())
        return {str(path.relative_to(folder)): path for path in found if not path.is_symlink()}

    def unfinished(self) -> list[Path]:
        """Return the folders with parts of files. Unless a command is running, a kill has left them."""
        return list(self.folder.glob(f"*{ARRIVING}"))

    def folders_of(self, attempts: Iterable[tuple[str, int]]) -> list[Path]:
        """Return the folders of attempts, given by run key and number, at all horizons."""
        names = {attempt_name(*each) for each in attempts}
        return [each for each in self.folder.glob("*-*") if each.name.partition("-")[0] in names]

    def _arriving(self, run_key: str, attempt: int, epoch: int) -> Path:
        return self.folder / f"{attempt_name(run_key, attempt)}-{epoch}{ARRIVING}"


def attempt_name(run_key: str, attempt: int) -> str:
    """Return how the names of an attempt's folders begin.

    >>> attempt_name("5f14", 1), attempt_name("5f14", 2)
    ('5f14', '5f14.2')
    """
    return run_key[:KEY_DIGITS] + (f".{attempt}" if attempt > 1 else "")
