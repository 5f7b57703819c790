"""Choose which points a dry run tries, and for how long."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from statistics import mean, median

import numpy as np

from quorumlab.flows.speed.estimates.trial import TriedRun, time_together, try_run, warm_up
from quorumlab.sim_core.errors import DataError
from quorumlab.sim_core.model_interface.binder import Binder
from quorumlab.sim_core.model_interface.capabilities import Sizing
from quorumlab.sim_core.runs.simulate import RunSpec

MAX_POINTS = 64
SAMPLED_SECONDS = 6.0
"""No further point is tried after this time.

The longest trial is not counted, so that one slow point does not prevent the other trials.
"""
MAX_SECONDS = 30.0
"""When the trials have taken this long, even a run that has reported no steps is abandoned."""
NEGLIGIBLE_SECONDS = 5.0
"""If all runs together take less than this, start-up time dominates. Rough estimates of the run
times are then enough."""
BATCHED_POINTS = 4
"""The maximum number of points that are timed again with a batch of runs, which is how workers
execute runs."""
BATCH_RUNS = 25
"""The maximum number of runs in such a batch."""
BATCH_SECONDS = 0.5
"""The time limit for such a batch."""


def try_points(
    runs: Mapping[int, Sequence[RunSpec]], binder: Binder, announce: Callable[[str], None]
) -> dict[int, TriedRun]:
    """Choose a sample of points, try one run of each, and return the trials by point index.

    Args:
        runs: the runs of all points, by point index.
        binder: checks each point before it is tried.
        announce: called with the label of each point before the point is tried.

    Raises:
        QuorumlabError: a run fails.
    """
    trials: dict[int, TriedRun] = {}
    durations = [0.0]
    for point in _in_order_of_trial(list(runs))[:MAX_POINTS]:
        if sum(durations) - max(durations) > SAMPLED_SECONDS or sum(durations) > MAX_SECONDS:
            break
        first = runs[point][0].resolved()
        announce(first.point)
        began = time.monotonic()
        warm_up(first, binder)
        trials[point] = try_run(first, binder, time.monotonic() + MAX_SECONDS - sum(durations))
        durations.append(time.monotonic() - began)
    total = mean(trial.seconds for trial in trials.values()) * sum(map(len, runs.values()))
    return trials if total < NEGLIGIBLE_SECONDS else trials | _time_in_batches(trials, runs, binder)


def _in_order_of_trial(points: list[int]) -> list[int]:
    """Return the first and last points, which are often extremes, and then the rest shuffled.

    Taking every n-th point of a grid instead could give the same value of one factor every time.

    >>> _in_order_of_trial([0, 1, 2]), _in_order_of_trial([7])
    ([0, 2, 1], [7])
    """
    between = np.random.default_rng(0).permutation(points[1:-1]).tolist()
    return list(dict.fromkeys([points[0], points[-1], *between]))


def _time_in_batches(
    alone: Mapping[int, TriedRun], runs: Mapping[int, Sequence[RunSpec]], binder: Binder
) -> dict[int, TriedRun]:
    """Return corrected trials for the points whose runs are faster in a batch.

    A few points are timed in a batch. The other points are assumed to have the median speedup of
    those few.
    """
    batches = {
        point: _choose_batch([spec.resolved() for spec in runs[point][:BATCH_RUNS]], trial)
        for point, trial in alone.items()
    }
    faster = [point for point, batch in batches.items() if len(batch) > 1]
    gains = {
        point: _share_in_a_batch(batches[point], alone[point], binder)
        for point in faster[:BATCHED_POINTS]
    }
    return {
        point: replace(
            alone[point], seconds=alone[point].seconds * gains.get(point, median(gains.values()))
        )
        for point in faster
    }


def _choose_batch(specs: Sequence[RunSpec], alone: TriedRun) -> Sequence[RunSpec]:
    """Return the replicates of a point that are timed as one batch.

    If the model simulates several replicates together and its steps are fast, the batch is one such
    group. Otherwise it has as many replicates as fit into `BATCH_SECONDS`.
    """
    n_together = Sizing.of(specs[0].model).together(specs[0].config)
    if n_together > 1 and alone.seconds / specs[0].steps < BATCH_SECONDS / BATCH_RUNS:
        return specs[: min(BATCH_RUNS, n_together)]
    return specs[: min(BATCH_RUNS, int(BATCH_SECONDS / alone.seconds))]


def _share_in_a_batch(batch: Sequence[RunSpec], alone: TriedRun, binder: Binder) -> float:
    """Return the time of a run in a batch, divided by its time alone."""
    first = batch[0]
    warm_up(first, binder)
    size = Sizing.of(first.model).together(first.config)
    parts = (batch[start : start + size] for start in range(0, len(batch), size))
    try:
        return mean(time_together(part, BATCH_SECONDS) for part in parts) / alone.seconds
    except DataError:  # the replicates' data do not fit together, so a worker runs them one by one
        return 1.0
