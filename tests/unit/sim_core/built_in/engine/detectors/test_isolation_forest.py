"""The isolation forest against scikit-learn and the papers' formulas."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest
from sklearn.ensemble import IsolationForest as ScikitForest

from quorumlab.sim_core.built_in.engine.detectors import make_detector
from quorumlab.sim_core.built_in.engine.detectors.isolation_forest import (
    average_path,
    grow_forest,
    tree_height,
)
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.detectors import IsolationForestDetector

N_FORESTS = 12


def detector_of(root: int = 0, **settings: Any) -> Any:
    return make_detector(IsolationForestDetector(**settings), Streams(root=root, replicate=0))


def mixture(n: int, seed: int = 0) -> Any:
    """Return flows of two clusters with 5 % anomalies `[n, 4]`."""
    rng = np.random.default_rng(seed)
    flows = rng.standard_normal((n, 4)) * [1, 0.2, 3, 1] + np.where(rng.random((n, 1)) < 0.3, 4, 0)
    strange = rng.random(n) < 0.05
    flows[strange] = rng.uniform(-8, 12, (int(strange.sum()), 4))
    return flows.astype(np.float32)


def test_scores_are_scikit_learns_up_to_chance():
    flows, probe = mixture(512), mixture(200, seed=1)
    own, theirs = [], []
    for seed in range(N_FORESTS):
        detector = detector_of(seed)
        own.append(detector.score(detector.init(1, flows[None]), probe[None])[0])
        theirs.append(-ScikitForest(random_state=seed).fit(flows).score_samples(probe))
    spread = np.std(own, axis=0, ddof=1), np.std(theirs, axis=0, ddof=1)
    error = np.sqrt((spread[0] ** 2 + spread[1] ** 2) / N_FORESTS)
    z = (np.mean(own, axis=0) - np.mean(theirs, axis=0)) / error
    assert np.abs(z).max() < 5
    assert np.mean(z**2) < 2.5, "means differ by chance only"
    assert np.mean(spread[0]) == pytest.approx(np.mean(spread[1]), rel=0.1)


def test_average_path_is_that_of_an_unsuccessful_search():
    """Liu, Ting and Zhou (2008): twice the harmonic number, less 2 (n - 1) / n."""
    for n in (3, 10, 256, 4_096):
        expected = 2 * float(np.sum(1 / np.arange(1, n))) - 2 * (n - 1) / n
        # ln(i) + Euler's constant is the papers' estimate of the harmonic number.
        assert average_path(n) == pytest.approx(expected, abs=1.1 / (n - 1))
    assert [average_path(n) for n in (0, 1, 2)] == [0, 0, 1]


def leaves(feature: Any, split: Any, flows: Any) -> Any:
    """Return the leaf that each flow reaches, one comparison at a time."""
    reached = []
    for flow in flows:
        node = 0
        while node < len(feature):
            node = 2 * node + (2 if flow[feature[node]] > split[node] else 1)
        reached.append(node - len(feature))
    return np.array(reached)


def test_trees_split_until_flows_are_isolated_or_the_height_is_reached():
    flows, height = mixture(256), tree_height(256)
    inner = 2**height - 1
    feature, split = np.zeros((20, inner), dtype=np.int16), np.zeros((20, inner), dtype=np.float32)
    length = np.full((20, inner + 1), np.nan, dtype=np.float32)
    grow_forest(flows, 256, 5, 0, *Streams(0, 0).key("detector"), feature, split, length)
    for tree in range(20):
        reached = leaves(feature[tree], split[tree], flows)
        assert len(np.unique(reached)) > 15
        sizes = np.bincount(reached, minlength=256)
        for leaf in np.unique(reached):
            depth = length[tree, leaf] - average_path(int(sizes[leaf]))
            assert depth == pytest.approx(round(depth), abs=1e-4)
            assert 1 <= round(depth) <= height
            assert sizes[leaf] == 1 or round(depth) == height


def test_every_node_and_every_refit_has_a_forest_of_its_own():
    flows = mixture(64)
    x = flows[None].repeat(3, axis=0)
    detector = detector_of(refit_every=1, window=64, trees=10)
    state = detector.init(3, flows[None], first=7)
    scores = set()
    for _ in range(3):
        scores |= {row.tobytes() for row in detector.score(state, x)}
        detector.learn(state, x, np.ones((3, 64), dtype=bool))  # the window stays as it was
    assert len(scores) == 9


def test_flows_without_a_difference_have_the_neutral_score():
    for n_flows in (1, 50):
        detector = detector_of()
        state = detector.init(2, np.zeros((2, n_flows, 3), dtype=np.float32))
        score = detector.score(state, np.ones((2, 4, 3), dtype=np.float32))
        assert score == pytest.approx(0.5)
