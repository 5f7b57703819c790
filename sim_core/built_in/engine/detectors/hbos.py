"""Histogram-based outlier score with exponential forgetting.

Goldstein and Dengel, "Histogram-based outlier score (HBOS)", KI 2012, poster and demo track, with
static bins, whose heights are divided by the largest; alpha and the tolerance at the ends of the range
are those of PyOD's `HBOS`. (PyOD takes densities, which makes alpha depend on a feature's unit.)
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numba import float32, float64, njit

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors.base import (
    Detector,
    DetectorState,
    all_flows,
    flows_innermost,
)

ALPHA = 0.1
"""Added to heights, so that an empty bin has a logarithm."""
TOLERANCE = 0.5
"""Bin widths beyond the range of the warm-up that still belong to the outermost bin."""


class Hbos(Detector):
    """Sum over the features of log2((1 + alpha) / (height + alpha)), 0 in the fullest bins.

    Out-of-range values go to an underflow and an overflow bin, which count as at least as high as
    the lowest regular bin.
    """

    is_random = False

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Update the bin shares with the masked flows."""
        self._update(state, x, mask, self._config.learning_rate)

    def _start(self, warmup: Floats) -> DetectorState:
        """Return the histograms of the warm-up.

        `low` and `width` `[n_rows, n_features]` define the bins. `share` and `bits` `[n_rows,
        n_features, bins + 2]` are each bin's frequency and score. The last two bins are underflow
        and overflow.
        """
        low, high = warmup.min(axis=1).astype(np.float64), warmup.max(axis=1).astype(np.float64)
        constant = low == high
        low, high = np.where(constant, low - 0.5, low), np.where(constant, high + 0.5, high)
        shape = (*low.shape, self._config.bins + 2)
        state = {
            "low": low,
            "width": (high - low) / self._config.bins,
            "share": np.zeros(shape),
            "bits": np.zeros(shape, dtype=np.float32),
        }
        self._update(state, warmup, all_flows(warmup), 1.0)
        return state

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        _score(flows, rows, state["low"], state["width"], state["bits"], score)

    def _update(self, state: DetectorState, x: Floats, mask: Mask, rate: float) -> None:
        arrays = state["low"], state["width"], state["share"], state["bits"]
        _learn(flows_innermost(x), mask, *arrays, rate)


@njit(cache=True, nogil=True)
def _bin(value: Any, low: float, width: float, bins: int) -> int:
    """Return a value's bin as in `np.histogram`, `bins` for underflow or `bins + 1` for overflow."""
    position = (float64(value) - low) / width
    if position < -TOLERANCE:
        return bins
    if position > bins + TOLERANCE:
        return bins + 1
    k = min(max(int(position), 0), bins - 1)
    if k > 0 and float64(value) < low + k * width:
        k -= 1
    elif k < bins - 1 and float64(value) >= low + (k + 1) * width:
        k += 1
    return k


@njit(cache=True, nogil=True)
def _score(x: Any, rows: Any, low: Any, width: Any, bits: Any, score: Any) -> None:
    """Write the scores of x `[n, n_features, n_flows]`."""
    n, n_features, n_flows = x.shape
    bins = bits.shape[2] - 2
    for j in range(n):
        i = rows[j]
        score[j, :] = float32(0)
        for d in range(n_features):
            for b in range(n_flows):
                score[j, b] += bits[i, d, _bin(x[j, d, b], low[i, d], width[i, d], bins)]


@njit(cache=True, nogil=True)
def _learn(x: Any, mask: Any, low: Any, width: Any, share: Any, bits: Any, rate: float) -> None:
    """Update `share` and `bits` with the masked flows of x `[n_nodes, n_features, n_flows]`."""
    n_nodes, n_features, n_flows = x.shape
    bins = share.shape[2] - 2
    bin_counts = np.empty(bins + 2, np.int64)
    for i in range(n_nodes):
        count = np.count_nonzero(mask[i])
        if count == 0:
            continue
        for d in range(n_features):
            bin_counts[:] = 0
            for b in range(n_flows):
                if mask[i, b]:
                    bin_counts[_bin(x[i, d, b], low[i, d], width[i, d], bins)] += 1
            for k in range(bins + 2):
                share[i, d, k] = (1 - rate) * share[i, d, k] + rate * (bin_counts[k] / count)
            emptiest, fullest = share[i, d, :bins].min(), share[i, d].max()
            for k in range(bins + 2):
                height = max(share[i, d, k], emptiest) / fullest
                bits[i, d, k] = np.log2((1 + ALPHA) / (height + ALPHA))
