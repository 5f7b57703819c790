"""Compute the curves for MLflow: the step series of runs, and the machine's resource usage."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.intervals import Samples
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.results.series.aligned_runs import AlignedRuns
from quorumlab.sim_core.results.series.curves import ShortCurve, curves_of_points, curves_of_runs
from quorumlab.sim_core.results.series.spans import mean_samples
from quorumlab.sim_core.results.series.steps import StepsOf
from quorumlab.sim_core.settings.metrics.meanings import Meanings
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
Subject = str | tuple[str, str]
"""The label of a point, or the label and the ID of a run."""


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


def step_curves(
    steps_of: StepsOf, runs: Sequence[RunRecord], rows: int, *, of_points: bool
) -> dict[Subject, Thinned]:
    """Return the mean and t interval of the main series, for each point or for each run.

    Runs of one step get no curves, which would only repeat their results.

    Args:
        steps_of: Reads the steps of runs.
        runs: The finished runs.
        rows: The maximum number of values in a curve.
        of_points: Whether to average the runs of each point.
    """
    meanings = meanings_of(runs)
    aligned = AlignedRuns(steps_of, runs, meanings.main)
    if aligned.n_steps <= 1:
        return {}
    subjects: Iterator[tuple[Subject, dict[str, ShortCurve]]]
    if of_points:
        subjects = curves_of_points(aligned, rows)
    else:
        subjects = (((run.label, run.run_id), own) for run, own in curves_of_runs(aligned, rows))
    return {
        subject: _with_bounds(curves, meanings)
        for subject, curves in subjects
        if any(len(curve.grid) > 1 for curve in curves.values())
    }


def _with_bounds(curves: Mapping[str, ShortCurve], meanings: Meanings) -> Thinned:
    keys = mlflow_keys(curves, list(BOUNDS))
    names = meanings.main(curves)
    steps = np.unique(np.concatenate([curves[name].steps for name in names]))
    table = np.full((len(names), 3, len(steps)), np.nan)
    for rows, name in zip(table, names, strict=True):
        curve = curves[name].sums.curve()
        with np.errstate(over="ignore", invalid="ignore"):  # these become gaps
            ends = Samples(curve.n, curve.mean, curve.sd).ends(is_binary=False)
        rows[:, np.searchsorted(steps, curves[name].steps)] = curve.mean, *ends
    all_keys = [f"steps/{keys[name]}{ending}" for name in names for ending in ("", *BOUNDS)]
    return Thinned(all_keys, steps[::-1], np.concatenate(table)[:, ::-1])


def system_metrics(folder: Path) -> list[Value]:
    """Return the sampled resource usage of an experiment's machine and processes, as metrics."""
    samples = read_resources(folder)
    if samples.empty:
        return []
    samples = mean_samples(samples, MAX_ROWS)[0].iloc[::-1].drop(columns="seconds")
    times = [time.timestamp() * 1e3 for time in samples.pop("time")]
    keys = [f"system/{name}" for name in samples]
    return Thinned(keys, samples.index.to_numpy(), samples.to_numpy("float64").T).values(times)
