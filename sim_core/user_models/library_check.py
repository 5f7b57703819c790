"""Make sure that what earlier runs have left in a library changes no result, with `isolation=reimport`.

That isolation imports the model's own modules again for each run, but a library keeps its variables. If a
library numbers its objects, the second run gets other numbers than it would by hand. So a run shares the
process only after a comparison has spoken for that:

1. A *reference* run gets a new interpreter. Its result is right, whatever the libraries do, and is stored.
2. Before the next run, the shared process repeats the reference, and nothing is stored. A run with
   another seed goes before it, so that the repeat is not the first run of that process.
3. If the numbers agree, runs share the process. If they differ, and a second new interpreter shows that
   the model is not simply unseeded, all further runs get new interpreters, and a note says so.

The process also looks at the variables of the model's libraries after each run, and any change ends the
sharing too (`model_process/library_changes.py`). That finds what only some points or seeds do.

A run that takes `LONG_RUN` times as long as the model's import is not worth repeating. The next run is then
a reference again, so long runs simply get new interpreters.

Neither test finds state that cannot be seen and does not affect the reference: in compiled code, in a
closure, or in a library that only other libraries import. A plain loop over the model has the same fault.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.isolation import time_limit
from quorumlab.sim_core.user_models.model_process.messages import Request, Response
from quorumlab.sim_core.user_models.steps import one_by_one

LOG = logging.getLogger("quorumlab.experiment")
LONG_RUN = 10
SPARE_SECONDS = 5.0
KEEPS_STATE = Doubt(
    "library-keeps-state",
    "Each run gets a new interpreter, because a library remembers earlier runs ({subjects}). "
    "The results are not affected",
    advice="To skip this test and its note, set isolation=process.",
)


class Numbers:
    """What a run has given, as strings in which NaN equals itself."""

    def __init__(self, *, has_steps: bool) -> None:
        """A resumed run lacks its first steps, so only its end can be compared."""
        self.has_steps = has_steps
        self._steps = hashlib.sha256()
        self.found: dict[str, str] = {}

    def add(self, response: Response) -> None:
        """Take in the next response."""
        if "done" in response:
            results = {
                **{f"the table {name}": each for name, each in response.get("records", {}).items()},
                **{
                    f"the course of {name}": each
                    for name, each in response.get("series", {}).items()
                },
                **response.get("categories", {}),
                **response["metrics"],
                "the length of a run": response.get("length"),
                "the steps of a run": self._steps.hexdigest(),
            }
            self.found = {name: json.dumps(each, sort_keys=True) for name, each in results.items()}
        elif self.has_steps and "metrics" in response:
            for step in one_by_one([response]):  # how steps are gathered depends on their speed
                values = sorted((name, float(each)) for name, each in step["metrics"].items())
                self._steps.update(repr(values).encode())


Execute = Callable[[Request, Callable[[], None]], Iterable[Response]]
"""Yields the responses to a request, with the isolation that the request names."""


class _Reference(NamedTuple):
    request: Request
    numbers: Numbers
    seconds: float


class LibraryCheck:
    """What the comparison has shown for one model."""

    def __init__(self) -> None:
        self.has_failed = False
        """Whether all further runs need new interpreters."""
        self.note: Doubt | None = None
        self._reference: _Reference | None = None
        self._has_passed = False

    def allows_sharing(self, execute: Execute) -> bool:
        """Return whether a run may use the shared process. This may first make the comparison."""
        reference = self._reference
        self._reference = None
        if reference is not None:
            try:
                self._compare(reference, execute)
            except ModelFailed as error:  # for example, it would change a file outside its copy
                LOG.info("each run gets a new interpreter, since none could be repeated: %s", error)
                self.has_failed = True
        return self._has_passed and not self.has_failed

    def note_reference(
        self, request: Request, numbers: Numbers, seconds: float, import_seconds: float
    ) -> None:
        """Keep a run that has ended in a new interpreter."""
        if seconds < LONG_RUN * import_seconds:
            self._reference = _Reference(request, numbers, seconds)

    def note_shared(self, response: Response) -> None:
        """Take note of a response from the shared process."""
        if change := response.get("library_change"):
            self._fail(f"they change {change}")

    def _fail(self, reason: str) -> None:
        self.has_failed = True
        self.note = replace(KEEPS_STATE, subjects=(reason,))

    def _compare(self, reference: _Reference, execute: Execute) -> None:
        def repeat(request: Request, isolation: str) -> dict[str, str]:
            harmless: Request = {"saves": False, "resume": None, "is_protected": True}
            limit = time_limit(4 * reference.seconds + SPARE_SECONDS, "it takes too long")
            numbers = Numbers(has_steps=reference.numbers.has_steps)
            for response in execute(request | harmless | {"isolation": isolation}, limit):
                self.note_shared(response)
                numbers.add(response)
            return numbers.found

        repeat(_with_other_seeds(reference.request), "reimport")
        if self.has_failed:
            return
        expected = reference.numbers.found
        found = repeat(reference.request, "reimport")
        if names := [n for n in {**expected, **found} if expected.get(n) != found.get(n)]:
            again = repeat(reference.request, "process")  # what differs anyway can show nothing
            if steady := [name for name in names if again.get(name) == expected.get(name)]:
                self._fail(f"{steady[0]} would differ")
        self._has_passed = True


def _with_other_seeds(request: Request) -> Request:
    seeds = {path: (kind, seed ^ 1) for path, (kind, seed) in request["seeds"].items()}
    return request | {"seed": request["seed"] ^ 1, "seeds": seeds}
