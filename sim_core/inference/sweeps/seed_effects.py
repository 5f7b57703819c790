"""Remove what each seed adds to all points, so that means over different seeds can be compared.

If a point has no value on the hard seeds, its mean is low although it may be high on every seed that
it has. A grid checks its effects on the seeds that have a value in all cells (`grid.py`). Many
scattered points rarely leave such seeds, so each run is fitted as its point plus its seed instead.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import compress

import numpy as np

from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.pairing import Key, RunValues
from quorumlab.sim_core.results.events import scale_of

ROUNDS = 200
"""The rounds of alternating least squares."""


def without_seed_effects(column: Column) -> Column | None:
    """Return the column with each point moved by the mean effect of the seeds that it has.

    Return None if all points have values for the same seeds, or if no two share one.
    """
    seeds: dict[Key, int] = {}
    of_seeds = np.array(
        [
            seeds.setdefault(key, len(seeds))
            for label in column.finite
            for key in compress(column.points[label], np.isfinite(column.values[label]))
        ]
    )
    sizes = np.array([len(values) for values in column.finite.values()])
    if len(seeds) in (sizes.min(), sizes.sum()):
        return None
    of_points = np.repeat(np.arange(len(sizes)), sizes)
    scale = scale_of(*column.finite.values())
    runs = np.concatenate([*column.finite.values()]) / scale
    means = np.bincount(of_points, runs) / sizes
    shifts = np.zeros(len(sizes))
    for _ in range(ROUNDS):
        effects = np.bincount(of_seeds, runs - (means - shifts)[of_points]) / np.bincount(of_seeds)
        shifts = np.bincount(of_points, effects[of_seeds]) / sizes
    points = dict(column.points)
    for label, shift in zip(column.finite, shifts * scale, strict=True):
        own = points[label]
        points[label] = RunValues(own.places, own.array - shift, own.is_lost)
    return replace(column, points=points)
