"""Z-scores by exponentially weighted mean and variance of each feature, and control charts of them.

Finch, "Incremental calculation of weighted mean and variance" (2009), section 9, a step's flows taken
as one batch. With `aggregate=max`, known moments, learning off and a fixed threshold of L it is the
chart of Shewhart, "Economic control of quality of manufactured product" (1931), with limits at L sigma.

Two-sided charts: Roberts, "Control chart tests based on geometric moving averages", Technometrics 1 (1959);
Page, "Continuous inspection schemes", Biometrika 41 (1954). Statistics start at zero. The order of a step's
flows is their order in time, and a flow's score is the statistic after it: a fixed threshold is the L
(EWMA, asymptotic limits; Lucas and Saccucci 1990) or the h (CUSUM) of the tables.
"""

from __future__ import annotations

import math
from typing import Any

import numpy as np
from numba import float32, float64, njit

from quorumlab.sim_core.built_in.engine.arrays import Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.detectors.base import (
    MAX_SCORE,
    Detector,
    DetectorState,
    flows_innermost,
)

MIN_VARIANCE = 1e-6
"""In squared standard deviations of benign traffic: keeps a constant feature from dividing by 0."""
ROBUST_WIDTH = 3.0
"""Standard deviations to which `robust` clips what is learned."""
LANES = 16
"""Number of partial sums, so that sums over flows vectorise in a fixed order."""
AGGREGATES = ("mean_square", "max", "upper_tail")
_MEAN_SQUARE, _LARGEST, _UPPER_TAIL = range(3)


class ZScore(Detector):
    """Mean of squared z, largest absolute z, or upper tail of the largest z, over the features."""

    is_random = False

    def learn(self, state: DetectorState, x: Floats, mask: Mask) -> None:
        """Update the moments with the masked flows. Nodes without any are unchanged."""
        flows, mean, variance = flows_innermost(x), state["mean"], state["variance"]
        if getattr(self._config, "robust", False):  # control charts have no such setting
            reach = ROBUST_WIDTH * np.sqrt(variance)
            low, high = np.array([mean - reach, mean + reach], dtype=np.float32)[..., None]
            flows = np.clip(flows, low, high)
        _learn(flows, mask, mean, variance, self._config.learning_rate)

    def _start(self, warmup: Floats) -> DetectorState:
        """Return mean and variance `[n_rows, n_features]` of the warm-up, or 0 and 1 if they are known."""
        n_rows, _, n_features = warmup.shape
        mean, variance = np.zeros((n_rows, n_features)), np.ones((n_rows, n_features))
        if self._config.moments != "known":
            _first_moments(flows_innermost(warmup), mean, variance)
        return {"mean": mean, "variance": variance}

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        aggregate = AGGREGATES.index(self._config.aggregate)
        _score(flows, rows, state["mean"], state["variance"], aggregate, score)
        if aggregate == _UPPER_TAIL:
            _take_tails(score)


class Chart(ZScore):
    """A control chart whose statistics, each `[n_nodes, n_features]`, track every flow."""

    statistics: tuple[str, ...]

    def advance(self, state: DetectorState, x: Floats, up: Mask, alarmed: Mask) -> None:
        """Update the statistics with all flows of the step, and reset them after an alarm."""
        no_scores = np.empty((len(x), 0), dtype=np.float32)
        end = self._run_chart(state, flows_innermost(x), np.arange(len(x)), no_scores)
        end[:, alarmed] = 0
        for name, values in zip(self.statistics, end, strict=True):
            state[name][up] = values[up]

    def _start(self, warmup: Floats) -> DetectorState:
        moments = super()._start(warmup)
        return moments | {name: np.zeros_like(moments["mean"]) for name in self.statistics}

    def _score(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> None:
        self._run_chart(state, flows, rows, score)

    def _run_chart(self, state: DetectorState, flows: Floats, rows: Ints, score: Floats) -> Any:
        """Return the statistics after the last flow `[n_statistics, n, n_features]`; write scores."""
        end = np.empty((len(self.statistics), *flows.shape[:2]))
        start = (state[name] for name in self.statistics)
        self._kernel(flows, rows, state["mean"], state["variance"], *start, score, end)
        return end

    def _kernel(self, *arrays: Any) -> None:
        raise NotImplementedError


class Ewma(Chart):
    """Largest absolute statistic over the features, in units of its standard deviation."""

    statistics = ("statistic",)

    def _kernel(self, *arrays: Any) -> None:
        weight = self._config.weight
        _ewma(weight, float(np.sqrt(weight / (2 - weight))), *arrays)


class Cusum(Chart):
    """Larger of the upper and the lower sum, largest over the features."""

    statistics = ("upper", "lower")

    def _kernel(self, *arrays: Any) -> None:
        _cusum(self._config.slack, *arrays)


@njit(cache=True, nogil=True)
def _first_moments(x: Any, mean: Any, variance: Any) -> None:
    """Write the moments of x `[n_nodes, n_features, n_flows]`."""
    n_nodes, n_features, n_flows = x.shape
    for i in range(n_nodes):
        for d in range(n_features):
            total, square = 0.0, 0.0
            for b in range(n_flows):
                total += float64(x[i, d, b])
            center = total / n_flows
            for b in range(n_flows):
                square += (float64(x[i, d, b]) - center) ** 2
            mean[i, d] = center
            variance[i, d] = max(square / n_flows, MIN_VARIANCE)


@njit(cache=True, nogil=True)
def _learn(x: Any, mask: Any, mean: Any, variance: Any, rate: float) -> None:
    """Update mean and variance with the masked flows of x `[n_nodes, n_features, n_flows]`."""
    n_nodes, n_features, n_flows = x.shape
    whole = n_flows // LANES * LANES
    weight = np.empty(n_flows, np.float32)
    total, square = np.empty(LANES), np.empty(LANES)
    for i in range(n_nodes):
        count = 0
        for b in range(n_flows):
            weight[b] = float32(mask[i, b])
            count += mask[i, b]
        if count == 0:
            continue
        for d in range(n_features):
            center, row = float32(mean[i, d]), x[i, d]
            total[:] = 0.0
            square[:] = 0.0
            for start in range(0, n_flows - LANES + 1, LANES):
                for lane in range(LANES):
                    z = float64((row[start + lane] - center) * weight[start + lane])
                    total[lane] += z
                    square[lane] += z * z
            for lane in range(n_flows - whole):
                z = float64((row[whole + lane] - center) * weight[whole + lane])
                total[lane] += z
                square[lane] += z * z
            first, second = 0.0, 0.0
            for lane in range(LANES):
                first += total[lane]
                second += square[lane]
            delta = rate * (first / count)
            mean[i, d] += delta
            updated = (1 - rate) * variance[i, d] + rate * (second / count) - delta * delta
            variance[i, d] = max(updated, MIN_VARIANCE)


@njit(cache=True, nogil=True)
def _score(x: Any, rows: Any, mean: Any, variance: Any, aggregate: int, score: Any) -> None:
    """Write the aggregated z of x `[n, n_features, n_flows]`; for `upper_tail`, the largest z."""
    n, n_features, n_flows = x.shape
    limit, share = float32(MAX_SCORE), float32(1 / n_features)
    for j in range(n):
        i = rows[j]
        out = score[j]
        out[:] = float32(-MAX_SCORE if aggregate == _UPPER_TAIL else 0)
        for d in range(n_features):
            center, inverse = float32(mean[i, d]), float32(1 / np.sqrt(variance[i, d]))
            row = x[j, d]
            if aggregate == _MEAN_SQUARE:
                for b in range(n_flows):
                    z = (row[b] - center) * inverse
                    out[b] += z * z
            elif aggregate == _LARGEST:
                for b in range(n_flows):
                    out[b] = np.maximum(out[b], np.abs((row[b] - center) * inverse))
            else:
                for b in range(n_flows):
                    out[b] = np.maximum(out[b], (row[b] - center) * inverse)
        if aggregate == _MEAN_SQUARE:
            for b in range(n_flows):
                out[b] = np.minimum(out[b] * share, limit)


@njit(cache=True, nogil=True)
def _take_tails(score: Any) -> None:
    """Convert each z to -log(1 - Phi(z)), using the smaller tail to keep precision."""
    root = math.sqrt(0.5)
    for out in score:
        for b in range(out.shape[0]):
            z = np.float64(out[b])
            if z < 0:
                out[b] = -math.log1p(-0.5 * math.erfc(-z * root))
            else:
                tail = 0.5 * math.erfc(z * root)
                out[b] = min(-math.log(tail), MAX_SCORE) if tail > 0 else MAX_SCORE


@njit(cache=True, nogil=True)
def _ewma(
    weight: Any, sd: Any, x: Any, rows: Any, mean: Any, variance: Any, statistic: Any, score: Any,
    end: Any,
) -> None:  # fmt: skip
    """Run the chart over x `[n, n_features, n_flows]`. Skip the scores if `score` is empty."""
    n, n_features, n_flows = x.shape
    wants_scores = score.shape[1] > 0
    score[:, :] = float32(0)
    for j in range(n):
        i = rows[j]
        for d in range(n_features):
            center, scale = mean[i, d], weight / np.sqrt(variance[i, d])
            w = statistic[i, d]
            for b in range(n_flows):
                w = (1 - weight) * w + (float64(x[j, d, b]) - center) * scale
                if wants_scores:
                    score[j, b] = max(score[j, b], float32(min(abs(w) / sd, MAX_SCORE)))
            end[0, j, d] = w


@njit(cache=True, nogil=True)
def _cusum(
    slack: Any, x: Any, rows: Any, mean: Any, variance: Any, upper: Any, lower: Any, score: Any,
    end: Any,
) -> None:  # fmt: skip
    """Run the chart over x `[n, n_features, n_flows]`. Skip the scores if `score` is empty."""
    n, n_features, n_flows = x.shape
    wants_scores = score.shape[1] > 0
    score[:, :] = float32(0)
    for j in range(n):
        i = rows[j]
        for d in range(n_features):
            center, inverse = mean[i, d], 1 / np.sqrt(variance[i, d])
            up, down = upper[i, d], lower[i, d]
            for b in range(n_flows):
                z = (float64(x[j, d, b]) - center) * inverse
                up, down = max(0.0, up + z - slack), max(0.0, down - z - slack)
                if wants_scores:
                    score[j, b] = max(score[j, b], float32(min(max(up, down), MAX_SCORE)))
            end[0, j, d], end[1, j, d] = up, down
