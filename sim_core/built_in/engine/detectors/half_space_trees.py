"""Streaming half-space trees.

Tan, Ting and Liu, "Fast anomaly detection for streaming data", IJCAI 2011. Trees are built without
data: each draws a work range around the warm-up's range (section 3.1) and halves it along random
features. Learning counts the flows in each half-space. Scoring uses the masses of the last full
window. As in River's `HalfSpaceTrees`, a flow's mass is the sum of mass times 2^depth over its
whole path.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, float64, int64, njit

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors.base import (
    Detector,
    DetectorState,
    all_flows,
    flows_innermost,
)
from quorumlab.sim_core.built_in.engine.random_streams import Streams

_COUNTED = "low", "span", "reference", "latest", "total", "count"


class HalfSpaceTrees(Detector):
    """log2((largest possible mass + 1) / (mass + 1)): higher in sparser regions."""

    def __init__(self, config: Any, streams: Streams) -> None:
        """Defer building the trees until the number of features is known."""
        super().__init__(config, streams)
        self._trees: tuple[Ints, Floats] | None = None

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Count the masked flows. A full window becomes the reference window."""
        self._count(state, x, mask, self._config.window)

    def _start(self, warmup: Floats) -> DetectorState:
        """Return the masses of the last window of the warm-up.

        `low` and `span` `[n_rows, n_features]` are the warm-up's range. `reference` and `latest`
        `[n_rows, trees, 2^(height + 1) - 1]` are the masses of the two windows, and `total` and
        `count` `[n_rows]` are their flow counts.
        """
        config, n_rows = self._config, len(warmup)
        low = warmup.min(axis=1)
        span = warmup.max(axis=1) - low
        shape = (n_rows, config.trees, 2 ** (config.height + 1) - 1)
        last = warmup[:, -config.window :]
        total = last.shape[1]
        state = {
            "low": low,
            "span": np.where(span > 0, span, np.float32(1)),
            "reference": np.zeros(shape, dtype=np.int32),
            "latest": np.zeros(shape, dtype=np.int32),
            "total": np.full(n_rows, total, dtype=np.int64),
            "count": np.zeros(n_rows, dtype=np.int64),
        }
        self._count(state, last, all_flows(last), total)
        return state

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        names, trees = ("low", "span", "reference", "total"), self._ensure_trees(flows.shape[1])
        arrays = [*(state[name] for name in names), *trees]
        _score(flows, rows, self._config.size_limit, score, *arrays)

    def _count(self, state: DetectorState, x: Floats, mask: Mask, window: int) -> None:
        arrays = [*(state[name] for name in _COUNTED), *self._ensure_trees(x.shape[2])]
        _learn(flows_innermost(x), mask, window, *arrays)

    def _ensure_trees(self, n_features: int) -> tuple[Ints, Floats]:
        """Return feature and split `[trees, 2^height - 1]` of the half-spaces, grown once."""
        if self._trees is None:
            n_trees, n_inner = self._config.trees, 2**self._config.height - 1
            uniform = self._streams.uniforms("detector", n_trees, n_features + n_inner)
            feature = np.empty((n_trees, n_inner), dtype=np.int64)
            split = np.empty((n_trees, n_inner), dtype=np.float32)
            _grow(uniform[:, :n_features].copy(), uniform[:, n_features:].copy(), feature, split)
            self._trees = feature, split
        return self._trees


@njit(cache=True, nogil=True)
def _grow(centre: Any, choice: Any, feature: Any, split: Any) -> None:
    """Write feature and split of each half-space of trees in heap order `[trees, 2^height - 1]`.

    `centre` `[trees, n_features]` is the centre of each tree's work range, in ranges of the warm-up; `choice` are
    uniform numbers that choose features.
    """
    n_trees, n_features = centre.shape
    for t in range(n_trees):
        for k in range(choice.shape[1]):
            d = int64(choice[t, k] * n_features)
            half_range = 2 * max(centre[t, d], 1 - centre[t, d])
            low, high = centre[t, d] - half_range, centre[t, d] + half_range
            depth = 0
            while (k + 1) >> (depth + 1) > 0:
                depth += 1
            for level in range(depth):
                ancestor = ((k + 1) >> (depth - level)) - 1
                if feature[t, ancestor] == d:
                    if ((k + 1) >> (depth - level - 1)) & 1:
                        low = (low + high) / 2
                    else:
                        high = (low + high) / 2
            feature[t, k], split[t, k] = d, (low + high) / 2


@njit(cache=True, nogil=True)
def _score(
    x: Any, rows: Any, size_limit: Any, score: Any, low: Any, span: Any, reference: Any,
    total: Any, feature: Any, split: Any,
) -> None:  # fmt: skip
    """Write the scores of x `[n, n_features, n_flows]`."""
    n, n_features, n_flows = x.shape
    n_trees, n_inner = feature.shape
    scaled = np.empty(n_features, np.float32)
    for j in range(n):
        i = rows[j]
        limit = size_limit * total[i]
        largest = float64(total[i]) * n_trees * (2 * n_inner + 1)
        for b in range(n_flows):
            for d in range(n_features):
                scaled[d] = (x[j, d, b] - low[i, d]) / span[i, d]
            mass = 0
            for t in range(n_trees):
                k, weight = 0, 1
                while True:
                    mass += int64(reference[i, t, k]) * weight
                    if reference[i, t, k] < limit or k >= n_inner:
                        break
                    k = 2 * k + 1 + (scaled[feature[t, k]] > split[t, k])
                    weight *= 2
            score[j, b] = float32(np.log2((largest + 1) / (mass + 1)))


@njit(cache=True, nogil=True)
def _learn(
    x: Any, mask: Any, window: Any, low: Any, span: Any, reference: Any, latest: Any, total: Any,
    count: Any, feature: Any, split: Any,
) -> None:  # fmt: skip
    """Count the masked flows of x `[n_nodes, n_features, n_flows]`, in their order."""
    n_nodes, n_features, n_flows = x.shape
    n_trees, n_inner = feature.shape
    scaled = np.empty(n_features, np.float32)
    for i in range(n_nodes):
        for b in range(n_flows):
            if not mask[i, b]:
                continue
            for d in range(n_features):
                scaled[d] = (x[i, d, b] - low[i, d]) / span[i, d]
            for t in range(n_trees):
                k = 0
                latest[i, t, 0] += 1
                while k < n_inner:
                    k = 2 * k + 1 + (scaled[feature[t, k]] > split[t, k])
                    latest[i, t, k] += 1
            count[i] += 1
            if count[i] >= window:
                reference[i, :, :] = latest[i]
                latest[i, :, :] = 0
                total[i], count[i] = count[i], 0
