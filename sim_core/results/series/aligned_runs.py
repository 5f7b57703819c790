"""Read the series of runs at common steps or times, so that they can be combined and averaged.

Runs differ in length, and the events of a discrete-event model happen at different times in each
run. `AlignedRuns` therefore reads the runs twice. The first pass finds the *grid* of each series:
the steps at which any run has a value, or the times of a clock. Later passes yield a few runs at a
time, with a value at each position of that grid. Small experiments are kept in memory, and are read
only once.

- **Steps.** A run that stopped early keeps its final value. A mean over only the runs that are still
  going would mislead: if the small outbreaks end first, the mean of `recovered` would jump up with each
  end. Each series has its own grid, so a census of 60 days is not stretched by a log of 3,000
  patients. A model may collect every fifth step, and once more when it stops. Such an extra step is
  left out, since only the stopped runs have it.
  Final values are carried forward before any formula is computed, so that `burnt / step` keeps
  falling after a fire has ended.
- **A clock.** A formula is computed on a run's own rows (`alone`), and each result lasts until the run's
  next row (`held`). For example, a run with the times 0, 2.5, 4 and the queue lengths 1, 3, 2 has the
  values 1, 1, 3, 2 on the grid 0, 2, 3, 4. A point has values only while all its runs have values: from
  the latest first event, until the first run is cut off. Otherwise the mean would cover only the early
  or the slow runs, or level off. Only a model with steps can say that a run has stopped by itself, and so
  keeps its final value. `clock_times.py` finds the grid, and the times that belong to each point.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import groupby

import numpy as np

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.series.batches import Batch, Choice, read_batches
from quorumlab.sim_core.results.series.clock_times import ClockTimes
from quorumlab.sim_core.results.series.running_sums import Flags
from quorumlab.sim_core.results.series.steps import VALUES_AT_ONCE, StepsOf
from quorumlab.sim_core.settings.metrics.expressions import LENGTH

Steps = np.typing.NDArray[np.intp]


@dataclass
class _Span:
    """The times at which all runs of a point have a value."""

    begin: float = -math.inf
    last_event: float = -math.inf
    cut_off: float = math.inf
    first_stop: float = math.inf


class AlignedRuns:
    """The series `names` of finished runs, over their steps or over the series `clock`."""

    def __init__(
        self,
        steps_of: StepsOf,
        runs: Sequence[RunRecord],
        names: Collection[str] | Choice,
        clock: str | None = None,
    ) -> None:
        """Read the runs once, to find the grids. `names` may also choose among the stored series."""
        self._steps_of = steps_of
        given = [] if callable(names) else [*names, *filter(None, [clock])]
        self._choose: Choice = names if callable(names) else set(given).intersection
        self.names = dict.fromkeys(given)
        """The names of the series, as the keys."""
        self.records = runs
        self._points: dict[str, list[RunRecord]] = {}
        for run in runs:
            self._points.setdefault(run.label, []).append(run)
        self.clock = clock
        self.does_clock_fall = False
        """Whether the clock decreases within some run, which makes it invalid as a clock."""
        self.of_other_length: set[str] = set()
        """The series that end in a different row than the clock, in a run that has both."""
        self.is_carried: set[str] = set()
        """The series in which `values` has carried a final value forward."""
        self.times = ClockTimes(len(self._points))
        self.n_with_events = 0
        """The number of runs whose clock has a value."""
        self.is_cut = False
        """Whether a point omits times at which only some of its runs have values."""
        self.has_stopped_runs = False
        """Whether a run has stopped by itself before the clock's last time, and so keeps its value."""
        self._collected: dict[str, dict[str, Flags]] = {}
        """By series and label, the steps at which some run has a value other than its last."""
        self._lasts: dict[str, dict[str, int]] = {}
        """By series and label, the last step with a value."""
        self._spans: dict[str, _Span] = {}
        self._kept: list[Batch] | None = None
        kept = []
        n_values = 0
        for batch in self._read(self._points):
            self.names |= dict.fromkeys(batch.series)
            self._survey(batch)
            n_values += sum(values.size for values in batch.series.values())
            kept.append(batch)
            if n_values > VALUES_AT_ONCE:
                kept.clear()
        if n_values <= VALUES_AT_ONCE:
            self._kept = kept

    def _read(self, labels: Collection[str]) -> Iterator[Batch]:
        runs = [run for label, own in self._points.items() if label in labels for run in own]
        batches = read_batches(self._steps_of, runs, self._choose)
        for label, point_batches in groupby(batches, lambda batch: batch.label):
            unread = {run.run_id: run for run in self._points[label] if _has_stopped(run)}
            for batch in point_batches:
                yield batch
                for run in batch.records:
                    unread.pop(run.run_id, None)
            if unread and self.clock is None:
                yield _without_steps([*unread.values()], self.names)

    def _survey(self, batch: Batch) -> None:
        n_rows = {name: _n_rows(values) for name, values in batch.series.items()}
        for name, values in batch.series.items():
            is_early = np.arange(1, values.shape[1] + 1) < n_rows[name][:, np.newaxis]
            is_collected = np.asarray((is_early & ~np.isnan(values)).any(axis=0))
            points = self._collected.setdefault(name, {})
            points[batch.label] = _either(points.get(batch.label, is_collected), is_collected)
            lasts = self._lasts.setdefault(name, {})
            lasts[batch.label] = max(lasts.get(batch.label, -1), int(n_rows[name].max()) - 1)
        if self.clock is not None and self.clock in batch.series:
            self._survey_times(batch, batch.series[self.clock])
            for name, series_rows in n_rows.items():
                if ((series_rows > 0) & (series_rows != n_rows[self.clock])).any():
                    self.of_other_length.add(name)

    def _survey_times(self, batch: Batch, times: Values) -> None:
        self.does_clock_fall |= bool((times < np.fmax.accumulate(times, axis=1)).any())
        is_time = np.isfinite(times)
        self.times.add(batch.label, times)
        has_events = is_time.any(axis=1)
        self.n_with_events += int(has_events.sum())
        firsts = times.min(axis=1, where=is_time, initial=math.inf)
        lasts = times.max(axis=1, where=is_time, initial=-math.inf)
        span = self._spans.setdefault(batch.label, _Span())
        span.begin = firsts.max(where=has_events, initial=span.begin)
        span.last_event = lasts.max(initial=span.last_event)
        has_stopped = (batch.lengths < batch.ends) & (batch.records[0].horizon > 1)
        span.cut_off = lasts.min(where=has_events & ~has_stopped, initial=span.cut_off)
        span.first_stop = lasts.min(where=has_events & has_stopped, initial=span.first_stop)

    def has_steps(self, name: str) -> bool:
        """Return whether a series has a value after the first step, where scalars are stored."""
        return any(last > 0 for last in self._lasts.get(name, {}).values())

    @property
    def labels(self) -> Collection[str]:
        """The labels of the points."""
        return self._points.keys()

    @property
    def n_steps(self) -> int:
        """The number of steps up to the last value of any series."""
        return 1 + max((max(lasts.values()) for lasts in self._lasts.values()), default=-1)

    def steps(self, name: str, labels: Iterable[str]) -> Steps:
        """Return the steps at which the points collected a series, including their last steps."""
        collected = self._collected.get(name, {})
        labels = [label for label in labels if label in collected]
        flags = reduce(_either, map(collected.__getitem__, labels), np.zeros(0, dtype=bool))
        lasts = np.array([self._lasts[name][label] for label in labels], dtype=np.intp)
        return np.union1d(np.flatnonzero(flags), lasts[lasts >= 0])

    def grid(self, names: Collection[str]) -> Values:
        """Return the steps at which each named series has a value in some point.

        With a clock, return the clock's times instead.
        """
        if self.clock is None:
            steps = reduce(np.intersect1d, (self.steps(name, self._points) for name in names))
            return np.union1d(steps, steps[before_gaps(steps)] + 1).astype(np.float64)
        return self.times.grid

    def batches(self, labels: Collection[str], n_places: int) -> Iterator[Batch]:
        """Yield the runs of some points, point by point, in batches that fit on a grid of `n_places`."""
        n_runs = max(1, VALUES_AT_ONCE // 4 // max(1, n_places))
        for batch in self._read(labels) if self._kept is None else self._kept:
            if batch.label in labels:
                for first in range(0, len(batch.records), n_runs):
                    yield batch.rows(slice(first, first + n_runs))

    def values(self, batch: Batch, name: str, grid: Values) -> Values:
        """Return a series at some steps, as `[n_runs, len(grid)]`. A run that lacks the series has NaN."""
        aligned = np.full((len(batch.records), len(grid)), np.nan)
        if name in batch.series:
            self._fill_steps(aligned, batch, name, grid.astype(np.intp))
        return aligned

    def alone(self, run: Batch, names: Collection[str]) -> tuple[Values, dict[str, Values]]:
        """Return the steps or times of a single run, and the values of the named series there.

        No value is carried beyond the end of the run. A clock has only the times at which one of
        the series has a value. The other series keep their latest value there.
        """
        needed = [*names, *filter(None, [self.clock])]
        if any(name not in run.series for name in needed):
            return np.empty(0), {name: np.empty((1, 0)) for name in names}
        if self.clock is None:
            n_steps = run.series[needed[0]].shape[1]
            return np.arange(float(n_steps)), {name: run.series[name] for name in names}
        times = run.series[self.clock][0]
        has_value = [~np.isnan(run.series[name][0]) for name in names or needed]
        grid = np.unique(times[np.isfinite(times) & np.any(has_value, axis=0)])
        return grid, {name: _latest(times, run.series[name][0], grid)[np.newaxis] for name in names}

    def _fill_steps(self, aligned: Values, batch: Batch, name: str, steps: Steps) -> None:
        values = batch.series[name]
        n_stored = np.searchsorted(steps, values.shape[1])
        aligned[:, :n_stored] = values[:, steps[:n_stored]]
        point_steps = self.steps(name, [batch.label])
        is_collected = np.isin(steps, point_steps) | (steps > point_steps.max(initial=-1))
        aligned[:, ~is_collected] = np.nan
        final, first = (array[:, np.newaxis] for array in _final_values(values, batch.lengths))
        # If a model collects rarely, its state may have changed since the last collection, or the
        # run may have stopped before the first one.
        results = np.array([[run.metrics.get(name)] for run in batch.records], dtype=float)
        is_later = (_n_rows(values) < batch.lengths)[:, np.newaxis] & ~np.isnan(results)
        final = np.where(is_later, results, final)
        first = np.where(is_later, batch.lengths[:, np.newaxis], first)
        stands_in = is_collected & (first <= steps) & (steps < batch.ends[:, np.newaxis])
        stands_in &= ~np.isnan(final)
        if stands_in.any():
            self.is_carried.add(name)
            np.copyto(aligned, final, where=stands_in)

    def held(self, label: str, runs: Sequence[tuple[Values, Values]], grid: Values) -> Values:
        """Return runs of a point as `[n_runs, len(grid)]`, given the times and the values of each."""
        aligned = np.array(
            [np.r_[np.nan, values][np.searchsorted(times, grid, "right")] for times, values in runs]
        )
        span = self._spans.get(label, _Span())
        rounding = self.times.rounding
        aligned[:, grid > span.cut_off + rounding] = np.nan
        is_early = grid < span.begin
        self.is_cut |= (
            span.cut_off + rounding < span.last_event or not np.isnan(aligned[:, is_early]).all()
        )
        aligned[:, is_early] = np.nan
        end = min(span.cut_off, grid[-1])
        self.has_stopped_runs |= span.first_stop + rounding < end
        return aligned


def _latest(times: Values, values: Values, grid: Values) -> Values:
    """Return the value of a run's latest event at each time of a grid."""
    is_event = np.isfinite(times) & ~np.isnan(values)
    if not is_event.any():
        return np.full(len(grid), np.nan)
    latest = np.searchsorted(times[is_event], grid, side="right") - 1
    return np.where(latest >= 0, values[is_event][latest], np.nan)


def _final_values(values: Values, lengths: Values) -> tuple[Values, Values]:
    """Return the final value of each run, and the first step that this value may fill."""
    last = values.shape[1] - 1 - np.isnan(values)[:, ::-1].argmin(axis=1)
    return values[np.arange(len(values)), last], np.maximum(last + 1, lengths)


def _has_stopped(run: RunRecord) -> bool:
    return bool(run.horizon > 1 and run.details.get(LENGTH, run.horizon) < run.horizon)


def _without_steps(runs: Sequence[RunRecord], names: Iterable[str]) -> Batch:
    """Return a batch of runs that stopped before collecting anything, and only have results."""
    series = {name: np.full((len(runs), 1), np.nan) for name in names}
    lengths, ends = np.array([(run.details[LENGTH], run.last_held) for run in runs], dtype=float).T
    return Batch(runs, series, lengths, ends)


def before_gaps(steps: Values | Steps) -> Steps:
    """Return the index of each step that precedes a gap in a regular series.

    The curve is interrupted at each gap. The intervals of a sparse series do not count as gaps,
    because its isolated values would then be invisible.

    >>> before_gaps(np.array([0, 1, 2, 7, 8])).tolist(), before_gaps(np.array([0, 1, 2, 10, 20])).tolist()
    ([2], [])
    """
    distances = np.diff(steps)
    before = distances[:-2]
    return np.flatnonzero((before == distances[2:]) & (distances[1:-1] > before)) + 1


def with_values(values: Values, grid: Values) -> Steps:
    """Return the indices at which a curve has a value, plus one index in each gap."""
    places = np.flatnonzero(~np.isnan(values))
    if len(places) == len(values):
        return places
    return np.union1d(places, places[before_gaps(grid[places])] + 1)


def _n_rows(values: Values) -> Steps:
    """Return the number of rows up to the last value of each run."""
    rows = np.arange(1, values.shape[1] + 1)
    return np.asarray(np.where(np.isnan(values), 0, rows).max(axis=1))


def _either(first: Flags, second: Flags) -> Flags:
    """Return where either of two arrays is true. They may differ in length."""
    shorter, longer = sorted((first, second), key=len)
    either = longer.copy()
    either[: len(shorter)] |= shorter
    return either
