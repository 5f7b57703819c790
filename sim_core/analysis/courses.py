"""What a series did before its last step. A verdict on the last value alone can mislead."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.events import Values


class Course(NamedTuple):
    """The series whose last value is a metric of one run."""

    peak: float
    mean: float
    is_total: bool
    """Whether it never falls, as a running total does not."""
    steps: Values | None = None
    """Steps and values are kept only if it is unknown whether a run that ends early is complete."""
    values: Values | None = None

    def at(self, step: float) -> float:
        """Return the last value up to a step, or NaN if there is none."""
        assert self.steps is not None
        assert self.values is not None
        index = int(np.searchsorted(self.steps, step, side="right")) - 1
        return float(self.values[index]) if index >= 0 else np.nan

    @property
    def end(self) -> float | None:
        """The last step, if steps are kept."""
        return None if self.steps is None else float(self.steps[-1])


def course_of(values: Values, steps: Values | None = None) -> Course | None:
    """Return the course of a series, or None if it has no finite value.

    >>> course_of(np.array([1.0, 5.0, np.nan, 0.0]))[:3]
    (5.0, 2.0, False)
    """
    is_finite = np.isfinite(values)
    if not len(values := values[is_finite]):
        return None
    mean, is_total = float((values / len(values)).sum()), bool((values[1:] >= values[:-1]).all())
    course = Course(float(values.max()), mean, is_total)
    return course if steps is None else course._replace(steps=steps[is_finite], values=values)
