"""What counts as rounding depends on the size of the results."""

import pytest

from quorumlab.flows.archive.repeating import Agreement, _of_values


@pytest.mark.parametrize(
    ("stored", "found", "expected"),
    [
        ([1e-20], [1e-20], Agreement.IDENTICAL),
        ([1e-20], [2e-20], Agreement.DIFFERENT),
        ([1.0, 0.0], [1.0, 1e-17], Agreement.EQUAL_WITHIN_ROUNDING),
        ([1.0, 0.0], [1.0], Agreement.DIFFERENT),
    ],
)
def test_rounding_is_judged_by_the_largest_value_of_a_series(stored, found, expected):
    assert _of_values({"risk": stored}, {"risk": found})[0] == expected
