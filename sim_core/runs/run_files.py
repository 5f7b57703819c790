"""The files of runs in a workspace: what each printed and wrote, and its tables."""

from __future__ import annotations

import shutil
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.run_row import RunRow
from quorumlab.sim_core.workspace import write_whole

PRINTED = "printed.txt"
WRITTEN = "written"
KEY_DIGITS = 24


class RunFiles:
    """One folder for each run and horizon. Runs without files have none."""

    def __init__(self, workspace: Path) -> None:
        self.folder = workspace / "run_files"

    def of(self, run_key: str, horizon: int) -> Path:
        """Return the folder of a run."""
        return self.folder / f"{run_key[:KEY_DIGITS]}-{horizon}"

    def keep(self, run_key: str, horizon: int, files: Mapping[str, bytes]) -> None:
        """Store a run's files in place of earlier ones.

        Raises:
            FileWriteError: a file cannot be written, or its name leads out of the folder.
        """
        folder = self.of(run_key, horizon)
        shutil.rmtree(folder, ignore_errors=True)
        for name, content in files.items():
            if Path(name).is_absolute() or ".." in Path(name).parts:
                raise FileWriteError(place=name, reason="it is outside the run's folder")
            write_whole(folder / name, content)

    def paths(self, run_key: str, horizon: int) -> dict[str, Path]:
        """Return a run's files by name."""
        folder = self.of(run_key, horizon)
        found = (path for path in sorted(folder.rglob("*")) if path.is_file())
        return {str(path.relative_to(folder)): path for path in found if not path.is_symlink()}

    def written_by_several(self, runs: Iterable[RunRow]) -> list[str]:
        """Return the paths that more than one run has written, other than by appending."""
        counts = Counter(
            name
            for run in runs
            for name in self.paths(run.run_key, run.horizon)
            if name.removeprefix(f"{WRITTEN}/").replace("_parent_", "..")
            not in run.details.get("appended", ())
        )
        shared = [name for name, n in counts.items() if n > 1 and name.startswith(f"{WRITTEN}/")]
        return [name.removeprefix(f"{WRITTEN}/") for name in shared]

    def remove(self, run_keys: Iterable[str]) -> None:
        """Delete the files of runs, at all horizons."""
        starts = {key[:KEY_DIGITS] for key in run_keys}
        for folder in list(self.folder.glob("*-*")):
            if folder.name[:KEY_DIGITS] in starts:
                shutil.rmtree(folder)
