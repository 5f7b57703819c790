"""What every detector does, in every setting that is a choice."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

import hypothesis
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.stats import mannwhitneyu

from quorumlab.sim_core.built_in.engine.detectors import make_detector
from quorumlab.sim_core.built_in.engine.detectors.base import Detector
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from tests.support.network.cases import SHORT, name_of, small_config, variants

every_setting = pytest.mark.parametrize("settings", list(variants("detector")), ids=name_of)
fewer_examples = hypothesis.settings(max_examples=hypothesis.settings().max_examples // 3)
SIZES = st.tuples(
    st.integers(0, 2**32 - 1),  # seed
    st.integers(1, 9),  # nodes
    st.integers(1, 40),  # flows
    st.integers(1, 12),  # features
)


def normal(seed: int, *shape: int) -> Any:
    """Return standard normal flows."""
    return np.random.default_rng(seed).standard_normal(shape, dtype=np.float32)


def detector_of(settings: Any) -> Detector:
    """Return a detector. A shared one is prepared once the number of features is known."""
    detector = make_detector(settings, Streams(root=3, replicate=0))
    if getattr(settings, "shared", False):
        score = detector.score

        @lru_cache(maxsize=1)
        def prepare(n_features):
            detector.prepare(normal(9, 2, 100, n_features))

        def prepared(state, x, rows=None):
            prepare(x.shape[2])
            return score(state, x, rows)

        detector.score = prepared
    return detector


def bits_of(state: Any, node: Any = slice(None)) -> Any:
    """Return types and bits of a state, or of some nodes in it."""
    return {name: (v.dtype, v[node].tobytes()) for name, v in state.items()}


def live(detector: Detector, state: Any, x: Any, mask: Any) -> Any:
    """Do to the state what a step does; return the scores."""
    score = detector.score(state, x)
    detector.advance(state, x, np.ones(len(x), dtype=bool), ~mask[:, 0])
    detector.learn(state, x, mask)
    return score


@every_setting
def test_shapes_and_types(settings: Any):
    for n_nodes, n_warm in ((1, 1), (7, 7), (7, 1)):
        warmup = normal(0, n_warm, 50, 5)
        detector = detector_of(settings)
        state = detector.init(n_nodes, warmup)
        own = detector.init(n_nodes, np.repeat(warmup, n_nodes // n_warm, axis=0))
        assert bits_of(own) == bits_of(state), "a pool for all is as good as the same for each"
        assert state
        assert all(len(values) == n_nodes for values in state.values())
        score = detector.score(state, normal(1, n_nodes, 6, 5))
        assert (score.shape, score.dtype) == ((n_nodes, 6), np.float32)
        before = {k: (v, v.shape, v.dtype) for k, v in state.items()}
        detector.learn(state, normal(2, n_nodes, 6, 5), np.ones((n_nodes, 6), dtype=bool))
        for name, (array, shape, dtype) in before.items():
            assert state[name] is array, "learning is in place"
            assert (state[name].shape, state[name].dtype) == (shape, dtype)


@every_setting
def test_flows_are_the_same_whichever_way_they_are_stored(settings: Any):
    warmup, x = normal(0, 3, 40, 5), normal(1, 3, 6, 5)
    turned, turned_warmup = (a.transpose(0, 2, 1).copy().transpose(0, 2, 1) for a in (x, warmup))
    mask = np.ones((3, 6), dtype=bool)
    one, other = detector_of(settings), detector_of(settings)
    state, again = one.init(3, warmup), other.init(3, turned_warmup)
    assert live(one, state, x, mask).tobytes() == live(other, again, turned, mask).tobytes()
    assert bits_of(state) == bits_of(again)


@every_setting
@pytest.mark.parametrize("n_constant", [0, 1, 6])
def test_scores_are_finite_and_not_negative(settings: Any, n_constant: int):
    for largest in (1.0, 1e3, 1e6, 1e30):
        warmup = normal(0, 3, 40, 6)
        warmup[:, :, :n_constant] = 2.0
        detector = detector_of(settings)
        state = detector.init(3, warmup)
        for seed in range(30):
            x = normal(seed, 3, 8, 6) * np.float32(largest)
            score = live(detector, state, x, np.ones((3, 8), dtype=bool))
            assert np.isfinite(score).all()
            assert not np.signbit(score).any(), "-0.0 has no bin of its own in the histogram"


@every_setting
@pytest.mark.parametrize("n_features", [1, 5])
def test_strange_flows_score_higher_than_ordinary_ones(settings: Any, n_features: int):
    defaults = {name: type(settings)().model_dump()[name] for name in SHORT.get(settings.kind, {})}
    x = normal(1, 400, 2, n_features)
    x[:, 1] += 6
    warmup = normal(0, 1, 500, n_features)
    detector = detector_of(settings.model_copy(update=defaults))
    score = detector.score(detector.init(400, warmup), x)
    assert mannwhitneyu(score[:, 1], score[:, 0]).statistic / 400**2 > 0.99


@every_setting
@fewer_examples
@given(sizes=SIZES)
def test_a_node_does_not_depend_on_the_others(settings: Any, sizes: tuple[int, ...]):
    """Bit for bit: a network can be cut into batches anywhere, and the state be kept in slices."""
    seed, n_nodes, n_flows, n_features = sizes
    rng = np.random.default_rng(seed)
    warmup = normal(seed, n_nodes, 30, n_features)
    x = normal(seed + 1, n_nodes, n_flows, n_features)
    mask = rng.random((n_nodes, n_flows)) < 0.6
    first, node = int(rng.integers(100)), int(rng.integers(n_nodes))
    alone = slice(node, node + 1)
    together, apart, sliced = (detector_of(settings) for _ in range(3))
    state = together.init(n_nodes, warmup, first=first)
    lonely = apart.init(1, warmup[alone], first=first + node)
    other = sliced.init(n_nodes, warmup, first=first)
    view = {name: values[alone] for name, values in other.items()}
    for _ in range(5):
        score = live(together, state, x, mask)[node].tobytes()
        assert score == live(apart, lonely, x[alone], mask[alone])[0].tobytes()
        assert score == live(sliced, view, x[alone], mask[alone])[0].tobytes()
        assert bits_of(state, alone) == bits_of(lonely) == bits_of(other, alone)


@every_setting
def test_a_fresh_detector_goes_on_with_a_state_bit_for_bit(settings: Any):
    warmup, x = normal(0, 3, 70, 4), normal(1, 3, 12, 4)
    mask = np.random.default_rng(2).random((3, 12)) < 0.7
    detector = detector_of(settings)
    state = detector.init(3, warmup, first=64)
    for step in range(5):
        live(detector, state, x + step, mask)
    restored = {name: values.copy() for name, values in state.items()}
    fresh = detector_of(settings)
    for step in range(5):
        score = live(detector, state, x - step, mask)
        assert live(fresh, restored, x - step, mask).tobytes() == score.tobytes()
    assert bits_of(state) == bits_of(restored)


@every_setting
@fewer_examples
@given(sizes=SIZES, picks=st.lists(st.integers(0, 8), min_size=1, max_size=12))
def test_rows_pick_the_node_that_judges(settings: Any, sizes: tuple[int, ...], picks: list[int]):
    """`score(state, x, rows)`: row `rows[j]` of the state judges row j of x, and changes nothing."""
    seed, n_nodes, n_flows, n_features = sizes
    warmup = normal(seed, n_nodes, 30, n_features)
    detector = detector_of(settings)
    state = detector.init(n_nodes, warmup)
    live(detector, state, warmup[:, :7], np.ones((n_nodes, 7), dtype=bool))
    before, rows = bits_of(state), np.array(picks) % n_nodes
    x = normal(seed + 1, len(rows), n_flows, n_features)
    picked = detector.score(state, x, rows)
    for index, node in enumerate(rows):
        everyone = np.repeat(x[index : index + 1], n_nodes, axis=0)
        assert picked[index].tobytes() == detector.score(state, everyone)[node].tobytes()
        single = detector.score(state, x[index : index + 1, :1], rows[index : index + 1])
        assert single.tobytes() == picked[index, :1].tobytes(), "a score depends on later flows"
    assert bits_of(state) == before


@every_setting
def test_only_masked_flows_are_learned(settings: Any):
    warmup = normal(0, 3, 40, 5)
    detector = detector_of(settings)
    state = detector.init(3, warmup)
    mask = np.zeros((3, 6), dtype=bool)
    mask[0, [1, 4]] = mask[2, 0] = True
    x = normal(1, 3, 6, 5)
    first, second = ({k: v.copy() for k, v in state.items()} for _ in range(2))
    for _ in range(40):
        detector.learn(first, x, mask)
        detector.learn(second, np.where(mask[..., None], x, np.float32(-7.5)), mask)
    assert bits_of(first) == bits_of(second)
    assert bits_of(first, 1) == bits_of(state, 1), "a node without a masked flow"


@every_setting
def test_learning_moves_towards_the_data(settings: Any):
    warmup = normal(0, 2, 200, 5)
    detector = detector_of(settings)
    state = detector.init(2, warmup)
    start, everything = bits_of(state), np.ones((2, 40), dtype=bool)
    before = detector.score(state, normal(1, 2, 40, 5) + 4).mean(axis=1)
    for step in range(300):
        detector.learn(state, normal(step + 2, 2, 40, 5) + 4, everything)
    if bits_of(state) == start:
        return  # some are grown once, and stay
    after = detector.score(state, normal(1, 2, 40, 5) + 4).mean(axis=1)
    # By half, but for scores that are squeezed into (0, 1) with 0.5 for what is like the rest.
    assert (after < np.where(before < 1, before - 0.1, before / 2)).all()


@every_setting
def test_forgetting_concerns_the_nodes_that_are_named(settings: Any):
    """A node may even forget everything, and goes on."""
    warmup = normal(0, 2, 60, 3)
    detector = detector_of(settings)
    state = detector.init(2, warmup)
    before = bits_of(state, 1)
    for radius in (2.0, 1e6):
        where = np.zeros((1, 3), np.float32), np.ones((1, 3), np.float32), radius
        detector.forget(state, np.array([0]), *where)
        assert bits_of(state, 1) == before
    for seed in range(3):
        score = live(detector, state, normal(seed, 2, 9, 3), np.ones((2, 9), dtype=bool))
        assert np.isfinite(score).all()


@every_setting
def test_a_detector_that_shall_not_learn_keeps_what_it_has_learned(settings: Any):
    network = SimulatedNetwork(small_config(detector=settings.model_dump() | {"learn": False}))
    before = bits_of(network.state.nodes.detector)
    network.step()
    after = bits_of(network.state.nodes.detector)
    assert after == before or settings.kind in ("ewma", "cusum"), "charts follow every flow"


@pytest.mark.parametrize("kind", ["isolation_forest", "ecod"])
def test_window_forgets_the_flows_that_a_signature_matches(kind: str):
    warmup = np.random.default_rng(0).standard_normal((2, 60, 3), dtype=np.float32)
    warmup[:, ::2] = 9 + 0.1 * warmup[:, ::2]
    detector = detector_of(small_config(detector={"kind": kind, **SHORT[kind]}).detector)
    state = detector.init(2, warmup)
    centroid, scale = np.full((1, 3), 9, np.float32), np.full((1, 3), 0.5, np.float32)
    detector.forget(state, np.array([0]), centroid, scale, 2.0)
    assert state["filled"].tolist() == [30, 60]
    np.testing.assert_array_equal(state["window"][0, :30], warmup[0, 1::2])
