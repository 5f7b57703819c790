"""In 1,000 grids of each shape, effects are as rarely false or missed as the manual says."""

import pytest

from tests.support.statistics.sweeps import WITH_EFFECT, WITHOUT_EFFECT, expect_promised_rates


@pytest.mark.parametrize("shape", WITHOUT_EFFECT | WITH_EFFECT)
def test_rates_of_false_and_missed_effects(shape):
    expect_promised_rates(shape, 1_000)
