"""Control charts against published run lengths, and against plain loops over the flows."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.detectors import make_detector
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.detectors import (
    CusumDetector,
    EwmaDetector,
    ZScoreDetector,
)

STREAMS = Streams(root=1, replicate=0)
N_CHARTS = 20_000
SHEWHART = ZScoreDetector(aggregate="max", moments="known", learn=False)


def ewma(weight: float) -> Any:
    return EwmaDetector(weight=weight, moments="known", learn=False)


def cusum(slack: float) -> Any:
    return CusumDetector(slack=slack, moments="known", learn=False)


def run_lengths(config: Any, threshold: float, shift: float) -> Any:
    """Return the number of flows up to the first alarm, for many charts."""
    rng = np.random.default_rng(1)
    detector = make_detector(config, STREAMS)
    state = detector.init(N_CHARTS, np.zeros((1, 1, 1), dtype=np.float32))
    lengths = []
    step = 0
    while len(state["mean"]):
        step += 1
        x = rng.standard_normal((len(state["mean"]), 1, 1), dtype=np.float32) + np.float32(shift)
        alarmed = detector.score(state, x)[:, 0] > threshold
        detector.advance(state, x, np.ones_like(alarmed), alarmed)
        if alarmed.any():
            lengths += [step] * int(alarmed.sum())
            state = {name: values[~alarmed] for name, values in state.items()}
    return np.array(lengths)


@pytest.mark.parametrize(
    ("config", "limit", "shift", "published"),
    [
        (SHEWHART, 3, 0, 370.40),
        (SHEWHART, 3, 1, 43.89),
        (cusum(0.5), 5, 0, 465.44),
        (cusum(0.5), 5, 1, 10.38),
        (ewma(0.1), 2.814, 0, 499.58),
        (ewma(0.1), 2.814, 1, 10.33),
    ],
)
def test_mean_run_length_is_the_published_one(
    config: Any, limit: float, shift: float, published: float
):
    lengths = run_lengths(config, limit, shift)
    error = lengths.std(ddof=1) / N_CHARTS**0.5
    assert lengths.mean() == pytest.approx(published, abs=3.29 * error)


def plain_ewma(flows: Any, weight: float) -> tuple[Any, Any]:
    w, scores = np.zeros(flows.shape[1]), []
    for z in flows:
        w = (1 - weight) * w + weight * z
        scores.append(np.abs(w).max() / (weight / (2 - weight)) ** 0.5)
    return np.array(scores), {"statistic": w}


def plain_cusum(flows: Any, slack: float) -> tuple[Any, Any]:
    up, down, scores = np.zeros(flows.shape[1]), np.zeros(flows.shape[1]), []
    for z in flows:
        up, down = np.maximum(0, up + z - slack), np.maximum(0, down - z - slack)
        scores.append(max(up.max(), down.max()))
    return np.array(scores), {"upper": up, "lower": down}


@pytest.mark.parametrize(
    ("config", "plain"), [(ewma(0.2), plain_ewma), (cusum(0.2), plain_cusum)], ids=["ewma", "cusum"]
)
def test_charts_follow_flows_in_order_over_steps_of_any_size(config: Any, plain: Any):
    x = np.random.default_rng(5).standard_normal((2, 60, 3), dtype=np.float32)
    detector = make_detector(config, STREAMS)
    state = detector.init(2, x[:, :1])
    scores = []
    for part in np.split(x, [1, 2, 20, 21, 50], axis=1):
        scores.append(detector.score(state, part))
        detector.advance(state, part, np.ones(2, dtype=bool), np.zeros(2, dtype=bool))
    for i in range(2):
        expected, final = plain(x[i].astype(float), 0.2)
        np.testing.assert_allclose(np.concatenate(scores, axis=1)[i], expected, rtol=1e-5)
        for name, values in final.items():
            np.testing.assert_allclose(state[name][i], values, rtol=1e-9)


@pytest.mark.parametrize("config", [ewma(0.2), cusum(0.3)], ids=["ewma", "cusum"])
def test_charts_restart_after_an_alarm_and_pause_while_a_node_is_down(config: Any):
    x = np.ones((3, 5, 3), dtype=np.float32)
    detector = make_detector(config, STREAMS)
    state = detector.init(3, x)
    fresh = detector.score(state, x)
    is_up, alarmed = np.array([True, True, False]), np.array([True, False, False])
    detector.advance(state, x, is_up, alarmed)
    score = detector.score(state, x)
    np.testing.assert_array_equal(score[[0, 2]], fresh[[0, 2]])
    assert (score[1] > fresh[1]).all()
