"""The curves that MLflow shows: of the steps of runs, and of the machine."""

from __future__ import annotations

import math
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.analysis.events import Values
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.analysis.intervals import CONFIDENCE
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.analysis.running_sums import finish
from quorumlab.sim_core.metrics.meanings import Meanings
from quorumlab.sim_core.text.escaping import mlflow_keys
from quorumlab.tasks.monitoring.sampling import read_resources

if TYPE_CHECKING:  # imports pandas, which takes seconds
    from quorumlab.sim_core.analysis.curves import GroupSums

MAX_ROWS = 100
"""Values of a curve, taken evenly. All are in steps.parquet."""
BOUNDS = {"_ci_low": "ci_low", "_ci_high": "ci_high"}
"""Endings of the keys of an interval's bounds."""
Value = tuple[str, float, int, int]
"""Metric, value, milliseconds since 1970, step."""


class Thinned(NamedTuple):
    """Curves at a few of their steps, the last one first."""

    keys: Sequence[str]
    steps: NDArray[np.intp]
    table: Values
    """`[n_keys, n_steps]`"""

    def values(self, times: Sequence[float]) -> list[Value]:
        """Return the finite values, given the time of each step."""
        return [
            (key, value, round(time), step)
            for key, row in zip(self.keys, self.table.tolist(), strict=True)
            for step, time, value in zip(self.steps.tolist(), times, row, strict=True)
            if math.isfinite(value)
        ]


def _evenly(n: int, rows: int) -> NDArray[np.intp]:
    return np.arange(n)[:: -max(1, math.ceil(n / rows))]


def mean_curves(
    steps_of: StepsOf, groups: Sequence[Sequence[RunRecord]], rows: int = MAX_ROWS
) -> dict[int, Thinned]:
    """Return mean and t interval of the main series over each group of runs, by its index."""
    from quorumlab.sim_core.analysis.curves import sum_groups

    meanings = meanings_of(record for group in groups for record in group)
    found = sum_groups(steps_of, groups, meanings.main)
    return {index: _thinned(sums, meanings, rows) for index, sums in found}


def _thinned(sums: GroupSums, meanings: Meanings, rows: int) -> Thinned:
    from scipy.special import stdtrit

    keys = mlflow_keys(sums.names, list(BOUNDS))
    names = [name for name in meanings.main(keys) if name in sums.series]
    curves = [finish([sums.series[name]])[0] for name in names]
    steps = np.unique(np.concatenate([curve.steps for curve in curves]))
    steps = steps[_evenly(len(steps), rows)]
    dense = np.full((3, steps[0] + 1), np.nan)
    table = []
    for curve in curves:
        dense.fill(np.nan)
        dense[:, curve.steps] = curve.n, curve.mean, curve.sd
        n, mean, sd = dense[:, steps]
        with np.errstate(over="ignore", invalid="ignore", divide="ignore"):  # these become gaps
            half = sd / np.sqrt(n) * stdtrit(n - 1, (1 + CONFIDENCE) / 2)
            table += [mean, mean - half, mean + half]
    every_key = [f"steps/{keys[name]}{ending}" for name in names for ending in ("", *BOUNDS)]
    return Thinned(every_key, steps, np.array(table))


def system_metrics(folder: Path) -> list[Value]:
    """Return what the machine and the processes of an experiment did, as far as it is kept."""
    samples = read_resources(folder)
    if samples.empty:
        return []
    samples = samples.iloc[_evenly(len(samples), MAX_ROWS)].drop(columns="seconds")
    times = [time.timestamp() * 1e3 for time in samples.pop("time")]
    keys = [f"system/{name}" for name in samples]
    return Thinned(keys, samples.index.to_numpy(), samples.to_numpy("float64").T).values(times)
