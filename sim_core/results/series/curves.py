"""The mean curves of points over the steps, in which runs that stopped early keep their final state.

A mean over only the runs that are still going would mislead. If the small outbreaks end first, the
mean of `recovered` would jump up with each end. So a run's final value stands in for its later steps.

The steps of all runs may not fit into memory. `sum_groups` therefore reads a few runs at a time, and
keeps only sums for each step (`running_sums.py`). If a curve turns out too long for MLflow,
`short_curves` reads its runs again, and averages each over spans of steps (`spans.py`). Figures need
single runs for their formulas and ratios, and read them with `aligned_runs.py`.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import NamedTuple

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.results.series.running_sums import (
    Curve,
    RunningSums,
    SpanSums,
    finish,
    recorded_steps,
)
from quorumlab.sim_core.results.series.steps import StepsOf, without_settings
from quorumlab.sim_core.settings.metrics.expressions import (
    LENGTH,
    parse_expression,
    parse_threshold,
)
from quorumlab.sim_core.settings.metrics.meanings import Meanings
from quorumlab.sim_core.settings.metrics.names import COLUMNS, COST, PREFIX, RESOURCES

CARRIED = "runs that stopped early keep their final value"
Choice = Callable[[Sequence[str]], Iterable[str]]
"""A function that selects the wanted series from a list of names."""


def series_behind(metric: str, names: Collection[str], *, has_cost: bool = False) -> str | None:
    """Return the column of `steps_frame` that a metric or an expression comes from, if any."""
    if metric in RESOURCES or (metric == COST and has_cost):
        return None
    if metric not in names and (threshold := parse_threshold(metric)) is not None:
        metric = threshold.metric
    if metric not in names and (expression := parse_expression(metric, names)) is not None:
        metric = expression.series
    column = PREFIX + metric if metric in COLUMNS else metric
    return column if column in names else None


@dataclass(frozen=True)
class GroupSums:
    """The series of a group of runs, such as those of a point."""

    names: dict[str, None] = field(default_factory=dict)
    """All series, also those that were not chosen."""
    series: dict[str, RunningSums] = field(default_factory=dict)


class RunsInFrame(NamedTuple):
    """Runs of one group that follow each other in a frame."""

    group: int
    names: Sequence[str]
    columns: Mapping[str, Values]
    """The chosen series, a value for each row."""
    places: tuple[NDArray[np.intp], NDArray[np.intp]]
    """Run and step of each row."""
    lengths: Values
    ends: Values
    records: Sequence[RunRecord]


def sum_groups(
    steps_of: StepsOf,
    groups: Sequence[Sequence[RunRecord]],
    choose: Choice,
) -> Iterator[tuple[int, GroupSums]]:
    """Yield the index and the sums of each group that has steps. Counts become cumulative.

    Only one group's sums and a few runs are in memory at a time.

    Args:
        steps_of: The function that reads the steps of runs.
        groups: The runs, in groups such as points.
        choose: Selects the series to sum.
    """
    meanings = meanings_of(record for group in groups for record in group)
    for index, group_parts in groupby(
        runs_in_frames(steps_of, groups, choose), key=lambda part: part.group
    ):
        sums = GroupSums()
        for part in group_parts:
            _add(sums, part, meanings)
        yield index, sums


def runs_in_frames(
    steps_of: StepsOf, groups: Sequence[Sequence[RunRecord]], choose: Choice
) -> Iterator[RunsInFrame]:
    """Yield the chosen series of a few runs at a time, in the order of `steps_of`."""
    known = {
        (run.label, run.run_id): (index, run) for index, group in enumerate(groups) for run in group
    }
    for steps in steps_of([record for group in groups for record in group]):
        yield from _split(steps, known, choose)


def _split(
    steps: pd.DataFrame, known: Mapping[tuple[str, str], tuple[int, RunRecord]], choose: Choice
) -> Iterator[RunsInFrame]:
    """Yield the known runs of a frame by group."""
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
    matches = [known.get(key) for key in keys]
    bounds = [*starts.tolist(), len(steps)]
    for group, group_matches in groupby(
        enumerate(matches), key=lambda pair: pair[1] and pair[1][0]
    ):
        if group is not None:
            records = {number: pair[1] for number, pair in group_matches if pair is not None}
            first = min(records)
            rows = slice(bounds[min(records)], bounds[max(records) + 1])
            spans = np.array(
                [_stand_in(record, lengths[number]) for number, record in records.items()]
            )
            values = {name: column[rows] for name, column in columns.items()}
            places = run_numbers[rows] - first, step[rows]
            yield RunsInFrame(
                group, names, values, places, spans[:, 0], spans[:, 1], [*records.values()]
            )


def _stand_in(record: RunRecord, length: int) -> tuple[float, float]:
    """Return the range of steps that a final value may fill. Gaps within a run are not filled."""
    if record.horizon > 1:
        return record.details.get(LENGTH, length), record.last_held
    return 0, math.inf


def _add(sums: GroupSums, part: RunsInFrame, meanings: Meanings) -> None:
    sums.names.update(dict.fromkeys(part.names))
    has_step = np.bincount(part.places[1]) > 0
    for name in part.columns:
        if name not in sums.series:
            sums.series[name] = RunningSums()
        sums.series[name].add(
            values_of_runs(part, name, meanings), has_step, part.lengths, part.ends
        )


def values_of_runs(part: RunsInFrame, name: str, meanings: Meanings) -> Values:
    """Return a series as `[n_runs, n_steps]`. Counts become cumulative."""
    values = np.full((len(part.ends), part.places[1].max() + 1), np.nan)
    values[part.places] = part.columns[name]
    if not meanings.of(name).is_count:
        return values
    with np.errstate(over="ignore", invalid="ignore"):  # such steps become gaps
        return np.where(np.isnan(values), np.nan, np.nancumsum(values, axis=1))


def short_curves(
    steps_of: StepsOf,
    groups: Sequence[Sequence[RunRecord]],
    charts: Iterable[tuple[str, Mapping[int, RunningSums]]],
    most: int,
) -> dict[tuple[str, int], Curve]:
    """Return curves of at most `most` values, by series and index of the group.

    The runs of a longer curve are read again, because its length is known only from the sums.

    Args:
        steps_of: The function that reads the steps of runs.
        groups: The runs, in groups such as points.
        charts: For each chart, the name of its series and the sums of its groups, by group index.
        most: The maximum number of values in a curve.
    """
    curves: dict[tuple[str, int], Curve | SpanSums] = {}
    for name, group_sums in charts:
        is_recorded = recorded_steps([*group_sums.values()])
        is_long = len(is_recorded) > most
        for index, curve in zip(group_sums, finish([*group_sums.values()]), strict=True):
            curves[name, index] = SpanSums(curve, is_recorded, most) if is_long else curve
    long_curves = {key: sums for key, sums in curves.items() if isinstance(sums, SpanSums)}
    if long_curves:
        meanings = meanings_of(record for group in groups for record in group)
        for part in runs_in_frames(
            steps_of, groups, {name for name, _ in long_curves}.intersection
        ):
            for name in part.columns:
                sums = long_curves.get((name, part.group))
                if sums:
                    sums.add(values_of_runs(part, name, meanings), part.lengths, part.ends)
    return {
        key: entry if isinstance(entry, Curve) else entry.curve() for key, entry in curves.items()
    }
