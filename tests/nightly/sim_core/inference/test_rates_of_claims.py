"""Claims and chosen outcomes are as rarely false as the manual says."""

import numpy as np

from tests.support.statistics.claims import rates
from tests.support.statistics.courses import SERIES, rate


def test_few_of_2000_answers_have_a_false_claim():
    found = rates(2_000)
    assert found["false answers"] <= 100, found
    assert found["with a claim"] >= 0.95 * found["with an effect"], found


def test_chosen_outcomes_find_trends_and_invent_few():
    assert np.mean([rate(name, 400, has_effect=True) for name in SERIES]) >= 0.8
    assert max(rate(name, 400, has_effect=False) for name in SERIES) <= 0.07
