"""Check that a run gives the same numbers in a fresh interpreter."""

from __future__ import annotations

import time
from collections.abc import Generator
from contextlib import closing
from typing import Any

from quorumlab.sim_core.errors import ModelFailed, RunTimeout
from quorumlab.sim_core.messages import listed
from quorumlab.sim_core.models.external.steps import one_by_one

Values = dict[str, Any]
REPEATED_SECONDS = 5.0
"""Of a longer run, only the steps of this time are repeated."""


class Repeat:
    """The first responses of a run, to compare with those of its repeat."""

    def __init__(self, earlier: list[Values]) -> None:
        """A resumed run passes the first responses from before its checkpoint."""
        self.expected = list(earlier)
        self._end = time.monotonic() + (0 if earlier else REPEATED_SECONDS)

    def note(self, response: Values) -> None:
        """Remember a response of the run itself."""
        if "metrics" in response and (not self.expected or time.monotonic() < self._end):
            self.expected += map(_numbers, one_by_one([response]))

    def verdict(self, responses: Generator[Values], advice: str) -> Values:
        """Read the repeat as far as needed, and return the run's details about it."""
        try:
            with closing(responses):
                differing = self._differing(responses)
        except (ModelFailed, RunTimeout) as error:
            reason = str(error).partition("\n")[0]
            return {
                "warnings": [f"The seed could not be checked, because a repeat failed: {reason}"]
            }
        if not differing:
            return {"reproducible": True}
        text = f"Two runs with the same seed differ in {listed(differing)}. {advice}"
        return {"reproducible": False, "warnings": [text]}

    def _differing(self, responses: Generator[Values]) -> list[str]:
        found = (_numbers(response) for response in one_by_one(responses) if "metrics" in response)
        for one, other in zip(self.expected, found, strict=False):
            # repr makes NaN equal to NaN
            if names := [n for n in one | other if repr(one.get(n)) != repr(other.get(n))]:
                return names
        return []


def _numbers(response: Values) -> Values:
    end = {"the number of steps": response["length"]} if "length" in response else {}
    return {**response["metrics"], **response.get("series", {}), **end}
