"""Make sure that what earlier runs have left in a library changes no result, with `isolation=reimport`.

That isolation imports the model's own modules again for each run, but a library keeps its variables. If a
library numbers its objects, the second run gets other numbers than it would by hand. So a run shares the
process only after a comparison has spoken for that:

1. A *reference* run gets a new interpreter. Its result is right, whatever the libraries do, and is stored.
2. Before the next run, the shared process repeats the reference, and nothing is stored. The first time,
   another seed goes before it, so that the repeat is not the first run of that process.
3. If the numbers agree, runs share the process. If they differ, and a second new interpreter shows that
   the model is not simply unseeded, all further runs get new interpreters, and a note says so.

The process also reports which variables of its libraries have changed (`model_process/library_changes.py`).
While there are none, one comparison serves all runs. Otherwise each further point needs one, since a
library may remember the first point's values. A change in a new place asks for another comparison too.

A run that takes `LONG_RUN` times as long as the model's import is not worth repeating. The next run is then
a reference again, so long runs simply get new interpreters.

What this cannot find is state in compiled code, or in a library that only other libraries import, if it
matters at other points than the first. A plain loop over the model has the same fault.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.isolation import time_limit
from quorumlab.sim_core.user_models.model_process.messages import Request, Response

LOG = logging.getLogger("quorumlab.experiment")
LONG_RUN = 10
SPARE_SECONDS = 5.0
Execute = Callable[[Request, Callable[[], None]], Response]
"""Returns the last response to a request, with the isolation that the request names."""
KEEPS_STATE = Doubt(
    "library-keeps-state",
    "Each run gets a new interpreter, because a library remembers earlier runs, which would change "
    "{subjects}. The results are not affected",
    advice="To skip this test and its note, set isolation=process.",
)


class _Reference(NamedTuple):
    request: Request
    numbers: dict[str, str]
    seconds: float


class LibraryCheck:
    """What the comparisons have shown for one model."""

    def __init__(self) -> None:
        self.has_failed = False
        """Whether all further runs need new interpreters."""
        self.note: Doubt | None = None
        self._reference: _Reference | None = None
        self._has_compared = False
        self._changes: set[str] = set()
        self._trusted_point: str | None = None
        """The point of the last comparison, unless a library has changed in a new place since."""

    def allows_sharing(self, request: Request, execute: Execute) -> bool:
        """Return whether a run may use the shared process. This may first make a comparison."""
        reference = self._reference
        self._reference = None
        if reference is not None and self._serves(_point_of(reference.request), request):
            try:
                self._compare(reference, execute)
            except ModelFailed as error:  # for example, it would change a file outside its copy
                LOG.info("each run gets a new interpreter, since none could be repeated: %s", error)
                self.has_failed = True
        return not self.has_failed and self._serves(self._trusted_point, request)

    def note_reference(
        self, request: Request, last: Response, seconds: float, import_seconds: float
    ) -> None:
        """Keep a run that has ended in a new interpreter."""
        if seconds < LONG_RUN * import_seconds:
            self._reference = _Reference(request, _numbers(last), seconds)

    def note_shared(self, last: Response) -> None:
        """Take note of a run that has ended in the shared process."""
        if new := set(last.get("library_changes", ())) - self._changes:
            self._changes |= new
            self._trusted_point = None

    def _serves(self, point: str | None, request: Request) -> bool:
        return point is not None and (not self._changes or point == _point_of(request))

    def _compare(self, reference: _Reference, execute: Execute) -> None:
        def repeat(request: Request, isolation: str) -> dict[str, str]:
            harmless: Request = {"saves": False, "resume": None, "is_protected": True}
            limit = time_limit(4 * reference.seconds + SPARE_SECONDS, "it takes too long")
            last = execute(request | harmless | {"isolation": isolation}, limit)
            self.note_shared(last)
            return _numbers(last)

        expected = reference.numbers
        if not self._has_compared:
            repeat(_with_other_seeds(reference.request), "reimport")
        self._has_compared = True
        found = repeat(reference.request, "reimport")
        names = sorted(n for n in {*expected, *found} if expected.get(n) != found.get(n))
        if names:
            again = repeat(reference.request, "process")
            steady = [name for name in names if again.get(name) == expected.get(name)]
            # Numbers that differ anyway can show nothing. Then any change in a library counts.
            self.has_failed = bool(steady or self._changes)
            if steady:
                self.note = replace(KEEPS_STATE, subjects=tuple(steady[:3]))
        self._trusted_point = _point_of(reference.request)


def _point_of(request: Request) -> str:
    return repr([request.get(key) for key in ("parameters", "intervention", "edits", "collect")])


def _with_other_seeds(request: Request) -> Request:
    seeds = {path: (kind, seed ^ 1) for path, (kind, seed) in request["seeds"].items()}
    return request | {"seed": request["seed"] ^ 1, "seeds": seeds}


def _numbers(last: Response) -> dict[str, str]:
    """Return each result as a string, in which NaN equals itself."""
    results = {
        **{f"the table {name}": table for name, table in last.get("records", {}).items()},
        **{f"the course of {name}": values for name, values in last.get("series", {}).items()},
        **last.get("categories", {}),
        **last["metrics"],
        "the length of a run": last.get("length"),
    }
    return {name: json.dumps(value, sort_keys=True) for name, value in results.items()}
