"""What a run has printed and written: keep it with the run, and put files where the model meant them."""

from __future__ import annotations

import shutil
import uuid
from collections.abc import Mapping
from pathlib import Path

from quorumlab.sim_core.errors import FileWriteError
from quorumlab.sim_core.runs.run_files import PRINTED, WRITTEN

MAX_PRINTED_BYTES = 2**18
MAX_KEPT_BYTES = 16 * 2**20
"""Most that is kept of one run's files. The smallest come first."""
TOO_LARGE = (
    f"Only {MAX_KEPT_BYTES >> 20} MiB of each run's files are kept in the workspace. "
    "Larger ones are only where the model wrote them, so give each run's file its own name."
)


def files_to_keep(
    printed: bytes, tables: Mapping[str, str], written: Mapping[str, Path]
) -> tuple[dict[str, bytes], list[str]]:
    """Return a run's files by their names in the workspace, and warnings.

    `written` has the run's private files, by their path from the folder in which it started.
    """
    files = {PRINTED: printed} if printed else {}
    room, warnings = MAX_KEPT_BYTES, []
    for name, path in sorted(written.items(), key=lambda item: item[1].stat().st_size):
        if path.stat().st_size > room:
            warnings.append(TOO_LARGE)
            break
        parts = ["_parent_" if part == ".." else part for part in Path(name).parts]
        files["/".join([WRITTEN, *parts])] = content = path.read_bytes()
        room -= len(content)
    for name, text in tables.items():
        if len(text) > room:
            warnings.append(
                f"{name} is not kept: a run's files may take {MAX_KEPT_BYTES >> 20} MiB."
            )
        else:
            files[name] = text.encode(errors="replace")
            room -= len(text)
    return files, warnings


def deliver(private: Path, original: Path) -> None:
    """Copy a file that a run wrote to its place in the user's folder, whole or not at all.

    Raises:
        FileWriteError: the folder cannot be written.
    """
    temporary = original.resolve().with_name(f".quorumlab-{uuid.uuid4().hex}")
    try:
        temporary.parent.mkdir(parents=True, exist_ok=True)
        try:
            shutil.copy(private, temporary)
            temporary.replace(original.resolve())
        finally:
            temporary.unlink(missing_ok=True)
    except OSError as error:
        raise FileWriteError(place=original, reason=error.strerror or error) from error
