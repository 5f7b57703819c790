"""Give up an experiment whose first runs all fail with the same error.

A mistake in the model would otherwise fail each of 10,000 runs. If the first batch has only
failures with the same first line, all but the first replicates of each point are taken out of the
schedule. As soon as any run succeeds, or fails in another way, they return to the schedule. Otherwise
they stay planned.

`simulate` in `tasks/simulate.py` switches this on for a round, under two conditions:

- No run of the round has begun or has a result. So a second command tries all runs. If it gave up too,
  the same first runs would fail again, and the user could never reach the others.
- The study does not choose its own values (`Traits.explores`). A search or a calibration expects the
  model to fail at some values, so failures at its first points say nothing about later ones.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.tasks.execution.schedule import Schedule

FIRST_RUNS = 10
"""Replicates of the first point that must fail. Fewer could be bad luck with the seeds."""


class EarlyFailure:
    """Keeps all but the first runs of each point out of the schedule while every run fails alike."""

    def __init__(self, points: Sequence[Sequence[RunSpec]]) -> None:
        """`points` has the runs of each point."""
        self._first_point = points[0][0].point
        self._n_of_others = math.ceil(FIRST_RUNS / len(points))
        self._outcomes: set[str | None] = set()
        self._held: list[RunSpec] = []

    def review(self, waiting: Schedule, errors: Mapping[str, str | None]) -> None:
        """Take runs out of the schedule, or return them to it, after a batch has ended.

        `errors` has the error of each run of the batch, or None for a run that has succeeded.
        """
        is_first = not self._outcomes
        self._outcomes |= {error and error.partition("\n")[0] for error in errors.values()}
        if None in self._outcomes or len(self._outcomes) > 1:
            waiting.add(self._held)
            self._held = []
        elif is_first:
            self._held = waiting.remove(self._is_later)

    def _is_later(self, spec: RunSpec) -> bool:
        n_first = FIRST_RUNS if spec.point == self._first_point else self._n_of_others
        return spec.replicate >= n_first
