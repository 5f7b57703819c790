"""Abandon an experiment whose first runs all fail with the same error.

Without this check, a mistake in the model could make 10,000 runs fail one after the other. If all
runs of the first batch fail, and their errors have the same cause, only the first replicates
of each point stay in the schedule. As soon as any run succeeds or fails with a different error, the
removed runs return to the schedule. If that never happens, the removed runs remain in the state
`planned`.

`simulate` in `tasks/stages/simulate.py` enables this check for a round if both of these conditions hold:

- No run of the round has begun or has a result. A repeated command therefore tries all runs. If the
  repeated command stopped early too, the same first runs would fail again, and the user could never
  reach the other runs.
- The study does not choose the parameter values itself (`Traits.explores`). A search or a
  calibration expects the model to fail for some values, so failures at its first points say nothing
  about later points.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.text.causes import cause_of
from quorumlab.tasks.execution.scheduling.schedule import Backlog

FIRST_RUNS = 10
"""How many replicates of the first point must fail before the experiment is abandoned.

Fewer failures could be due to the seeds.
"""


class EarlyFailure:
    """Schedules only the first runs of each point, as long as every run fails in the same way."""

    def __init__(self, points: Sequence[Sequence[RunSpec]]) -> None:
        """Create the check for a round. `points` holds the round's runs, grouped by point."""
        self._first_point = points[0][0].point
        self._n_first_of_other_points = math.ceil(FIRST_RUNS / len(points))
        self._outcomes: set[str | None] = set()
        self._held: list[RunSpec] = []

    def review(self, waiting: Backlog, errors: Mapping[str, str | None]) -> None:
        """Remove runs from the schedule, or put them back, after a batch has ended.

        Args:
            waiting: The runs that have not started.
            errors: Maps the key of each run in the batch to its error, or to None on success.
        """
        is_first = not self._outcomes
        self._outcomes |= {error and cause_of(error) for error in errors.values()}
        if None in self._outcomes or len(self._outcomes) > 1:
            waiting.add(self._held)
            self._held = []
        elif is_first:
            self._held = waiting.remove(self._is_later)

    def _is_later(self, spec: RunSpec) -> bool:
        n_first = FIRST_RUNS if spec.point == self._first_point else self._n_first_of_other_points
        return spec.replicate >= n_first
