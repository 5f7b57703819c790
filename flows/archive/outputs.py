"""Pack what runs have printed and written, without what the archive leaves out of the project.

A model may copy its input into its output folder, and the copy would publish a file that was left out.
So an output stays out if it has the hash of such a file, or the name of a missing one. It also stays
out if it is excluded or looks like a secret. Whatever else runs derived from a left-out file is
packed, because quorumlab cannot tell it from other results.

No hash chain covers these files, so their texts can be cleaned of local paths and hidden names. The
tables of runs cannot be cleaned, see `tables.py`.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from quorumlab.flows.archive.container import WORKSPACE
from quorumlab.flows.archive.names import Names
from quorumlab.flows.archive.needs import UNUSED, Needs
from quorumlab.flows.archive.privacy import is_secret
from quorumlab.flows.archive.project import CONFIDENTIAL, EXCLUDED, ProjectFiles
from quorumlab.sim_core.model_interface.outputs import WRITTEN
from quorumlab.sim_core.runs.run_files import PRINTED, RunFiles
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.runs.small_files import StoredFile
from quorumlab.sim_core.system.folders.workspace import write_whole

COPIED = "runs made it from a file that is left out"


class RunFile(NamedTuple):
    """A file of a run in the workspace."""

    name: str
    """For an output, its path from the run's working folder."""
    stored: StoredFile


def files_of_runs(workspace: Path, rows: Iterable[RunRow]) -> list[RunFile]:
    """Return the stored files of runs."""
    files = RunFiles(workspace)
    return [
        RunFile(stored.name.removeprefix(f"{WRITTEN}/"), stored)
        for row in rows
        if row.has_result
        for stored in files.stored(row.run_key, row.horizon, row.attempt)
    ]


def publishable(
    files: Iterable[RunFile], project: ProjectFiles, every: Sequence[Needs]
) -> Iterator[RunFile]:
    """Yield the files that may be packed, and note the others as left out."""
    files = list(files)
    missing = project.missing
    written = {file.name for file in files}  # the project may have the same from a run by hand
    # The hashes of left-out files whose copies must stay out too. A file that is only unused is
    # not private, and a content that is packed under another name is public anyway.
    withheld = {
        file.sha256
        for needs in every
        for name, file in needs.version.files.items()
        if (shown := project.name_of(needs.version, name)) in missing
        or (shown not in written and project.left_out.get(shown, UNUSED) != UNUSED)
    } - {sha256 for _, sha256 in project.contents}
    for file in files:
        place = project.source / file.name
        content = file.stored.read_bytes()
        if project.choices.excludes(place):
            project.left_out[file.name] = EXCLUDED
        elif project.choices.includes(place):
            yield file
        elif is_secret(file.name, content):
            project.left_out[file.name] = CONFIDENTIAL
        # All empty files have one hash, so an empty output is no copy.
        elif file.name in missing or (content and hashlib.sha256(content).hexdigest() in withheld):
            project.left_out.setdefault(file.name, COPIED)
        else:
            yield file


def copy_run_files(files: Iterable[RunFile], project: ProjectFiles, names: Names) -> None:
    """Write files into the archive's workspace. Texts lose local paths and hidden names."""
    paths = project.paths
    for name, stored in files:
        content = stored.read_bytes()
        if b"\0" not in content:
            text = content.decode(errors="surrogateescape")
            text = paths.removed(text) if paths.are_in(content) else text
            content = names.removed(text, is_data=name != PRINTED).encode(errors="surrogateescape")
        write_whole(
            project.target / WORKSPACE / stored.path.relative_to(project.store.workspace), content
        )
