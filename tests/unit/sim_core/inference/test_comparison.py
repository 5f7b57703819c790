"""Comparisons against known truths: simulated experiments, SciPy and statsmodels."""

from __future__ import annotations

from functools import partial

import numpy as np
import pytest
from scipy import stats
from statsmodels.stats.multitest import multipletests
from statsmodels.stats.power import TTestIndPower, TTestPower
from statsmodels.stats.weightstats import CompareMeans, DescrStatsW

from quorumlab.sim_core.inference.differences import (
    Difference,
    SignificanceTest,
    difference_of,
    variance_saved,
)
from quorumlab.sim_core.inference.significance.holm import holm
from quorumlab.sim_core.inference.significance.power import replicates_needed
from quorumlab.sim_core.inference.verdicts import Verdict, verdict_of
from quorumlab.sim_core.results.means.intervals import Interval, in_words
from quorumlab.sim_core.settings.metrics.meanings import Direction
from quorumlab.sim_core.text.formatting import percent
from tests.support.statistics.hall import both_tests

paired_difference = partial(difference_of, is_paired=True)
unpaired_difference = partial(difference_of, is_paired=False)
EXPERIMENTS = 2_000
REPLICATES = 10
HUGE = 1e9
"""Smallest effect that matters; every difference that is not shown is smaller."""


def shared(seed: int, points: int, metrics: int = 3, n: int = REPLICATES) -> np.ndarray:
    """Return values `[EXPERIMENTS, points, metrics, n]` whose replicates share random numbers."""
    random = np.random.default_rng(seed)
    uniforms = random.normal(size=(EXPERIMENTS, 1, metrics, n))
    return 10 + uniforms + 0.7 * random.normal(size=(EXPERIMENTS, points, metrics, n))


def covers(found: list[Difference], truth: float) -> int:
    """Return how many intervals hold the truth."""
    return sum(d.ci_low < truth < d.ci_high for d in found)


def within(successes: int, trials: int, probability: float) -> bool:
    """Return whether the number of successes lies in the central 99.9 % of the binomial."""
    low, high = stats.binom.interval(0.999, trials, probability)
    return bool(low <= successes <= high)


# --- simulated experiments ------------------------------------------------------------------


def test_false_alarms_among_equal_points_are_as_rare_as_alpha() -> None:
    values = shared(seed=1, points=3)
    alarms = uncorrected = 0
    for experiment in values:
        found = [
            paired_difference(point[m], experiment[0, m])
            for point in experiment[1:]
            for m in (0, 1, 2)
        ]
        p_values = [difference.p for difference in found]
        verdicts = [
            verdict_of(difference, p, HUGE, Direction.HIGHER, 0.05)
            for difference, p in zip(found, holm(p_values), strict=True)
        ]
        alarms += any(verdict != Verdict.NO_DIFFERENCE for verdict in verdicts)
        uncorrected += min(p_values) < 0.05
    assert alarms <= stats.binom.ppf(0.999, EXPERIMENTS, 0.05)
    assert alarms >= 0.02 * EXPERIMENTS, "the correction is too strict"
    assert uncorrected > 0.15 * EXPERIMENTS, "six tests without correction"


@pytest.mark.parametrize("n", [3, 10])
def test_paired_interval_has_its_nominal_coverage(n: int) -> None:
    values = shared(seed=2, points=2, metrics=1, n=n)[:, :, 0]
    found = [paired_difference(point + 0.3, baseline) for baseline, point in values]
    assert 0.94 <= covers(found, 0.3) / EXPERIMENTS <= 0.98, "the correction only widens"


def test_welch_interval_has_its_nominal_coverage_with_unequal_samples() -> None:
    random = np.random.default_rng(3)
    found = [
        unpaired_difference(random.normal(1.3, 3.0, 8), random.normal(1.0, 1.0, 20))
        for _ in range(EXPERIMENTS)
    ]
    assert covers(found, 0.3) / EXPERIMENTS == pytest.approx(0.95, abs=0.015)


@pytest.mark.parametrize("is_paired", [True, False])
def test_planned_replicates_show_the_effect_as_often_as_planned(is_paired: bool) -> None:
    n = replicates_needed(0.8, 1.0, alpha=0.05, is_paired=is_paired)
    random = np.random.default_rng(4)
    shown = 0
    for _ in range(EXPERIMENTS):
        if is_paired:
            found = paired_difference(random.normal(0.8, 1.0, n), np.zeros(n))
        else:
            found = unpaired_difference(random.normal(0.8, 1.0, n), random.normal(0.0, 1.0, n))
        shown += found.p < 0.05
    expected = TTestPower() if is_paired else TTestIndPower()
    assert within(shown, EXPERIMENTS, float(expected.power(0.8, n, 0.05)))
    assert shown > 0.77 * EXPERIMENTS


# --- SciPy and statsmodels ------------------------------------------------------------------


def test_paired_difference_equals_that_of_scipy() -> None:
    a, b = np.random.default_rng(5).normal([[0.5], [0.0]], size=(2, 12))
    found = paired_difference(a, b, alpha=0.01)
    assert found.test == SignificanceTest.PAIRED_T
    expected = both_tests(a, b, is_paired=True)
    assert (found.p, found.difference) == pytest.approx((expected, (a - b).mean()))
    assert found.ci_high == pytest.approx(stats.ttest_rel(a, b).confidence_interval(0.99).high)
    assert both_tests(a, b, is_paired=True, difference=found.ci_low) == pytest.approx(0.01)
    d_z = (a - b).mean() / (a - b).std(ddof=1)
    assert found.effect_size == pytest.approx(d_z * (1 - 3 / (4 * 11 - 1)), rel=1e-3)


def test_welch_equals_that_of_statsmodels() -> None:
    random = np.random.default_rng(6)
    a, b = random.normal(0.4, 2.0, 9), random.normal(0.0, 1.0, 15)
    found = unpaired_difference(a, b)
    theirs = CompareMeans(DescrStatsW(a), DescrStatsW(b))
    assert found.p == pytest.approx(both_tests(a, b, is_paired=False))
    assert 2 * found.t_margin == pytest.approx(np.ptp(theirs.tconfint_diff(usevar="unequal")))
    for end in (found.ci_low, found.ci_high):
        assert both_tests(a, b, is_paired=False, difference=end) == pytest.approx(0.05)


def test_holm_equals_that_of_statsmodels() -> None:
    p_values = [0.01, 0.04, 0.03, 0.005, 0.9]
    assert holm(p_values) == pytest.approx(multipletests(p_values, method="holm")[1])
    assert holm([None, 0.01]) == [None, 0.01]


@pytest.mark.parametrize("is_paired", [True, False])
@pytest.mark.parametrize(
    ("effect", "alpha"), [(0.2, 0.05), (0.5, 0.05), (1.0, 0.0005), (2.0, 0.01)]
)
def test_replicates_needed_equal_those_of_statsmodels(
    effect: float, alpha: float, is_paired: bool
) -> None:
    n = replicates_needed(effect, 1.0, alpha=alpha, is_paired=is_paired)
    power = (TTestPower() if is_paired else TTestIndPower()).power
    assert power(effect, n, alpha) >= 0.8
    assert n == 2 or power(effect, n - 1, alpha) < 0.8


def test_variance_saved_is_the_share_that_pairing_removes() -> None:
    random = np.random.default_rng(11)
    uniforms, a, b = random.normal(size=(3, 100_000))
    assert variance_saved(uniforms + a, uniforms + b) == pytest.approx(0.5, abs=0.01)
    assert variance_saved(a, b) == pytest.approx(0.0, abs=0.01)


# --- edge cases -----------------------------------------------------------------------------


def test_equal_values_are_equal() -> None:
    same = np.array([0.1, 0.3, 0.2])
    found = paired_difference(same, same)
    assert (found.test, found.difference, found.p) == (SignificanceTest.EQUAL, 0.0, 1.0)
    assert verdict_of(found, 1.0, None, Direction.HIGHER, 0.05) == Verdict.EQUAL
    assert unpaired_difference(np.full(4, 3.0), np.full(5, 3.0)).test == SignificanceTest.EQUAL


def test_constant_differences_are_tested_by_their_sign() -> None:
    base = np.array([0.1, 0.3, 0.2, 0.7, 0.6, 0.4])
    found = paired_difference(base + 0.1, base)
    assert (found.test, found.p) == (SignificanceTest.SIGN, stats.binomtest(6, 6).pvalue)
    assert (found.ci_low, found.effect_size) == (None, None)
    assert unpaired_difference(np.full(3, 2.0), np.full(4, 1.0)).p is None


def test_samples_of_which_one_hardly_varies_are_compared_without_a_warning() -> None:
    found = unpaired_difference(np.array([0.1 + 0.2, 0.3, 0.3]), np.array([0.1, 0.4, 0.2]))
    assert found.test == SignificanceTest.WELCH
    assert 0 < found.p < 1


def test_one_value_or_none_has_no_p_value() -> None:
    one = paired_difference(np.array([2.0]), np.array([1.5]))
    assert (one.test, one.difference, one.p) == (SignificanceTest.NONE, 0.5, None)
    assert verdict_of(one, None, 0.1, Direction.HIGHER, 0.05) == Verdict.TOO_FEW
    none = paired_difference(np.array([]), np.array([]))
    assert verdict_of(none, None, 0.1, Direction.HIGHER, 0.05) == Verdict.UNDEFINED
    assert unpaired_difference(np.array([1.0]), np.array([1.0, 2.0])).p is None


def test_level_of_an_interval_is_never_rounded_to_all() -> None:
    shown = [percent(1 - alpha) for alpha in (0.2, 0.05, 0.01, 0.001, 0.0001)]
    assert shown == ["80 %", "95 %", "99 %", "99.9 %", "99.99 %"]


def test_small_means_and_intervals_are_not_rounded_to_nothing() -> None:
    assert in_words(Interval(5, 0.0004, 0.0002, 0.0006, 0.0002)) == "0.0004 ± 0.0002"
    assert in_words(Interval(5, 0.5, 0.4, 0.6, 0.1)) == "0.500 ± 0.100"
    assert in_words(Interval(5, 0.5, 0.5, 0.5, 0.0)) == "0.500 ± 0.000"


def test_nothing_is_said_of_pairing_where_figures_differ_by_rounding_alone() -> None:
    values = np.full(10, 0.1) * 3
    assert variance_saved(values + np.linspace(0, 1e-16, 10), np.full(10, 0.3)) is None
