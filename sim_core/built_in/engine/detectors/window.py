"""Sliding windows of each node's most recently learned flows.

`window` `[n_nodes, size, n_features]` is a ring buffer per node, with `filled` valid rows and the
write position `following`. Until a buffer is full, it is in time order from row 0.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, njit

from quorumlab.sim_core.built_in.engine.arrays import Array, Floats
from quorumlab.sim_core.built_in.engine.detectors.base import DetectorState
from quorumlab.sim_core.built_in.engine.signatures import is_within


def initial_window(warmup: Floats, size: int) -> DetectorState:
    """Return rings with the last flows of the warm-up `[n_rows, n_warmup, n_features]`.

    >>> flows = np.arange(6, dtype=np.float32).reshape(1, 6, 1)
    >>> initial_window(flows, 4)["window"].ravel().tolist()
    [2.0, 3.0, 4.0, 5.0]
    """
    last = warmup[:, -size:]
    n_rows, filled, n_features = last.shape
    window = np.zeros((n_rows, size, n_features), dtype=np.float32)
    window[:, :filled] = last
    return {
        "window": window,
        "filled": np.full(n_rows, filled, dtype=np.int64),
        "following": np.full(n_rows, filled % size, dtype=np.int64),
    }


def ring(state: DetectorState) -> tuple[Array, Array, Array]:
    """Return the ring buffer arrays, as arguments for `keep_flows` and `drop_flows`."""
    return state["window"], state["filled"], state["following"]


@njit(cache=True, nogil=True)
def keep_flows(x: Any, mask: Any, window: Any, filled: Any, following: Any) -> None:
    """Write the masked flows of x `[n_nodes, n_features, n_flows]` into the rings."""
    n_nodes, _, n_flows = x.shape
    size = window.shape[1]
    for i in range(n_nodes):
        for b in range(n_flows):
            if mask[i, b]:
                window[i, following[i]] = x[i, :, b]
                following[i] = (following[i] + 1) % size
                filled[i] = min(filled[i] + 1, size)


@njit(cache=True, nogil=True)
def drop_flows(
    rows: Any, centroid: Any, scale: Any, radius: float, window: Any, filled: Any, following: Any
) -> Any:
    """Drop flows within `radius` of signature k from buffer `rows[k]`. Return which buffers changed."""
    lost = np.zeros(rows.shape[0], np.bool_)
    size, n_features = window.shape[1], window.shape[2]
    limit = float32(radius * radius * n_features)
    kept = np.empty((size, n_features), np.float32)
    for k in range(rows.shape[0]):
        i = rows[k]
        oldest = following[i] if filled[i] == size else 0
        count = 0
        for age in range(filled[i]):
            row = window[i, (oldest + age) % size]
            if not is_within(row, centroid[k], scale[k], limit):
                kept[count] = row
                count += 1
        if count < filled[i]:
            lost[k] = True
            window[i, :count] = kept[:count]
            filled[i], following[i] = count, count % size
    return lost
