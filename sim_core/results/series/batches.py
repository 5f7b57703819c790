"""Turn tables of steps into arrays `[n_runs, n_steps]`, for a few runs of one point at a time."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.results.series.steps import StepsOf, without_settings
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.settings.metrics.meanings import Meanings
from quorumlab.sim_core.settings.metrics.names import COLUMNS

if TYPE_CHECKING:
    import pandas as pd

Choice = Callable[[Sequence[str]], Iterable[str]]
"""A function that selects the wanted series from a list of names."""


class Batch(NamedTuple):
    """A few runs of one point, as they are stored."""

    records: Sequence[RunRecord]
    series: Mapping[str, Values]
    """`[n_runs, n_steps]` for each series that these runs have."""
    ends: Values
    """The last step that each run has taken. A returned list ends on its own, so it has -1."""
    limits: Values
    """The last step that each run was allowed to take."""

    @property
    def label(self) -> str:
        """The label of the point."""
        return self.records[0].label

    def of(self, name: str) -> Values:
        """Return a series, or one column of NaN if these runs lack it."""
        return self.series.get(name, np.full((len(self.records), 1), np.nan))

    def rows(self, runs: slice) -> Batch:
        """Return some of the runs."""
        series = {name: values[runs] for name, values in self.series.items()}
        return Batch(self.records[runs], series, self.ends[runs], self.limits[runs])


def batch_of(
    runs: Sequence[RunRecord], series: Mapping[str, Values], last_rows: Sequence[int] | None = None
) -> Batch:
    """Return a batch. A run that does not report its length ends at its entry in `last_rows`."""
    ends = np.full(len(runs), -1.0)
    limits = np.full(len(runs), math.inf)
    for row, run in enumerate(runs):
        if run.horizon > 1:
            limits[row] = run.last_held - 1 + run.first_step
            if LENGTH in run.details:
                ends[row] = run.details[LENGTH] - 1 + run.first_step
            elif last_rows is not None:
                ends[row] = last_rows[row]
    return Batch(runs, series, ends, limits)


def read_batches(steps_of: StepsOf, runs: Sequence[RunRecord], choose: Choice) -> Iterator[Batch]:
    """Yield the chosen series of runs, in the order of `steps_of`. Counts become cumulative."""
    known = {(run.label, run.run_id): run for run in runs}
    meanings = meanings_of(runs)
    for steps in steps_of(runs):
        yield from _split(steps, known, choose, meanings)


def _split(
    steps: pd.DataFrame,
    known: Mapping[tuple[str, str], RunRecord],
    choose: Choice,
    meanings: Meanings,
) -> Iterator[Batch]:
    """Yield the known runs of a table by point."""
    names = [name for name in without_settings(steps.columns) if name not in COLUMNS]
    columns = {name: steps[name].to_numpy(np.float64, na_value=np.nan) for name in choose(names)}
    if steps.empty or not columns:
        return
    owners = [steps[name].array for name in ("label", "run_id")]
    step = steps["step"].to_numpy(np.intp)
    is_first = np.zeros(len(steps), dtype=bool)
    is_first[0] = True
    for owner in owners:
        is_first[1:] |= np.asarray(owner[1:] != owner[:-1], dtype=bool)
    run_numbers = np.cumsum(is_first) - 1
    starts = np.flatnonzero(is_first)
    has_any = ~np.isnan(next(iter(columns.values())))
    if not has_any.all():
        has_any = steps[names].notna().any(axis=1).to_numpy()
    last_rows = np.maximum.reduceat(np.where(has_any, step, -1), starts).tolist()
    keys = zip(*(owner.take(starts).tolist() for owner in owners), strict=True)
    matches = enumerate(map(known.get, keys))
    bounds = [*starts.tolist(), len(steps)]
    for _, point_matches in groupby(matches, key=lambda pair: pair[1] and pair[1].label):
        records = {number: run for number, run in point_matches if run is not None}
        if not records:
            continue
        rows = slice(bounds[min(records)], bounds[max(records) + 1])
        places = run_numbers[rows] - min(records), step[rows]
        series = {}
        for name, column in columns.items():
            values = np.full((len(records), step[rows].max() + 1), np.nan)
            values[places] = column[rows]
            series[name] = _cumulative(values) if meanings.of(name).is_count else values
        yield batch_of([*records.values()], series, [last_rows[number] for number in records])


def _cumulative(values: Values) -> Values:
    with np.errstate(over="ignore", invalid="ignore"):  # such steps become gaps
        return np.where(np.isnan(values), np.nan, np.nancumsum(values, axis=1))
