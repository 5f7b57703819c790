"""Mean and spread of a series at each step, from a few runs at a time."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.series.spans import Spans

Flags = NDArray[np.bool_]
CARRIED_AT_ONCE = 200_000
"""The number of values that are filled in at once for runs that stopped early."""


class Curve(NamedTuple):
    """A series over the runs of a point. Undefined values are NaN."""

    steps: NDArray[np.intp]
    n: Values
    """The number of runs with a value at each step."""
    mean: Values
    sd: Values
    is_carried: bool
    """Whether the final value of a run stands in for later steps."""
    are_events: bool
    """Whether all values are 0 or 1."""
    is_never_negative: bool
    width: int = 1
    """The number of steps that each run was first averaged over. `steps` are the span middles."""


class RunningSums:
    """Sums of a series at each step. Values whose magnitude exceeds `largest` are left out.

    The sums are of deviations from one of the step's values, so that a small spread is not lost to
    rounding.
    """

    def __init__(self, largest: float = math.inf) -> None:
        """Start without runs."""
        self._largest = largest
        self._sums = np.zeros((4, 0))
        """Four rows: the count, the origin, the sum of deviations, and the sum of their squares."""
        self._flags = np.zeros((2, 0), dtype=bool)
        """Two rows: whether any run has the step, and whether any run has a value at the step."""
        self._finals: list[Values] = []
        """Rows of a final value, the first step that it fills, and the end of the filled steps."""
        self._are_events = True
        self._is_never_negative = True

    @property
    def has_value(self) -> Flags:
        """Whether any run has a value at each step."""
        return self._flags[1, :]

    def add(self, values: Values, has_step: Flags, lengths: Values, ends: Values) -> None:
        """Add runs. A run's final value fills the steps from the run's length up to its end.

        Args:
            values: `[n_runs, n_steps]`, NaN where undefined.
            has_step: `[n_steps]`, whether any of the runs has the step.
            lengths: `[n_runs]`, the length of each run.
            ends: `[n_runs]`, the step before which filling stops.
        """
        self._count(values)
        self._flags[0, : len(has_step)] |= has_step
        final, first = final_values(values, lengths)
        self._finals.append(np.stack([final, first, ends], 1)[~np.isnan(final) & (first < ends)])

    def add_complete(self, values: Values) -> None:
        """Add runs `[n_runs, n_steps]` whose final values have been carried forward already."""
        self._count(values)
        self._flags[0, : values.shape[1]] = True

    def _grow(self, n_steps: int) -> None:
        n_new_steps = n_steps - self._sums.shape[1]
        if n_new_steps > 0:
            self._sums = np.hstack([self._sums, np.zeros((4, n_new_steps))])
            self._flags = np.hstack([self._flags, np.zeros((2, n_new_steps), dtype=bool)])

    def _count(self, values: Values) -> None:
        n_steps = values.shape[1]
        self._grow(n_steps)
        self._flags[1, :n_steps] |= ~np.isnan(values).all(axis=0)
        is_counted = np.abs(values) <= self._largest
        self._is_never_negative = self._is_never_negative and not (values < 0).any()
        if self._are_events:
            self._are_events = not (is_counted & (values != 0) & (values != 1)).any()
        n, origin, distances, squares = self._sums[:, :n_steps]
        highest = values.max(axis=0, where=is_counted, initial=-math.inf)
        np.copyto(origin, highest, where=n == 0)
        with np.errstate(over="ignore", invalid="ignore"):  # such steps become gaps
            deviations = np.where(is_counted, values - origin, 0.0)
            n += is_counted.sum(axis=0)
            distances += deviations.sum(axis=0)
            squares += (deviations * deviations).sum(axis=0)

    def carry(self, is_recorded: Flags) -> bool:
        """Count final values at the later recorded steps. Return whether any value was carried."""
        steps = np.arange(len(is_recorded))
        finals = np.concatenate(self._finals)
        finals = finals[finals[:, 1] < len(steps)]
        at_once = 1 + CARRIED_AT_ONCE // len(steps)
        is_carried = False
        for start in range(0, len(finals), at_once):
            final, first, end = finals[start : start + at_once].T[:, :, np.newaxis]
            stands_in = is_recorded & (first <= steps) & (steps < end)
            self._count(np.where(stands_in, final, np.nan))
            is_carried = is_carried or bool(stands_in.any())
        return is_carried

    def curve(self, *, is_carried: bool) -> Curve:
        """Return the curve. If values were carried, it has no gaps."""
        steps = np.flatnonzero(self._flags[1 if is_carried else 0])
        n, origin, distances, squares = self._sums[:, steps]
        with np.errstate(over="ignore", invalid="ignore", divide="ignore"):
            mean = (n * origin + distances) / n
            sd = np.sqrt(np.maximum(squares - distances * distances / n, 0) / (n - 1))
        return Curve(steps, n, mean, sd, is_carried, self._are_events, self._is_never_negative)


class SpanSums:
    """Sums of each run's means over spans of steps.

    The steps of a run are correlated, so the spread of these means does not follow from `RunningSums`.
    """

    def __init__(self, whole: Curve, is_recorded: Flags, most: int) -> None:
        """Prepare to shorten a curve.

        Args:
            whole: The curve at its full length.
            is_recorded: The `recorded_steps` of the curve.
            most: The maximum number of values in the shortened curve.
        """
        self._spans = Spans.of(len(is_recorded), most)
        self._is_recorded = is_recorded
        self._sums = RunningSums()
        self._traits = whole.is_carried, whole.are_events, whole.is_never_negative

    def add(self, values: Values, lengths: Values, ends: Values) -> None:
        """Add runs, as `RunningSums.add` does."""
        steps = np.arange(self._spans.n_steps)
        values = values[:, : len(steps)]  # a running experiment may have grown meanwhile
        final, first = final_values(values, lengths)
        at_once = 1 + CARRIED_AT_ONCE // len(steps)
        for start in range(0, len(values), at_once):
            runs = slice(start, start + at_once)
            stands_in = (
                self._is_recorded & (first[runs, None] <= steps) & (steps < ends[runs, None])
            )
            filled = np.where(stands_in, final[runs, None], np.nan)
            np.copyto(filled[:, : values.shape[1]], values[runs], where=~np.isnan(values[runs]))
            # With both infinities in a span, the run would have no mean there, and be left out.
            has_infinity = self._spans.means(np.isinf(filled).astype(np.float64)) > 0
            means = self._spans.means(filled)
            self._sums.add_complete(np.where(has_infinity & np.isnan(means), np.inf, means))

    def curve(self) -> Curve:
        """Return the curve. Each mean is placed at the middle of the steps that have a value."""
        spans = self._spans
        span_curve = self._sums.curve(is_carried=self._traits[0])
        middles = spans.means(np.where(self._is_recorded, np.arange(spans.n_steps), np.nan))
        steps = np.where(np.isnan(middles), spans.middles, middles).astype(np.intp)[
            span_curve.steps
        ]
        return Curve(
            steps, span_curve.n, span_curve.mean, span_curve.sd, *self._traits, spans.width
        )


def final_values(values: Values, lengths: Values) -> tuple[Values, Values]:
    """Return the final value of each run, and the first step that this value may fill."""
    last = values.shape[1] - 1 - np.isnan(values)[:, ::-1].argmin(axis=1)
    return values[np.arange(len(values)), last], np.maximum(last + 1, lengths)


def recorded_steps(points: Sequence[RunningSums]) -> Flags:
    """Return whether any of the points has a value at each step."""
    is_recorded = np.zeros(max(len(sums.has_value) for sums in points), dtype=bool)
    for sums in points:
        is_recorded[: len(sums.has_value)] |= sums.has_value
    return is_recorded


def finish(points: Sequence[RunningSums]) -> list[Curve]:
    """Return the curves of points that are shown together. The sums cannot be used afterwards.

    Runs that stopped early keep their final value at the steps at which any point has a value.
    """
    is_recorded = recorded_steps(points)
    carried = [sums.carry(is_recorded) for sums in points]
    return [sums.curve(is_carried=any(carried)) for sums in points]
