"""Read the series of runs at common steps or times, so that they can be combined and averaged.

Runs differ in their length, and the events of a discrete-event model happen at other times in each run.
`AlignedRuns` therefore reads the runs twice. The first pass finds the *grid* of each series: the steps at
which any run has a value, or the times of a clock. Later passes yield a few runs at a time, with a value
at each place of that grid. Small experiments are kept in memory, and are read only once.

- **Steps.** A run that stopped early keeps its final value (see `curves.py`). Each series has its own
  grid, so a census of 60 days is not stretched by a log of 3,000 patients.
- **A clock.** Each value lasts until the next event. For example, a run with the times 0, 2.5, 4 and the
  queue lengths 1, 3, 2 has the values 1, 1, 3, 2, 2 on the grid 0, 2, 3, 4, 5.

Final values are carried before any formula is computed, so that `burnt / step` goes on falling after a
fire has ended.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import reduce
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.analysis.curves import runs_in_frames, values_of_runs
from quorumlab.sim_core.analysis.events import Values
from quorumlab.sim_core.analysis.frames import VALUES_AT_ONCE, StepsOf
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.analysis.running_sums import Flags, final_values

MAX_TIMES = 1_000
"""If a clock has more different times, its grid has this many at even distances."""


class Batch(NamedTuple):
    """A few runs of one point, as they are stored."""

    records: Sequence[RunRecord]
    series: Mapping[str, Values]
    """`[n_runs, n_steps]` for each series that these runs have."""
    lengths: Values
    ends: Values
    """With `lengths`, the steps for which a run's final value may stand in."""

    @property
    def label(self) -> str:
        """The label of the point."""
        return self.records[0].label

    def rows(self, runs: slice) -> Batch:
        """Return some of the runs."""
        series = {name: values[runs] for name, values in self.series.items()}
        return Batch(self.records[runs], series, self.lengths[runs], self.ends[runs])


class AlignedRuns:
    """The series `names` of finished runs, over their steps or over the series `clock`."""

    def __init__(
        self,
        steps_of: StepsOf,
        runs: Sequence[RunRecord],
        names: Collection[str],
        clock: str | None = None,
    ) -> None:
        """Read the runs once, to find the grids."""
        self._steps_of = steps_of
        self._names = {*names, *filter(None, [clock])}
        self._meanings = meanings_of(runs)
        self._points: dict[str, list[RunRecord]] = {}
        for run in runs:
            self._points.setdefault(run.label, []).append(run)
        self.clock = clock
        self.does_clock_fall = False
        """Whether the clock goes back within some run. It is then no clock."""
        self.of_other_length: set[str] = set()
        """The series that end in another row than the clock, in some run that has both."""
        self.is_carried: set[str] = set()
        """The series in which `values` has carried a final value forward."""
        self._recorded: dict[str, dict[str, Flags]] = {}
        """By series and label, whether any run has a value at each step."""
        self._times: Values = np.empty(0)
        self._has_many_times = False
        self._kept: list[Batch] | None = None
        kept = []
        n_values = 0
        for batch in self._read(self._points):
            self._survey(batch)
            n_values += sum(values.size for values in batch.series.values())
            kept.append(batch)
            if n_values > VALUES_AT_ONCE:
                kept.clear()
        if n_values <= VALUES_AT_ONCE:
            self._kept = kept

    def _read(self, labels: Collection[str]) -> Iterator[Batch]:
        groups = [runs for label, runs in self._points.items() if label in labels]
        for part in runs_in_frames(self._steps_of, groups, self._names.intersection):
            series = {name: values_of_runs(part, name, self._meanings) for name in part.columns}
            yield Batch(part.records, series, part.lengths, part.ends)

    def _survey(self, batch: Batch) -> None:
        for name, values in batch.series.items():
            points = self._recorded.setdefault(name, {})
            has_value = np.asarray(~np.isnan(values).all(axis=0))
            points[batch.label] = _either(points.get(batch.label, has_value), has_value)
        if self.clock is not None and self.clock in batch.series:
            times = batch.series[self.clock]
            self.does_clock_fall |= bool((times < np.fmax.accumulate(times, axis=1)).any())
            n_times = _n_rows(times)
            for name, values in batch.series.items():
                n_values = _n_rows(values)
                if ((n_values > 0) & (n_values != n_times)).any():
                    self.of_other_length.add(name)
            self._times = np.union1d(self._times, times[np.isfinite(times)])
            if len(self._times) > MAX_TIMES:
                self._has_many_times = True
                self._times = self._times[[0, -1]]

    def has_steps(self, name: str) -> bool:
        """Return whether a series has a value after the first step. A single number is stored there."""
        return any(flags[1:].any() for flags in self._recorded.get(name, {}).values())

    def grid(self, names: Collection[str]) -> Values:
        """Return the steps at which all of some series have a value in some run, or the clock's times."""
        if self.clock is not None:
            if self._has_many_times:
                return np.linspace(self._times[0], self._times[-1], MAX_TIMES)
            return self._times
        nowhere = np.zeros(0, dtype=bool)
        recorded = (reduce(_either, self._recorded.get(n, {}).values(), nowhere) for n in names)
        steps = reduce(np.intersect1d, map(np.flatnonzero, recorded))
        return np.asarray(_with_gaps(steps), dtype=np.float64)

    def batches(self, labels: Collection[str], n_places: int) -> Iterator[Batch]:
        """Yield the runs of some points, point by point, in batches that fit on a grid of `n_places`."""
        n_runs = max(1, VALUES_AT_ONCE // 4 // max(1, n_places))
        for batch in self._read(labels) if self._kept is None else self._kept:
            if batch.label in labels:
                for first in range(0, len(batch.records), n_runs):
                    yield batch.rows(slice(first, first + n_runs))

    def values(self, batch: Batch, name: str, grid: Values) -> Values:
        """Return a series on a grid, as `[n_runs, len(grid)]`. A run that lacks the series has NaN."""
        found = np.full((len(batch.records), len(grid)), np.nan)
        if name not in batch.series:
            return found
        if self.clock is None:
            self._fill_steps(found, batch, name, grid.astype(np.intp))
        elif self.clock in batch.series:
            self._fill_times(found, batch, name, grid)
        return found

    def _fill_steps(
        self, found: Values, batch: Batch, name: str, steps: np.typing.NDArray[np.intp]
    ) -> None:
        values = batch.series[name]
        n_stored = np.searchsorted(steps, values.shape[1])
        found[:, :n_stored] = values[:, steps[:n_stored]]
        # Between the collections of a point, a mean of the runs that have stopped would mislead.
        own = np.flatnonzero(self._recorded[name].get(batch.label, ()))
        is_collected = np.isin(steps, own) | (steps > own.max(initial=-1))
        final, first = (each[:, np.newaxis] for each in final_values(values, batch.lengths))
        stands_in = is_collected & (first <= steps) & (steps < batch.ends[:, np.newaxis])
        stands_in &= ~np.isnan(final)
        if stands_in.any():
            self.is_carried.add(name)
            np.copyto(found, final, where=stands_in)

    def _fill_times(self, found: Values, batch: Batch, name: str, grid: Values) -> None:
        assert self.clock is not None
        runs = zip(batch.series[self.clock], batch.series[name], strict=True)
        for row, (times, values) in enumerate(runs):
            is_event = np.isfinite(times) & ~np.isnan(values)
            if not is_event.any():
                continue
            latest = np.searchsorted(times[is_event], grid, side="right") - 1
            found[row] = np.where(latest >= 0, values[is_event][latest], np.nan)
            is_later = grid > np.nanmax(times)
            if batch.lengths[row] >= batch.ends[row]:  # it has used up its steps, and not ended
                found[row, is_later] = np.nan
            elif is_later.any():
                self.is_carried.add(name)


def _with_gaps(steps: np.typing.NDArray[np.intp]) -> np.typing.NDArray[np.intp]:
    """Add one step of each gap in a dense series, so that a curve is broken there.

    >>> _with_gaps(np.array([0, 1, 2, 7, 8])).tolist(), _with_gaps(np.array([0, 5, 10])).tolist()
    ([0, 1, 2, 3, 7, 8], [0, 5, 10])
    """
    distances = np.diff(steps)
    if not len(distances) or np.median(distances) > 1:
        return steps
    return np.union1d(steps, steps[:-1][distances > 1] + 1)


def _n_rows(values: Values) -> np.typing.NDArray[np.intp]:
    """Return the number of rows up to the last value of each run."""
    rows = np.arange(1, values.shape[1] + 1)
    return np.asarray(np.where(np.isnan(values), 0, rows).max(axis=1))


def _either(first: Flags, second: Flags) -> Flags:
    """Return where either of two arrays is true. They may differ in length."""
    shorter, longer = sorted((first, second), key=len)
    either = longer.copy()
    either[: len(shorter)] |= shorter
    return either
