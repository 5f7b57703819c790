"""Decide which files `--watch` watches, from an experiment's settings and from what its runs have used.

Until a round has come to its answer, every file of the version counts. After that, the records of the runs
(`UsedFiles`) narrow the choice, so that saving `plot.py` starts no round. They also widen it, to inputs
outside the project, and to places where a run has looked for a file and found none.

A model's own outputs must not start a round, or the rounds would never end. Delivered outputs are known by
their content. A file that runs write directly, outside their private copy, cannot be told from a save. It
is taken for an output once it has stopped more than `MAX_RESTARTS` rounds in a row.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from quorumlab.flows.config.project_files import leaves
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.user_models.model_process.protocol import is_own_file
from quorumlab.sim_core.versions.delivery import is_delivered
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.pending import DeliveryRecord
from quorumlab.sim_core.versions.store import version_of
from quorumlab.sim_core.versions.use import Contents, UsedFiles
from quorumlab.sim_core.versions.version import Version

FILE_KEYS = ("design.path", "uncertainty.table", "calibrate.data", "traffic.path", "topology.path")
SOURCES = (".py", ".yaml")
MAX_RESTARTS = 2
"""A file without a private copy that stops more rounds in a row is taken for an output."""


class Inputs:
    """What the rounds so far have shown."""

    def __init__(self) -> None:
        self.of_settings: set[Path] = set()
        self._versions: list[Version] = []
        self._of_runs: set[Path] | None = None
        self._rewritten: set[Path] = set()
        self._restarts = Counter[Path]()

    @property
    def places(self) -> set[Path]:
        """Files, folders and patterns. Until runs have told, every file of the project counts."""
        found = self.of_settings | (self._of_runs or set()) | plugin_files()
        for version in self._versions:
            names = version.files if self._of_runs is None else version.required
            found |= {version.root / name for name in names}
            found |= {absolute(n, version.start) for n in version.named if n.endswith(SOURCES)}
        return found

    def read_settings(self, config: ExperimentConfig, points: Sequence[Point]) -> None:
        """Take the model's versions, and the tables that the settings name."""
        settings = [config.model_dump(mode="json"), *(point.settings for point in points)]
        frozen = {each["frozen"]: each for each in settings if each.get("frozen")}
        self._versions = list(
            filter(None, (version_of(config.workspace, e) for e in frozen.values()))
        )
        names = {value for each in settings for key, value in leaves(each) if key in FILE_KEYS}
        self.of_settings |= {project_folder() / Path(name).expanduser() for name in names if name}

    def read_runs(self, rows: Sequence[RunRow]) -> None:
        """Take what the runs have used. One without a record may have used anything."""
        used = UsedFiles.of(row.details for row in rows)
        self._of_runs = {path for version in self._versions for path in _places(version, used)}

    def count_restart(self, saved: Sequence[Path]) -> None:
        """Note which files have stopped a round: none, if it has come to its answer."""
        copied = {
            v.root / name for v in self._versions for name, f in v.files.items() if f.is_copied
        }
        places = self.places
        own = {p if p in places else p.parent for p in {*saved} - copied - self.of_settings}
        self._restarts = Counter({place: self._restarts[place] + 1 for place in own})
        self._rewritten |= {path for path, n in self._restarts.items() if n > MAX_RESTARTS}

    def is_output(self, path: Path) -> bool:
        """Return whether it is the runs that have changed a file."""
        if path.suffix not in SOURCES and self._rewritten & {path, path.parent}:
            return True
        return any(is_delivered(DeliveryRecord(each.workspace), path) for each in self._versions)


def _places(version: Version, used: UsedFiles) -> Iterator[Path]:
    """Yield the places at which a save could change the results of some runs."""
    yield from (version.root / name for name in used.files_in(Contents(version)))
    yield from (absolute(name, version.start) for name in used.inputs)
    for use in used.uses:  # a file may be added where a run has looked for one
        yield from (version.root / name for name in use.trees)
        yield from (version.root / name for name in use.paths if not (version.root / name).exists())


def plugin_files() -> set[Path]:
    """Return the user's code that this process has imported itself, and so cannot renew."""
    modules = (m for n, m in list(sys.modules.items()) if not n.startswith(("quorumlab.", "_")))
    files = (getattr(module, "__dict__", {}).get("__file__") or "" for module in modules)
    return {Path(file) for file in files if file.endswith(".py") and is_own_file(file)}
