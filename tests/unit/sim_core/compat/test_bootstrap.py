"""The expected intervals were computed by the first release."""

import numpy as np
import pytest

from quorumlab.sim_core.compat.bootstrap import bootstrap_fields

VALUES = np.array([3.1, 4.7, 6.2, 2.9, 8.4, 5.5])
BASELINE = np.array([1.2, 3.9, 3.1, 2.2, 4.0, 5.1])


@pytest.mark.parametrize(
    ("is_paired", "expected"),
    [
        (True, (0.9000000000000004, 3.3000000000000007)),
        (False, (0.23333333333333303, 3.9076981859139437)),
    ],
)
def test_interval_is_that_of_the_first_release(is_paired, expected):
    found = bootstrap_fields(VALUES, BASELINE, 0.05, is_paired=is_paired)
    assert (found["bootstrap_low"], found["bootstrap_high"]) == pytest.approx(expected)


def test_equal_differences_have_no_interval():
    assert set(bootstrap_fields(VALUES, VALUES, 0.05, is_paired=True).values()) == {None}
