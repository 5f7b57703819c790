"""Values of ranges and distributions stay distinct, and within what their keys allow."""

import numpy as np

from quorumlab.sim_core.ledger.earlier.rounding import as_released
from quorumlab.sim_core.settings.factors import Distribution, Range, values_at
from quorumlab.sim_core.settings.prose import factors_in_words

UNITS = np.linspace(0.0005, 0.9995, 1000).tolist()


def test_narrow_range_has_distinct_values_and_others_keep_those_of_the_releases():
    narrow, usual = Range(low=1_000_000, high=1_000_004), Range(low=2015, high=2020)
    assert len(set(values_at(narrow, UNITS))) == 1000
    assert set(values_at(as_released(narrow), UNITS)) == {1_000_000}
    assert values_at(usual, [0.1234567]) == [2015.62]


def test_quantiles_stay_within_the_bounds():
    vague = Distribution(distribution="gamma", shape=0.001, rate=0.001)
    whole = Distribution(distribution="normal", mean=1, sd=2, low=0.1, high=3.9, integer=True)
    assert min(values_at(vague, UNITS)) > 0
    assert set(values_at(whole, UNITS)) == {1, 2, 3}


def test_methods_give_the_mean_after_a_cut():
    cut = Distribution(distribution="normal", mean=1, sd=2, low=0)
    assert "before truncation below 0, and mean 2.018" in factors_in_words({"x": cut})
