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
    lengths: Values
    ends: Values
    """A run's final value may fill the steps from its entry in `lengths` to its entry here."""

    @property
    def label(self) -> str:
        """The label of the point."""
        return self.records[0].label

    def rows(self, runs: slice) -> Batch:
        """Return some of the runs."""
        series = {name: values[runs] for name, values in self.series.items()}
        return Batch(self.records[runs], series, self.lengths[runs], self.ends[runs])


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
    lengths = (np.maximum.reduceat(np.where(has_any, step, -1), starts) + 1).tolist()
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
        spans = np.array([_stand_in(run, lengths[number]) for number, run in records.items()])
        yield Batch([*records.values()], series, spans[:, 0], spans[:, 1])


def _stand_in(record: RunRecord, length: int) -> tuple[float, float]:
    """Return the range of steps that a final value may fill. Gaps within a run are not filled."""
    if record.horizon > 1:
        return record.details.get(LENGTH, length), record.last_held
    return 0, math.inf


def _cumulative(values: Values) -> Values:
    with np.errstate(over="ignore", invalid="ignore"):  # such steps become gaps
        return np.where(np.isnan(values), np.nan, np.nancumsum(values, axis=1))
