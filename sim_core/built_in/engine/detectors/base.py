"""The detector interface and alarm thresholds."""

from __future__ import annotations

from abc import abstractmethod
from typing import Any

import numpy as np

from quorumlab.sim_core.built_in.engine.arrays import Array, Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.detectors import Threshold

DetectorState = dict[str, Array]
"""A detector's learned state: arrays whose first axis is the node."""
MAX_SCORE = np.finfo(np.float32).max
"""Scores are clipped to this value so that they stay finite."""


class Detector:
    """Scores and learns flows for many nodes at once.

    State is passed in slices: a node's results must not depend on which others are in the slice. State
    is changed in place. A subclass defines `_start`, `_score` and `learn`, or `init`, `score` and `learn`.
    """

    is_random = True
    """Whether the detector uses random numbers. If not, replicates share one instance."""

    def __init__(self, config: Any, streams: Streams) -> None:
        self._config, self._streams = config, streams

    def prepare(self, common: Floats) -> None:
        """Take the benign flows `[m, n_warmup, n_features]` that all nodes start from.

        It is called first, also after a resume, if the settings have `shared: true`.
        """

    def init(self, n_nodes: int, warmup: Floats, *, first: int = 0) -> DetectorState:
        """Return the nodes' initial state, fitted on benign flows.

        Args:
            n_nodes: Nodes in this slice.
            warmup: Their flows `[n_nodes, n_warmup, n_features]`, or `[1, ...]`, a pool for all.
            first: Number of the first node, for detectors that use random numbers.
        """
        return {name: spread_rows(rows, n_nodes) for name, rows in self._start(warmup).items()}

    def score(self, state: DetectorState, x: Floats, rows: Array | None = None) -> Floats:
        """Return anomaly scores `[n, n_flows]` (>= 0) for x `[n, n_flows, n_features]`.

        Row j of x is scored with state row j, or `rows[j]` if given. The state is not modified.
        """
        flows = flows_innermost(x)
        score = np.empty((flows.shape[0], flows.shape[2]), dtype=np.float32)
        state_rows = (
            np.arange(len(x)) if rows is None else np.ascontiguousarray(rows, dtype=np.int64)
        )
        self._score(state, flows, state_rows, score)
        return score

    @abstractmethod
    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Learn the flows where `mask` `[n_nodes, n_flows]` is true."""

    def advance(self, state: DetectorState, x: Floats, up: Mask, alarmed: Mask) -> None:
        """Update statistics that track every flow, learned or not, such as those of control charts.

        Args:
            state: The state of these nodes.
            x: Their flows `[n_nodes, n_flows, n_features]`.
            up: Running nodes. The others are left unchanged `[n_nodes]`.
            alarmed: Nodes with a score above their threshold in this step `[n_nodes]`.
        """

    def forget(
        self, state: DetectorState, rows: Ints, centroid: Floats, scale: Floats, radius: float
    ) -> None:
        """Drop kept flows within `radius` (root mean square) of confirmed signatures.

        Row `rows[k]` of the state has received signature k: `centroid`, `scale` `[n, n_features]`.
        """

    def _start(self, warmup: Floats) -> DetectorState:
        """Return the state after warm-up, a row for each row of `warmup`."""
        raise NotImplementedError

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        """Write the scores of flows `[n, n_features, n_flows]`; row j uses state row `rows[j]`."""
        raise NotImplementedError


def flows_innermost(x: Floats) -> Floats:
    """Return flows `[n, n_flows, n_features]` as `[n, n_features, n_flows]`, stored in this order.

    No copy is made if x is a transposed view of such an array, as traffic sources return.
    """
    return np.ascontiguousarray(x.transpose(0, 2, 1))


def all_flows(x: Floats) -> Mask:
    """Return the mask of all flows of x `[n, n_flows, n_features]`."""
    return np.ones(x.shape[:2], dtype=np.bool_)


def spread_rows(values: Array, n_nodes: int) -> Array:
    """Return values `[n_nodes, ...]`, a single shared row repeated for each node."""
    return np.repeat(values, n_nodes, axis=0) if len(values) == 1 != n_nodes else values


def upper_quantile(score: Floats, share: float) -> Floats:
    """Return, per node, the smallest score that at most `share` of the node's scores exceed.

    >>> upper_quantile(np.array([[1, 2, 3, 4]], dtype=np.float32), 0.25)
    array([3.], dtype=float32)
    """
    n_flows = score.shape[1]
    rank = max(n_flows - 1 - int(np.floor(share * n_flows + 1e-9)), 0)
    quantile: Floats = np.partition(score, rank, axis=1)[:, rank]
    return quantile


def initial_thresholds(config: Threshold, warmup_score: Floats, n_nodes: int) -> Floats:
    """Return each node's threshold `[n_nodes]` after warm-up `[n_nodes or 1, n_warmup]`."""
    if config.mode == "calibrated":
        return np.broadcast_to(upper_quantile(warmup_score, config.share), n_nodes).copy()
    return np.full(n_nodes, config.value, dtype=np.float32)
