"""Weigh points by a likelihood, as far as they can carry it."""

from __future__ import annotations

import numpy as np

from quorumlab.sim_core.methods.calibration.weights import Array, effective_size, normalised

SMALLEST_POWER = 1e-18


def tempered(log_weights: Array, log_likelihoods: Array, wanted: float) -> tuple[Array, float]:
    """Return weights with the likelihood raised to a power, and that power.

    It is the largest up to 1 that leaves `wanted` effective draws. Below 1, the data count for less
    than they should, so the result is too wide. At least one likelihood must be above 0.
    """
    is_possible = np.isfinite(log_likelihoods)
    wanted = min(wanted, np.count_nonzero(is_possible) / 2)
    log_weights = np.where(is_possible, log_weights, -np.inf)
    logs = np.where(is_possible, log_likelihoods - log_likelihoods[is_possible].max(), 0.0)
    power, best = 1.0, (0.0, 1.0)
    while power > SMALLEST_POWER and best[0] < wanted:
        size = effective_size(normalised(log_weights + power * logs))
        best = max(best, (size, power))
        power *= 0.9 if power > 0.01 else 0.6
    return normalised(log_weights + best[1] * logs), best[1]
