"""Claims and chosen outcomes are as rarely false as the manual says."""

import numpy as np
import pytest

from tests.support.statistics.claims import rates
from tests.support.statistics.courses import SERIES, rate


@pytest.mark.parametrize(
    ("kind", "n"),
    [({}, 600), ({"is_skewed": True}, 200), ({"is_fine": True}, 100), ({"has_parts": True}, 200)],
    ids=["grids", "skewed", "fine", "parts"],
)
def test_few_answers_have_a_false_claim(kind, n):
    found = rates(n, 20_000, **kind)
    assert found["false answers"] < 0.07 * n, found
    assert not found["false: number"], found
    assert found["with a claim"] >= 0.95 * found["with an effect"], found


def test_chosen_outcomes_find_trends_and_invent_few():
    assert np.mean([rate(name, 400, has_effect=True) for name in SERIES]) >= 0.8
    assert max(rate(name, 400, has_effect=False) for name in SERIES) <= 0.07
