"""The agents against the engine. tests/nightly has the whole study."""

import numpy as np
import pytest
from statsmodels.stats.weightstats import ttost_ind

from tests.support.anomaly.agreement import agent_runs, engine_runs, judge
from tests.support.anomaly.faults import FAULTS
from tests.support.anomaly.lockstep import first_difference
from tests.support.anomaly.margins import ALPHA, COMMON, LOOKS, SETTINGS, STEPS


@pytest.mark.parametrize("setting", SETTINGS)
def test_same_draws_give_the_same_steps(setting):
    assert first_difference(COMMON | SETTINGS[setting], seed=1, steps=STEPS) is None


@pytest.mark.parametrize("fault", FAULTS)
def test_same_draws_show_a_planted_fault(fault, monkeypatch):
    setting, *change = FAULTS[fault]
    monkeypatch.setattr(*change)
    assert first_difference(COMMON | SETTINGS[setting], seed=1, steps=STEPS)


def test_own_draws_give_an_equivalent_recall():
    arguments, replicates = COMMON | SETTINGS["strong attack"], range(LOOKS[0])
    found = judge("recall", engine_runs(arguments, replicates), agent_runs(arguments, replicates))
    assert found["verdict"] == "equivalent", found


def test_verdicts_are_those_of_statsmodels():
    engine, agents = np.random.default_rng(1).normal(0.5, 0.02, (2, 50))
    verdicts = set()
    for shift in np.linspace(-0.04, 0.04, 33):
        verdict = judge("recall", {"recall": engine}, {"recall": agents + shift})["verdict"]
        p, *_ = ttost_ind(agents + shift, engine, -0.02, 0.02, usevar="unequal")
        assert (verdict == "equivalent") == (p < ALPHA)
        verdicts.add(verdict)
    assert verdicts == {"equivalent", "undecided", "different"}
