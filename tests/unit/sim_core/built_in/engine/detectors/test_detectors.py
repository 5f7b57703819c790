"""Detectors against NumPy, SciPy and plain versions of the papers' algorithms.

`zscore`, `ewma` and `cusum` are written out in the per-agent oracle.
"""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest
from scipy.stats import skew

from quorumlab.sim_core.built_in.engine.detectors import make_detector
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.detectors import (
    EcodDetector,
    HalfSpaceTreesDetector,
    HbosDetector,
    MahalanobisDetector,
    ZScoreDetector,
)

STREAMS = Streams(root=1, replicate=0)
RATE = 0.1


def correlation(covariance: Any) -> tuple[Any, Any]:
    """Return standard deviations, and the correlation matrix with the ridge on its diagonal."""
    sd = np.sqrt(np.diag(covariance))
    matrix = covariance / np.outer(sd, sd)
    np.fill_diagonal(matrix, 1 + 1e-3)
    return sd, matrix


def test_mahalanobis_equals_numpys_linear_algebra_while_it_learns():
    rng = np.random.default_rng(3)
    mixing = rng.standard_normal((5, 5))
    flows = (rng.standard_normal((144, 5)) @ mixing + 0.5).astype(np.float32)
    detector = make_detector(MahalanobisDetector(learning_rate=RATE), STREAMS)
    state = detector.init(1, flows[None, :60])
    mean, covariance = flows[:60].mean(axis=0), np.cov(flows[:60].T, bias=True)
    for x in flows[60:].reshape(12, 7, 5):
        sd, matrix = correlation(covariance)
        z = (x - mean) / sd
        expected = np.einsum("bi,ij,bj->b", z, np.linalg.inv(matrix), z) / 5
        np.testing.assert_allclose(detector.score(state, x[None])[0], expected, rtol=2e-3)
        learned = rng.random(7) < 0.7
        detector.learn(state, x[None], learned[None])
        deviation = x[learned] - mean
        shift = RATE * deviation.mean(axis=0)
        square = deviation.T @ deviation / learned.sum()
        covariance = (1 - RATE) * covariance + RATE * square - np.outer(shift, shift)
        mean = mean + shift


def test_mahalanobis_finds_flows_that_break_a_correlation():
    rng = np.random.default_rng(0)
    base = rng.standard_normal((1, 2_000, 1))
    warmup = np.concatenate([base, base + 0.1 * rng.standard_normal(base.shape)], axis=2)
    flows = np.array([[[1.5, 1.5], [1.5, -1.5]]], dtype=np.float32)
    scores = {}
    for config in (MahalanobisDetector(), ZScoreDetector()):
        detector = make_detector(config, STREAMS)
        scores[config.kind] = detector.score(detector.init(1, warmup.astype(np.float32)), flows)[0]
    along, across = scores["mahalanobis"]
    assert across > 50 * along
    assert scores["zscore"][1] == pytest.approx(scores["zscore"][0], rel=0.2)


def histogram_scores(warmup: Any, x: Any, bins: int, alpha: float = 0.1, tol: float = 0.5) -> Any:
    """Return HBOS scores as PyOD computes them from NumPy's histogram, with heights up to 1."""
    total = np.zeros(len(x))
    for k in range(warmup.shape[1]):
        height, edges = np.histogram(warmup[:, k].astype(float), bins=bins)
        bits = -np.log2((height / height.max() + alpha) / (1 + alpha))
        place, value = np.digitize(x[:, k], edges), x[:, k]
        fault_point = tol * (edges[1] - edges[0])
        below = np.where(edges[0] - value <= fault_point, bits[0], bits.max())
        above = np.where(value - edges[-1] <= fault_point, bits[-1], bits.max())
        inside = bits[np.clip(place - 1, 0, bins - 1)]
        total += np.where(place == 0, below, np.where(place == bins + 1, above, inside))
    return total


@pytest.mark.parametrize("bins", [2, 10, 37])
def test_hbos_equals_numpys_histogram(bins: int):
    rng = np.random.default_rng(4)
    warmup = rng.gamma(2.0, size=(400, 3)).astype(np.float32)
    warmup[:, 1] = rng.integers(0, 11, 400) / 10  # values on the edges of bins
    warmup[:, 2] = 0.25
    x = np.concatenate([warmup[:50], warmup[:50] * 3 - 2])
    detector = make_detector(HbosDetector(bins=bins), STREAMS)
    score = detector.score(detector.init(1, warmup[None]), x[None])[0]
    np.testing.assert_allclose(score, histogram_scores(warmup, x, bins), rtol=1e-5, atol=1e-5)


def test_hbos_learns_values_beyond_the_range_of_the_warmup():
    warmup = np.linspace(0, 1, 101, dtype=np.float32).reshape(1, -1, 1)
    detector = make_detector(HbosDetector(bins=4, learning_rate=0.5), STREAMS)
    state = detector.init(1, warmup)
    beyond = np.array([[[5.0]]], dtype=np.float32)
    assert detector.score(state, beyond)[0, 0] >= detector.score(state, warmup).max()
    detector.learn(state, beyond, np.ones((1, 1), dtype=bool))
    assert detector.score(state, beyond)[0, 0] == 0


def tail_scores(window: Any, flow: Any) -> float:
    """Return PyOD's ECOD score of one flow that is added to its training set."""
    everyone = np.vstack([window, flow[None]])
    total = 0.0
    for k, value in enumerate(flow):
        column = everyone[:, k]
        left = -np.log((column <= value).mean())
        right = -np.log((column >= value).mean())
        sign = np.sign(skew(window[:, k].astype(float)))
        picked = left * -np.sign(sign - 1) + right * np.sign(sign + 1)
        total += max(left, right, picked)
    return total


def test_ecod_equals_counting_the_tails_of_the_last_flows():
    rng = np.random.default_rng(5)
    flows = rng.gamma(2.0, size=(150, 4)).astype(np.float32).round(1)
    flows[:, 1] *= -1
    flows[:, 2] = np.tile(np.array([-1, 0, 1], dtype=np.float32), 50)  # no skewness
    x = np.concatenate([flows[:40], 2 * flows[40:80] + 0.05])
    detector = make_detector(EcodDetector(window=60), STREAMS)
    state = detector.init(1, flows[None, :90])
    for window in (flows[30:90], flows[90:150]):
        expected = [tail_scores(window, flow) for flow in x]
        np.testing.assert_allclose(detector.score(state, x[None])[0], expected, rtol=1e-5)
        detector.learn(state, flows[None, 90:], np.ones((1, 60), dtype=bool))


def path_mass(masses: Any, tree: tuple[Any, Any], place: Any, size_limit: float) -> float:
    """Return River's sum of mass times 2^depth over the path of one flow."""
    feature, split = tree
    node, depth, total = 0, 0, 0.0
    while True:
        total += float(masses[node]) * 2**depth
        if masses[node] < size_limit * masses[0] or node >= len(feature):
            return total
        node = 2 * node + (2 if place[feature[node]] > split[node] else 1)
        depth += 1


def test_half_space_trees_sum_masses_along_paths():
    rng = np.random.default_rng(7)
    detector = make_detector(HalfSpaceTreesDetector(trees=6, height=5, window=50), STREAMS)
    state = detector.init(1, rng.standard_normal((1, 80, 3)).astype(np.float32))
    trees = list(zip(*detector._ensure_trees(3), strict=True))
    flows = rng.standard_normal((40, 3)).astype(np.float32) * 2
    places = (flows - state["low"][0]) / state["span"][0]
    mass = [
        sum(path_mass(m, t, p, 0.1) for m, t in zip(state["reference"][0], trees, strict=True))
        for p in places
    ]
    largest = 50 * 6 * (2**6 - 1)
    expected = np.log2((largest + 1) / (np.array(mass) + 1))
    np.testing.assert_allclose(detector.score(state, flows[None])[0], expected, rtol=1e-5)


def test_half_space_trees_score_by_the_last_full_window():
    detector = make_detector(HalfSpaceTreesDetector(window=50), STREAMS)
    flows = np.random.default_rng(8).standard_normal((1, 150, 3)).astype(np.float32)
    state = detector.init(1, flows[:, :50])
    before = detector.score(state, flows)
    learned = np.ones((1, 100), dtype=bool)
    detector.learn(state, flows[:, 50:99], learned[:, :49])
    assert (detector.score(state, flows) == before).all()
    detector.learn(state, flows[:, 99:102], learned[:, :3])
    assert (detector.score(state, flows) != before).any()


def test_calibrated_threshold_keeps_the_rate_of_false_alarms_on_benign_traffic(make_model: Any):
    model = make_model(
        simulation={"nodes": 10, "flows_per_node": 500},
        traffic={"kind": "synthetic", "warmup_flows": 4_000, "campaigns": []},
        detector={"kind": "zscore", "learn": False, "threshold": {"share": 0.05}},
        signature={"min_support": 1_000},
    )
    alarms = 0
    for _ in range(10):
        model.step()
        alarms += int(model.entries["metrics"][0]["fp"])
    assert alarms / (10 * 10 * 500) == pytest.approx(0.05, abs=0.005)
