"""Collect the outputs of a run from its private copy.

`Checkout.changes` says which paths differ after the run. Delivery needs to know more about each, and only
the worker can tell, while it still has the copy:

- Was the file written anew, or appended to? Of an appended file, only the run's own part is the output,
  so that ten runs which each add a row to `log.csv` deliver ten rows.
- May later runs see the file (`Output.hiding`)? A file that the run has read is also an input, and is
  never hidden. Any other is hidden, so that it does not make a new version (`written.py`).
- What did the run find at that path (`Output.before`)? Delivery refuses to replace a later edit.
"""

from __future__ import annotations

import stat
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from quorumlab.sim_core.model_interface.outputs import Output
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.versions.fingerprints import sha256_of_part
from quorumlab.sim_core.versions.private_copy.checkout import Checkout, Content
from quorumlab.sim_core.versions.private_copy.manifest import READ_UNOBSERVED, Opened

UNCHECKED = ""
"""Stands for the hash of a beginning that is known only by its size."""


def collect_outputs(
    checkout: Checkout, changes: Iterable[Path], opened: Opened, beginnings: Mapping[str, Content]
) -> Iterator[tuple[Output, Path]]:
    """Yield each output with its path in the copy. The content of an appended file ends that file.

    `beginnings` has what a resumed run found in the files that it appends to.
    """
    for path in changes:
        name = relative_name(path, checkout.cwd)
        mode = path.lstat().st_mode
        if stat.S_ISREG(mode):
            path.chmod(mode | stat.S_IRUSR)
            found = Output(name, "file", stat.S_IMODE(mode))
            found = _with_content(found, path, checkout, opened, beginnings.get(name))
            # A file that was only touched must not bring what is private into the workspace.
            if not found.is_unchanged or checkout.original(path) not in checkout.sources:
                yield found, path
        elif checkout.was_placed(path):  # the user's own link or folder stays as it is
            continue
        elif stat.S_ISDIR(mode):
            yield Output(name, "folder", stat.S_IMODE(mode)), path
        elif stat.S_ISLNK(mode):
            yield Output(name, "link", target=checkout.as_original(str(path.readlink()))), path


def _with_content(
    output: Output, path: Path, checkout: Checkout, opened: Opened, resumed: Content | None
) -> Output:
    """Return a file with its hash, and with what delivery must know about the run's use of it."""
    is_unread = checkout.is_unread(path)
    size = path.stat().st_size
    first = checkout.first.get(path)
    file = checkout.file_at(path)
    beginning = resumed or first or Content(0, UNCHECKED)
    keeps_beginning = size >= beginning.size and (
        beginning.sha256 in (UNCHECKED, sha256_of_part(path, 0, beginning.size))
    )
    has_grown = keeps_beginning and 0 < beginning.size < size
    how = opened.written.get(str(path))
    is_observed = how is not None and path.suffix not in READ_UNOBSERVED
    # The content alone does not prove an append. A program that rewrites a table also keeps its
    # beginning, and its rows would arrive twice.
    is_appended = how == "a" and keeps_beginning
    offset = beginning.size if is_appended else 0
    is_read = str(path) in opened.read
    # Where Python has not seen the writing, it has not seen a reading either. The file's access time, or
    # a beginning that was kept, then suggests one.
    may_be_read = file is not None and not is_observed and (has_grown or not is_unread)
    output = replace(
        output,
        kind="appended" if is_appended else "file",
        size=size - offset,
        sha256=sha256_of_part(path, offset, size - offset),
        before=None if first is None else first.sha256,
        was_looked_for=opened.has_looked_for(path) or (how == "a" and not is_appended),
        waits=checkout.original(path) in checkout.sources and (is_read or file is not None),
    )
    if is_read or may_be_read:
        return replace(output, hiding="never")
    # What a run overwrites unread stays an output when the user runs the model by hand.
    is_always = how == "a" or (file is not None and how is not None)
    return replace(output, hiding="always" if is_always else "unchanged")
