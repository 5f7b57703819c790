"""Isolation Forest on a sliding window, refitted periodically.

Liu, Ting and Zhou, "Isolation forest", ICDM 2008, and "Isolation-based anomaly detection", ACM TKDD 6
(2012). As in scikit-learn, a split takes one of the features that are not constant at its node.

The state stores each forest's training flows and the refit count, which seeds its random numbers.
The forests are cached outside the state and rebuilt deterministically after a refit or a resume.

A tree is complete and in heap order: `split` and `feature` `[2^height - 1]` of inner nodes, `length`
`[2^height]` at the bottom. Where a branch ends early, splits of infinity lead to the leftmost bottom
node below, so that every flow takes `height` steps without a test for leaves.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, int16, int64, njit, uint32, uint64

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors.base import (
    Detector,
    DetectorState,
    flows_innermost,
    spread_rows,
)
from quorumlab.sim_core.built_in.engine.detectors.window import (
    drop_flows,
    initial_window,
    keep_flows,
    ring,
)
from quorumlab.sim_core.built_in.engine.philox import philox4x32
from quorumlab.sim_core.built_in.engine.random_streams import Streams

SHARED_NODE = 0xFFFF_FFFF
"""Stands for the node in the random numbers of a shared forest."""


class IsolationForest(Detector):
    """2^(-mean path length / c(samples)), in (0, 1); ordinary flows score about 0.5."""

    def __init__(self, config: Any, streams: Streams) -> None:
        """Start with an empty cache. Forests are built on first use."""
        super().__init__(config, streams)
        self._samples = min(config.samples, config.window)
        inner = 2 ** tree_height(self._samples) - 1
        self._forests = (  # indexed by node; see `score_flows`
            np.zeros(0, dtype=np.int64),
            np.zeros((0, config.trees, inner), dtype=np.int16),
            np.zeros((0, config.trees, inner), dtype=np.float32),
            np.zeros((0, config.trees, inner + 1), dtype=np.float32),
        )
        self._fit = np.zeros(0, dtype=np.int64)
        """Refit count of each cached forest, or -1 if none is cached."""

    def init(self, n_nodes: int, warmup: Floats, *, first: int = 0) -> DetectorState:
        """Return the window of the last warm-up flows and the copy that the forest is grown from.

        `node` `[n_nodes]` is the absolute number; `snapshot` `[n_nodes, window, n_features]` holds
        `fitted` flows; `age` counts steps in which something was learned.
        """
        node = np.arange(first, first + n_nodes)
        self._reserve(first + n_nodes)
        self._fit[node] = -1
        window = initial_window(warmup, self._config.window)
        state = {name: spread_rows(rows, n_nodes) for name, rows in window.items()}
        return state | {
            "node": node,
            "snapshot": state["window"].copy(),
            "fitted": state["filled"].copy(),
            "refits": np.zeros(n_nodes, dtype=np.int64),
            "age": np.zeros(n_nodes, dtype=np.int64),
        }

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Add the masked flows to the window, and snapshot it for nodes that are due for a refit."""
        keep_flows(flows_innermost(x), mask, *ring(state))
        learned = mask.any(axis=1)
        state["age"] += learned
        turn = (state["age"] + state["node"]) % self._config.refit_every == 0
        due = np.flatnonzero(turn & learned)
        state["snapshot"][due] = state["window"][due]
        state["fitted"][due] = state["filled"][due]
        state["refits"][due] += 1

    def forget(
        self, state: DetectorState, rows: Ints, centroid: Floats, scale: Floats, radius: float
    ) -> None:
        """Drop stored flows within `radius` of confirmed signatures, effective from the next refit."""
        drop_flows(rows, centroid, scale, radius, *ring(state))

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        node = self._ensure_forests(state, rows)
        score_flows(flows, node, *self._forests, score)

    def _ensure_forests(self, state: DetectorState, rows: Ints) -> Ints:
        """Build any missing forests for these state rows, and return their node indices."""
        node, refits = state["node"][rows], state["refits"][rows]
        self._reserve(node.max(initial=0) + 1)
        size, *trees = self._forests
        for k in np.flatnonzero(self._fit[node] != refits):
            i, n_flows = node[k], state["fitted"][rows[k]]
            if n_flows > 1 and self._fit[i] != refits[k]:  # `rows` may repeat a node
                flows, key = state["snapshot"][rows[k], :n_flows], self._streams.key("detector")
                grow_forest(flows, self._samples, i, refits[k], *key, *(t[i] for t in trees))
            size[i], self._fit[i] = min(n_flows, self._samples), refits[k]
        return node

    def _reserve(self, n_nodes: int) -> None:
        """Grow the forest cache to at least `n_nodes` rows."""
        capacity = len(self._fit)
        if n_nodes > capacity:
            for array in (*self._forests, self._fit):
                array.resize((n_nodes, *array.shape[1:]), refcheck=False)
            self._fit[capacity:] = -1


class SharedForest(Detector):
    """One forest for all nodes, grown once from their common warm-up."""

    def prepare(self, common: Floats) -> None:
        """Grow the forest."""
        flows = np.ascontiguousarray(common.reshape(-1, common.shape[2]))
        size, n_trees = min(len(flows), self._config.samples), self._config.trees
        inner = 2 ** tree_height(size) - 1
        trees = (
            np.zeros((1, n_trees, inner), dtype=np.int16),
            np.zeros((1, n_trees, inner), dtype=np.float32),
            np.zeros((1, n_trees, inner + 1), dtype=np.float32),
        )
        if size > 1:
            key = self._streams.key("detector")
            grow_forest(flows, size, SHARED_NODE, 0, *key, *(t[0] for t in trees))
        self._forest = (np.array([size]), *trees)

    def init(self, n_nodes: int, warmup: Floats, *, first: int = 0) -> DetectorState:
        """Return the nodes' numbers: they have no other state."""
        return {"node": np.arange(first, first + n_nodes)}

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Learn nothing."""

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        score_flows(flows, np.zeros_like(rows), *self._forest, score)


def make_forest(config: Any, streams: Streams) -> Detector:
    """Return a detector with a forest for each node, or with one for all."""
    return (SharedForest if config.shared else IsolationForest)(config, streams)


EULER = 0.5772156649015329
NEUTRAL_SCORE = 0.5
"""Score used when a node's window is too small to build a tree."""


@njit(cache=True, nogil=True)
def average_path(size: int) -> float:
    """Return c(n), the mean path length of an unsuccessful search among n flows (equation 1).

    >>> round(average_path(256), 4)
    10.2448
    """
    if size <= 1:
        return 0.0
    if size == 2:
        return 1.0
    return float(2 * (np.log(size - 1.0) + EULER) - 2 * (size - 1.0) / size)


@njit(cache=True, nogil=True)
def tree_height(size: int) -> int:
    """Return ceil(log2 n), the height limit of a tree of n flows.

    >>> tree_height(256), tree_height(257), tree_height(2)
    (8, 9, 1)
    """
    height = 1
    while (1 << height) < size:
        height += 1
    return height


@njit(cache=True, nogil=True)
def grow_forest(
    flows: Any, samples: int, node: int, refit: int, k0: Any, k1: Any, feature: Any, split: Any,
    length: Any,
) -> None:  # fmt: skip
    """Write a forest grown from random samples of `flows` `[n, n_features]`, at least two.

    Each tree samples up to `samples` flows without replacement. `node` and `refit` select the
    random numbers. The outputs are `feature` and `split` `[trees, >= 2^height - 1]` and the path
    lengths `length` `[trees, >= 2^height]`.
    """
    n, n_features = flows.shape
    size = min(n, samples)
    height = tree_height(size)
    inner = (1 << height) - 1
    words = np.empty((size + 3 * inner + 3) // 4 * 4, np.uint32)
    values = np.empty((n_features, size), np.float32)
    edge = np.zeros((2, 2 * inner + 1), np.int64)
    for t in range(feature.shape[0]):
        for q in range(words.shape[0] // 4):
            w0, w1, w2, w3 = philox4x32(uint32(q), uint32(t), uint32(node), uint32(refit), k0, k1)
            words[4 * q], words[4 * q + 1], words[4 * q + 2], words[4 * q + 3] = w0, w1, w2, w3
        order = np.arange(n)
        for s in range(size):
            other = s + _random_below(words[s], n - s)
            order[s], order[other] = order[other], order[s]
        for s in range(size):
            values[:, s] = flows[order[s]]
        _grow(values, np.arange(size), words[size:], height, edge, feature[t], split[t], length[t])


@njit(cache=True, nogil=True)
def _random_below(word: Any, bound: int) -> Any:
    """Return a whole number below `bound` from 32 random bits."""
    return int64((uint64(word) * uint64(bound)) >> uint64(32))


@njit(cache=True, nogil=True)
def _grow(
    values: Any, order: Any, words: Any, height: int, edge: Any, feature: Any, split: Any,
    length: Any,
) -> None:  # fmt: skip
    """Write one tree of `values` `[n_features, size]`; `order` is sorted into its branches."""
    inner = (1 << height) - 1
    feature[:] = int16(0)
    split[:] = float32(np.inf)
    edge[:, :] = -1
    edge[0, 0], edge[1, 0] = 0, values.shape[1]
    depth = 0
    for k in range(2 * inner + 1):
        if k + 1 >= 1 << (depth + 1):
            depth += 1
        first, last = edge[0, k], edge[1, k]
        if first < 0:
            continue
        d, low, high = -1, float32(0), float32(0)
        if k < inner and last - first > 1:
            d, low, high = _pick(values, order[first:last], words[3 * k], words[3 * k + 1])
        if d < 0:
            bottom = ((k + 1) << (height - depth)) - 1 - inner
            length[bottom] = float32(depth + average_path(last - first))
            continue
        share = float32(words[3 * k + 2] >> uint32(8)) * float32(2.0**-24)
        pivot = low + share * (high - low)
        if pivot >= high:
            pivot = low
        feature[k], split[k] = d, pivot
        middle = _partition(values[d], order, first, last, pivot)
        edge[0, 2 * k + 1], edge[1, 2 * k + 1] = first, middle
        edge[0, 2 * k + 2], edge[1, 2 * k + 2] = middle, last


@njit(cache=True, nogil=True)
def _pick(values: Any, order: Any, word: Any, second: Any) -> Any:
    """Return a random feature that is not constant, or -1, and its range."""
    n_features = values.shape[0]
    d = _random_below(word, n_features)
    low, high = _range(values[d], order)
    if low < high:
        return d, low, high
    varying, n_varying = np.empty(n_features, np.int64), 0
    for other in range(n_features):
        low, high = _range(values[other], order)
        if low < high:
            varying[n_varying] = other
            n_varying += 1
    if n_varying == 0:
        return -1, low, high
    d = varying[_random_below(second, n_varying)]
    low, high = _range(values[d], order)
    return d, low, high


@njit(cache=True, nogil=True)
def _range(row: Any, order: Any) -> Any:
    low = high = row[order[0]]
    for index in order:
        low, high = min(low, row[index]), max(high, row[index])
    return low, high


@njit(cache=True, nogil=True)
def _partition(row: Any, order: Any, first: int, last: int, pivot: Any) -> int:
    """Move values up to `pivot` to the front, and return the start of the right branch."""
    i = first
    for j in range(first, last):
        index = order[j]
        if row[index] <= pivot:
            order[j] = order[i]
            order[i] = index
            i += 1
    return i


@njit(cache=True, nogil=True)
def score_flows(
    x: Any, slots: Any, size: Any, feature: Any, split: Any, length: Any, score: Any
) -> None:
    """Write 2^(-E[h] / c(size)) for x `[n, n_features, n_flows]` using forest `slots[j]` for row j.

    `size` `[n_forests]` is the number of flows that each forest's trees were grown from; `feature`, `split`
    and `length` `[n_forests, trees, ...]` are as `grow_forest` writes them.
    """
    n, n_features, n_flows = x.shape
    n_trees = feature.shape[1]
    flows = np.empty((n_flows, n_features), np.float32)
    position, total = np.empty(n_flows, np.int64), np.empty(n_flows, np.float32)
    for j in range(n):
        f = slots[j]
        if size[f] < 2:
            score[j, :] = float32(NEUTRAL_SCORE)
            continue
        flows[:, :] = x[j].T
        total[:] = float32(0)
        height = tree_height(size[f])
        inner = (1 << height) - 1
        for t in range(n_trees):
            features, splits, depth = feature[f, t], split[f, t], length[f, t]
            position[:] = 0
            for _ in range(height):
                for b in range(n_flows):
                    k = position[b]
                    position[b] = 2 * k + 1 + (flows[b, features[k]] > splits[k])
            for b in range(n_flows):
                total[b] += depth[position[b] - inner]
        scale = -1.0 / (n_trees * average_path(size[f]))
        for b in range(n_flows):
            score[j, b] = float32(2.0 ** (total[b] * scale))
