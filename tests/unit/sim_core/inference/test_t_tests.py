"""The t tests along an axis, against SciPy's."""

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.inference.significance.t_tests import paired_t_test, welch_test
from tests.support.statistics.hall import both_tests


def symmetric(seed, n):
    """Return four samples without skewness, as rows."""
    random = np.random.default_rng(seed)
    half = random.normal(size=(4, n // 2))
    return np.hstack([half, -half]) + random.normal(size=(4, 1))


@pytest.mark.parametrize("is_paired", [True, False])
def test_symmetric_samples_get_the_results_of_scipy(is_paired):
    a, b = symmetric(1, 8), symmetric(2, 8 if is_paired else 14)
    if is_paired:
        ours, theirs = paired_t_test(a, b), stats.ttest_rel(a, b, axis=1)
    else:
        ours, theirs = welch_test(a, b), stats.ttest_ind(a, b, axis=1, equal_var=False)
    np.testing.assert_allclose(ours.p, theirs.pvalue)
    np.testing.assert_allclose(ours.freedom, theirs.df)
    np.testing.assert_allclose(ours.interval(0.1), theirs.confidence_interval(0.9))


def test_each_skewed_row_gets_its_own_correction():
    a, b = np.random.default_rng(3).exponential(size=(2, 20, 9))
    expected = [both_tests(*pair, is_paired=False) for pair in zip(a, b, strict=True)]
    np.testing.assert_allclose(welch_test(a, b).p, expected)


def test_row_without_variance_leaves_the_others_alone():
    a = np.array([[1.0, 1.0, 1.0], [1.0, 2.0, 3.0]])
    test = paired_t_test(a, np.zeros(3))
    assert test.error[0] == 0
    assert test.p[1] == pytest.approx(stats.ttest_1samp(a[1], 0).pvalue)
