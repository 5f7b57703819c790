"""Mahalanobis distance on an exponentially weighted correlation matrix.

Mahalanobis, "On the generalised distance in statistics" (1936); the correlation matrix gets a
ridge on its diagonal. Factorisation and substitution go over the features of one node at a time.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, float64, njit

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors.base import (
    MAX_SCORE,
    Detector,
    DetectorState,
    all_flows,
    flows_innermost,
)
from quorumlab.sim_core.built_in.engine.detectors.moments import LANES, MIN_VARIANCE


class Mahalanobis(Detector):
    """Squared Mahalanobis distance divided by the number of features."""

    is_random = False

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Update the moments with the masked flows, and recompute the Cholesky factor."""
        self._update(state, x, mask, rate=self._config.learning_rate)

    def _start(self, warmup: Floats) -> DetectorState:
        """Return mean `[n_rows, D]`, covariance and its factor `[n_rows, D, D]`."""
        n_rows, _, n_features = warmup.shape
        state = {
            "mean": np.zeros((n_rows, n_features)),
            "covariance": np.zeros((n_rows, n_features, n_features)),
            "factor": np.zeros((n_rows, n_features, n_features)),
        }
        # Two passes: the second uses deviations from the known mean, which avoids cancellation.
        for _ in range(2):
            self._update(state, warmup, all_flows(warmup), rate=1.0)
        return state

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        _score(flows, rows, state["mean"], state["covariance"], state["factor"], score)

    def _update(self, state: DetectorState, x: Floats, mask: Mask, *, rate: float) -> None:
        arrays = state["mean"], state["covariance"], state["factor"]
        _learn(flows_innermost(x), mask, *arrays, rate, self._config.ridge)


@njit(cache=True, nogil=True)
def _score(x: Any, rows: Any, mean: Any, covariance: Any, factor: Any, score: Any) -> None:
    """Write the mean of y squared, with L y = z by forward substitution, for each flow of x."""
    n, n_features, n_flows = x.shape
    limit, share = float32(MAX_SCORE), float32(1 / n_features)
    solved = np.empty((n_features, n_flows), np.float32)
    for j in range(n):
        i = rows[j]
        out = score[j]
        out[:] = float32(0)
        for d in range(n_features):
            center, row, y = float32(mean[i, d]), x[j, d], solved[d]
            inverse = float32(1 / np.sqrt(max(covariance[i, d, d], MIN_VARIANCE)))
            for b in range(n_flows):
                y[b] = (row[b] - center) * inverse
            for k in range(d):
                weight, other = float32(factor[i, d, k]), solved[k]
                for b in range(n_flows):
                    y[b] -= weight * other[b]
            pivot = float32(1 / factor[i, d, d])
            for b in range(n_flows):
                y[b] *= pivot
                out[b] += y[b] * y[b]
        for b in range(n_flows):
            out[b] = np.minimum(out[b] * share, limit)


@njit(cache=True, nogil=True)
def _learn(
    x: Any, mask: Any, mean: Any, covariance: Any, factor: Any, rate: float, ridge: float
) -> None:
    """Update the moments with the masked flows of x `[n_nodes, n_features, n_flows]`."""
    n_nodes, n_features, n_flows = x.shape
    padded = (n_flows + LANES - 1) // LANES * LANES
    # The row of ones makes the sums of deviations one more row of products.
    deviation = np.zeros((n_features + 1, padded))
    deviation[n_features, :n_flows] = 1.0
    lanes, product = np.empty(LANES), np.empty((n_features + 1, n_features))
    for i in range(n_nodes):
        count = np.count_nonzero(mask[i])
        if count == 0:
            continue
        for d in range(n_features):
            center = float32(mean[i, d])
            for b in range(n_flows):
                deviation[d, b] = float64((x[i, d, b] - center) * float32(mask[i, b]))
        for d in range(n_features + 1):
            left = deviation[d]
            for k in range(min(d + 1, n_features)):
                right = deviation[k]
                lanes[:] = 0.0
                for start in range(0, padded, LANES):
                    for lane in range(LANES):
                        lanes[lane] += left[start + lane] * right[start + lane]
                total = 0.0
                for lane in range(LANES):
                    total += lanes[lane]
                product[d, k] = total / count
        _update(product, mean[i], covariance[i], rate)
        _factorise(covariance[i], ridge, factor[i])


@njit(cache=True, nogil=True)
def _update(product: Any, mean: Any, covariance: Any, rate: float) -> None:
    """Update a node's moments; the last row of products is the mean deviation."""
    n_features = mean.shape[0]
    shift = product[n_features]
    for d in range(n_features):
        for k in range(d + 1):
            updated = (
                (1 - rate) * covariance[d, k]
                + rate * product[d, k]
                - rate * shift[d] * (rate * shift[k])
            )
            covariance[d, k] = updated
            covariance[k, d] = updated
    for d in range(n_features):
        mean[d] += rate * shift[d]


@njit(cache=True, nogil=True)
def _factorise(covariance: Any, ridge: float, factor: Any) -> None:
    """Write the lower Cholesky factor of correlation + ridge, `[n_features, n_features]`."""
    n_features = covariance.shape[0]
    inverse = np.empty(n_features)
    for d in range(n_features):
        inverse[d] = 1 / np.sqrt(max(covariance[d, d], MIN_VARIANCE))
    for j in range(n_features):
        for i in range(j, n_features):
            entry = 1.0 + ridge if i == j else covariance[i, j] * inverse[i] * inverse[j]
            for k in range(j):
                entry -= factor[i, k] * factor[j, k]
            factor[i, j] = np.sqrt(max(entry, ridge)) if i == j else entry / factor[j, j]
