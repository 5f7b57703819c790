"""Give up an experiment whose first runs all fail with the same error."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Mapping, Sequence

from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.execution.batches import Batch

FIRST_RUNS = 10
"""Replicates of the first point that must fail. Fewer could be bad luck with the seeds."""


class EarlyFailure:
    """Holds back all but the first runs of each point for as long as every run fails alike."""

    def __init__(self, specs: Sequence[RunSpec]) -> None:
        each = math.ceil(FIRST_RUNS / len({spec.point for spec in specs}))
        self._first = {
            spec.run_key
            for spec in specs
            if spec.replicate < (FIRST_RUNS if spec.point == specs[0].point else each)
        }
        self._outcomes: set[str | None] = set()
        self._held: list[Batch] = []

    def remaining(self, waiting: deque[Batch], errors: Mapping[str, str | None]) -> deque[Batch]:
        """Return the batches to execute, given each error of a batch that ended (None: no error)."""
        self._outcomes |= {error and error.partition("\n")[0] for error in errors.values()}
        if None in self._outcomes or len(self._outcomes) > 1:
            waiting.extend(self._held)
            self._held.clear()
            return waiting
        kept: deque[Batch] = deque()
        for batch in waiting:
            if first := [spec for spec in batch.specs if spec.run_key in self._first]:
                kept.append(Batch(batch.index, first))
            if later := [spec for spec in batch.specs if spec.run_key not in self._first]:
                self._held.append(Batch(batch.index, later))
        return kept
