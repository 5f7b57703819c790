"""Empirical cumulative distribution of each feature over a sliding window.

Li, Zhao, Hu, Botta, Ionescu and Chen, "ECOD: unsupervised outlier detection using empirical cumulative
distribution functions", IEEE TKDE 2022, as PyOD's `ECOD` computes it: per feature the largest of the
left tail, the right tail and the tail that the skewness picks, summed over the features.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, njit

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors.base import (
    Detector,
    DetectorState,
    flows_innermost,
)
from quorumlab.sim_core.built_in.engine.detectors.window import (
    drop_flows,
    initial_window,
    keep_flows,
    ring,
)
from quorumlab.sim_core.built_in.engine.random_streams import Streams

REFRESH_SHARE = 8
"""The window is sorted again after `window // REFRESH_SHARE` new flows."""


class Ecod(Detector):
    """Sum of negative log tail probabilities.

    A flow counts itself, like in PyOD where it is added to the training set: a tail probability is
    (flows in the window at least as far out + 1) / (flows in the window + 1).
    """

    is_random = False

    def __init__(self, config: Any, streams: Streams) -> None:
        super().__init__(config, streams)
        self._log = np.log(np.maximum(np.arange(config.window + 2), 1.0))

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Add the masked flows to the window, and sort it again once an eighth of it is new."""
        keep_flows(flows_innermost(x), mask, *ring(state))
        state["pending"] += mask.sum(axis=1)
        due = max(self._config.window // REFRESH_SHARE, 1)
        _refresh(state, np.flatnonzero(state["pending"] >= due))

    def forget(
        self, state: DetectorState, rows: Ints, centroid: Floats, scale: Floats, radius: float
    ) -> None:
        """Drop kept flows within `radius` of confirmed signatures, and sort what is left."""
        lost = drop_flows(rows, centroid, scale, radius, *ring(state))
        _refresh(state, np.unique(rows[lost]))

    def _start(self, warmup: Floats) -> DetectorState:
        """Return the window of the last warm-up flows and the arrays used for scoring.

        `ordered` `[n_rows, n_features, window]` has `fitted` `[n_rows]` sorted values. `even`
        `[n_rows, n_features]` marks features with zero skewness. `pending` counts flows learned
        since the last sort.
        """
        n_rows, _, n_features = warmup.shape
        state = initial_window(warmup, self._config.window) | {
            "ordered": np.zeros((n_rows, n_features, self._config.window), dtype=np.float32),
            "even": np.zeros((n_rows, n_features), dtype=np.bool_),
            "fitted": np.zeros(n_rows, dtype=np.int64),
            "pending": np.zeros(n_rows, dtype=np.int64),
        }
        _refresh(state, np.arange(n_rows))
        return state

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        _score(flows, rows, state["ordered"], state["even"], state["fitted"], self._log, score)


def _refresh(state: DetectorState, nodes: Ints) -> None:
    """Sort the windows of these nodes."""
    if not nodes.size:
        return
    filled = state["filled"][nodes]
    # Adding zero turns -0.0 into 0.0, which makes the sort deterministic.
    flows = state["window"][nodes].transpose(0, 2, 1) + np.float32(0)
    for k in np.flatnonzero(filled < flows.shape[2]):
        flows[k, :, filled[k] :] = np.inf
    state["ordered"][nodes] = np.sort(flows, axis=2)
    state["fitted"][nodes], state["pending"][nodes] = filled, 0
    _find_even(nodes, state["ordered"], state["fitted"], state["even"])


@njit(cache=True, nogil=True)
def _find_even(nodes: Any, ordered: Any, fitted: Any, even: Any) -> None:
    """Write which features of these nodes have no skewness."""
    for i in nodes:
        n = fitted[i]
        for d in range(ordered.shape[1]):
            values = ordered[i, d, :n]
            even[i, d] = n == 0 or values[0] == values[n - 1] or _third_moment(values) == 0


@njit(cache=True, nogil=True)
def _third_moment(values: Any) -> float:
    total, cubes = 0.0, 0.0
    for value in values:
        total += value
    center = total / values.shape[0]
    for value in values:
        cubes += (value - center) ** 3
    return cubes


@njit(cache=True, nogil=True)
def _score(x: Any, rows: Any, ordered: Any, even: Any, fitted: Any, log: Any, score: Any) -> None:
    """Write the scores of x `[n, n_features, n_flows]`."""
    n, n_features, n_flows = x.shape
    for j in range(n):
        i = rows[j]
        size = fitted[i]
        score[j, :] = float32(0)
        for d in range(n_features):
            values = ordered[i, d, :size]
            for b in range(n_flows):
                value = x[j, d, b]
                below = np.searchsorted(values, value)
                upto = below
                if below < size and values[below] == value:
                    upto = np.searchsorted(values, value, side="right")
                left, right = log[size + 1] - log[upto + 1], log[size + 1] - log[size - below + 1]
                tail = left + right if even[i, d] else max(left, right)
                score[j, b] += float32(tail)
