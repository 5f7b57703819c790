"""The agents agree with the engine: in distribution, and step by step on the same draws."""

import pytest

from tests.support.anomaly.agreement import compare
from tests.support.anomaly.faults import FAULTS
from tests.support.anomaly.lockstep import first_difference
from tests.support.anomaly.margins import COMMON, SETTINGS

pytestmark = pytest.mark.timeout(3_600)
FLOOD = {"dissemination": "flood", "walk_rate": 0.5, "liars": 0.3}
EDGES = {
    "one node": {"nodes": 1},
    "a torus of two rows": FLOOD | {"nodes": 5},
    "votes that come late": FLOOD | {"nodes": 150, "committee": 5, "flows_per_node": 6},
    "abstentions": {"flows_per_node": 4, "liars": 0.3, "attack_start": 0, "flow_share": 0.8},
    "many proposals": FLOOD | {"nodes": 40, "features": 64, "flow_share": 0.15, "intensity": 0.8},
}


@pytest.mark.parametrize("setting", SETTINGS)
def test_means_are_equivalent(setting):
    found = compare(setting)
    assert set(found.verdict) == {"equivalent"}, found.to_string()


@pytest.mark.filterwarnings("ignore:Precision loss")  # a fault can make a count constant
@pytest.mark.parametrize("fault", FAULTS)
def test_means_differ_with_a_planted_fault(fault, monkeypatch):
    setting, *change = FAULTS[fault]
    monkeypatch.setattr(*change)
    found = compare(setting)
    assert "different" in set(found.verdict), found.to_string()


@pytest.mark.parametrize("setting", SETTINGS | EDGES)
@pytest.mark.parametrize("seed", [2, 3])
def test_same_draws_give_the_same_long_run(setting, seed):
    assert first_difference(COMMON | (SETTINGS | EDGES)[setting], seed, steps=130) is None
