"""Compute the curves for MLflow: the step series of runs, and the machine's resource usage."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.intervals import CONFIDENCE
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.results.series.running_sums import Curve, RunningSums
from quorumlab.sim_core.results.series.spans import mean_samples
from quorumlab.sim_core.results.series.steps import StepsOf
from quorumlab.sim_core.text.escaping import mlflow_keys
from quorumlab.tasks.mlflow.contents.names import BOUNDS
from quorumlab.tasks.monitoring.sampling import read_resources

MAX_ROWS = 100
"""Maximum number of values in a curve. Longer curves are averaged over spans of steps."""
FEW_POINTS = 10
"""Maximum number of points for which curves get `MAX_ROWS` values."""
FEWER_ROWS = 33
"""Maximum number of values in a curve if there are more than `FEW_POINTS` points.

It is lower than `MAX_ROWS`, because writing the curves takes most of the publishing time.
"""
SPANS = "In long curves, each value is the mean of the span of steps around it. `steps.parquet` has every step."
Value = tuple[str, float, int, int]
"""Metric, value, milliseconds since 1970, step."""


class Thinned(NamedTuple):
    """Downsampled curves, in descending order of step."""

    keys: Sequence[str]
    steps: NDArray[np.intp]
    table: Values
    """`[n_keys, n_steps]`"""

    def values(self, times: Sequence[float]) -> list[Value]:
        """Return the finite values, given the time of each step. An infinite mean leaves a gap."""
        return [
            (key, value, round(time), step)
            for key, row in zip(self.keys, self.table.tolist(), strict=True)
            for step, time, value in zip(self.steps.tolist(), times, row, strict=True)
            if math.isfinite(value)
        ]


def mean_curves(
    steps_of: StepsOf, groups: Sequence[Sequence[RunRecord]], rows: int = MAX_ROWS
) -> dict[int, Thinned]:
    """Return the mean and t interval of the main series for each group of runs, by group index.

    Runs of one step get no curves, which would only repeat their results.

    Args:
        steps_of: Reads the steps of runs.
        groups: The runs to average, one sequence per group.
        rows: The maximum number of values in a curve.
    """
    from quorumlab.sim_core.results.series.curves import short_curves, sum_groups  # imports pandas

    meanings = meanings_of(record for group in groups for record in group)
    keys: dict[int, dict[str, str]] = {}

    def charts() -> Iterator[tuple[str, dict[int, RunningSums]]]:
        for index, sums in sum_groups(steps_of, groups, meanings.main):
            all_keys = mlflow_keys(sums.names, list(BOUNDS))
            keys[index] = {
                name: all_keys[name] for name in meanings.main(all_keys) if name in sums.series
            }
            yield from ((name, {index: sums.series[name]}) for name in keys[index])

    curves = short_curves(steps_of, groups, charts(), rows)
    return {
        index: _with_bounds({key: curves[name, index] for name, key in group_keys.items()})
        for index, group_keys in keys.items()
        if any(len(curves[name, index].steps) > 1 for name in group_keys)
    }


def _with_bounds(curves: Mapping[str, Curve]) -> Thinned:
    from scipy.special import stdtrit

    steps = np.unique(np.concatenate([curve.steps for curve in curves.values()]))
    table = np.full((len(curves), 3, len(steps)), np.nan)
    for rows, series in zip(table, curves.values(), strict=True):
        with np.errstate(over="ignore", invalid="ignore", divide="ignore"):  # these become gaps
            half_width = series.sd / np.sqrt(series.n) * stdtrit(series.n - 1, (1 + CONFIDENCE) / 2)
            rows[:, np.searchsorted(steps, series.steps)] = (
                series.mean,
                series.mean - half_width,
                series.mean + half_width,
            )
    keys = [f"steps/{key}{ending}" for key in curves for ending in ("", *BOUNDS)]
    return Thinned(keys, steps[::-1], np.concatenate(table)[:, ::-1])


def system_metrics(folder: Path) -> list[Value]:
    """Return the sampled resource usage of an experiment's machine and processes, as metrics."""
    samples = read_resources(folder)
    if samples.empty:
        return []
    samples = mean_samples(samples, MAX_ROWS)[0].iloc[::-1].drop(columns="seconds")
    times = [time.timestamp() * 1e3 for time in samples.pop("time")]
    keys = [f"system/{name}" for name in samples]
    return Thinned(keys, samples.index.to_numpy(), samples.to_numpy("float64").T).values(times)
