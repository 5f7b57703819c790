"""Notice saved files by their sizes and times. A save counts from the start of a round on.

No library for file events is used. Which files a run has read is known only afterwards, when their
events are gone, so sizes and times must be compared anyway. That also works on network folders, and
with editors that save by renaming.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from quorumlab.sim_core.versions.fingerprints import MAX_FILES, files_at
from quorumlab.sim_core.versions.freeze import NO_INPUTS
from quorumlab.sim_core.versions.written import is_redirected_output

POLL_SECONDS = 0.1
COST = 0.05
"""The least time between two looks, and the share of the time that they may take."""
Stamp = tuple[int, int, int]


class Saves:
    """Watches files, folders and patterns.

    A round learns only on its way which places matter. So a file that is seen for the first time counts
    as saved if it has changed since the round began.
    """

    def __init__(self) -> None:
        self._places: set[Path] = set()
        self._stamps: dict[Path, Stamp] = {}
        self._since = time.time_ns()
        self._listed: set[Path] = set()
        """The places whose files were all known at the last look. A new file there needs no clock."""

    def begin(self) -> None:
        """Take the files as they are now."""
        self._since = time.time_ns()
        self._stamps = {path: _stamp(found) for path, found in self._files(self._places)}
        self._listed = set(self._places)

    def watch(self, places: Iterable[Path]) -> None:
        """Watch these places instead of the earlier ones."""
        self._places = set(places)
        self._listed &= self._places
        present = dict(self._files(self._places))
        self._stamps = {p: s for p, s in self._stamps.items() if p in present or p in self._places}

    def saved(self, ignore: Callable[[Path], bool] = lambda _: False) -> list[Path]:
        """Return the files that were saved or removed. A change that is ignored stays so."""
        listed = dict(self._files(self._listed))
        present = dict(self._files(self._places - self._listed)) | listed
        now = time.time_ns()
        saved = list(self._stamps.keys() - present)
        for path, found in present.items():
            if path in self._stamps:
                is_saved = _stamp(found) != self._stamps[path]
            elif path in listed:
                is_saved = True  # whatever the clock of a file server says
            else:
                is_saved = self._since <= found.st_ctime_ns <= now
            if is_saved and not (is_redirected_output(path) or ignore(path)):
                saved.append(path)
            else:
                self._stamps[path] = _stamp(found)
        self._listed = set(self._places)
        return sorted(saved)

    def wait(self) -> list[Path]:
        """Return the saved files, once there are some and they have stopped changing."""
        earlier = None
        while True:
            began = time.thread_time()
            saved = self.saved()
            state = (
                {path: _stamp(found) for path, found in self._files(self._places)}
                if saved
                else None
            )
            if saved and state == earlier:
                return saved
            earlier = state
            time.sleep(min(2.0, max(POLL_SECONDS, (time.thread_time() - began) / COST)))

    def _files(self, places: Iterable[Path]) -> Iterator[tuple[Path, os.stat_result]]:
        for place in places:
            for path in [place] if os.path.isfile(place) else islice(files_at(place), MAX_FILES):  # noqa: PTH113 - it may be unreadable
                if path == place or not NO_INPUTS.match_file(path.name.lower()):
                    with suppress(OSError):  # an editor is replacing it; NFS calls its handle stale
                        yield path, path.stat()


def _stamp(found: os.stat_result) -> Stamp:
    return found.st_ino, found.st_size, found.st_mtime_ns
