"""The vectorised model equals the plain one, entry by entry, on random small networks.

`tests/nightly/sim_core/built_in/engine/test_reference.py` compares thousands.
"""

from __future__ import annotations

from itertools import zip_longest

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.built_in.engine.adversaries import ADVERSARIES
from quorumlab.sim_core.built_in.engine.detectors import DETECTORS
from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from tests.support.network.reference.comparison import compare
from tests.support.network.reference.settings import Groups, configurations, outbreaks

CASES = list(zip_longest(DETECTORS, ADVERSARIES, DISSEMINATIONS))


@pytest.mark.parametrize("kinds", CASES, ids=lambda kinds: "-".join(map(str, kinds)))
@settings(max_examples=8)
@given(data=st.data())
def test_models_agree_for_each_detector_adversary_and_dissemination(
    kinds: tuple[str | None, ...], data: st.DataObject, tmp_path_factory: pytest.TempPathFactory
):
    groups, seed = data.draw(configurations(*kinds)), data.draw(st.integers(0, 99))
    compare(groups, seed, tmp_path_factory.getbasetemp())


@settings(max_examples=30)
@given(groups=configurations() | outbreaks(), seed=st.integers(0, 99))
def test_models_agree(groups: Groups, seed: int, tmp_path_factory: pytest.TempPathFactory):
    compare(groups, seed, tmp_path_factory.getbasetemp())


@given(seed=st.just(0))
def test_flows_are_forgotten_by_the_radius_of_their_step(seed, tmp_path_factory):
    detector = {"kind": "ecod", "threshold": {"mode": "fixed", "value": 1.0}}
    signature = {"min_support": 1, "cooldown_steps": 0, "match_radius": 0.688}
    groups = {"simulation": {"nodes": 1}, "topology": {"kind": "complete"}, "detector": detector}
    groups["traffic"] = {"kind": "synthetic", "warmup_flows": 16}
    groups["voting"] = {"mode": "competence", "competence": 0.3}
    groups["intervention"] = {"step": 2, "signature": signature}
    compare(groups, seed, tmp_path_factory.getbasetemp())


@given(seed=st.just(0))
def test_decision_that_arrives_after_its_lifetime_is_ignored(seed, tmp_path_factory):
    attack = {"family": "ddos", "start": 0, "duration": 12, "intensity": 6.0, "node_share": 0.5}
    groups = {"simulation": {"nodes": 6, "steps": 12}, "topology": {"kind": "complete"}}
    groups["traffic"] = {"kind": "gaussian", "features": 3, "campaigns": [attack]}
    groups["detector"] = {"kind": "zscore", "threshold": {"mode": "fixed", "value": 4.0}}
    groups["voting"] = {"mode": "competence", "competence": 1.0}
    groups["dissemination"] = {"kind": "flood", "latency": 2, "lifetime": 2}
    assert "decision comes too late" in compare(groups, seed, tmp_path_factory.getbasetemp())
