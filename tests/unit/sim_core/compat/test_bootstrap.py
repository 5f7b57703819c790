"""The expected intervals were computed by the first release, or by SciPy."""

import numpy as np
import pytest
from scipy import stats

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


@pytest.mark.parametrize("seed", range(30))
def test_interval_is_that_of_scipy(seed):
    numbers = np.random.default_rng(seed)
    is_paired, n = seed % 2 == 0, numbers.integers(6, 60)
    values, baseline = (numbers.lognormal(size=size) * 3 for size in (n, n if is_paired else n + 5))
    if seed % 3 == 0:
        values, baseline = values.round(), baseline.round()
    expected = stats.bootstrap(
        (values - baseline,) if is_paired else (values, baseline),
        np.mean if is_paired else lambda a, b, axis: a.mean(axis=axis) - b.mean(axis=axis),
        n_resamples=2000,
        confidence_level=0.9,
        rng=np.random.default_rng(20_250),
    ).confidence_interval
    found = bootstrap_fields(values, baseline, 0.1, is_paired=is_paired)
    assert (found["bootstrap_low"], found["bootstrap_high"]) == pytest.approx(expected)


def test_values_that_overflow_have_no_interval():
    found = bootstrap_fields(VALUES * 1e307, -BASELINE * 1e307, 0.05, is_paired=False)
    assert set(found.values()) == {None}
