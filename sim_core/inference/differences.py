"""Estimate the difference between two samples, and choose its test from `significance`.

The functions here see only arrays. `pairing.py` chooses the values, and `judging.py` turns the
result into a verdict. `difference_of` takes the first case that fits:

    a point has fewer than two values       no test
    the metric is 0 or 1                    McNemar's test for pairs, or else Fisher's
    the difference has no variance          `_constant`: equal, mere copies, or the sign test
    anything else                           the paired t test, or else Welch's

A test of ranks would not compare means. docs/explanation/statistics.md has the formulas and the
sources.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from enum import StrEnum

import numpy as np

from quorumlab.sim_core.inference.significance.exact_tests import (
    fisher_p,
    interval_of_shares,
    mcnemar_p,
)
from quorumlab.sim_core.inference.significance.t_tests import TTest, paired_t_test, welch_test
from quorumlab.sim_core.results.events import (
    ROUNDING,
    Values,
    are_events,
    is_constant,
    scale_of,
)


class SignificanceTest(StrEnum):
    """The test behind a p-value."""

    PAIRED_T = "paired t"
    WELCH = "Welch"
    MCNEMAR = "exact McNemar"
    FISHER = "exact Fisher"
    COPIES = "identical replicates"
    """Neither point varies, so there is nothing to test."""
    SIGN = "sign"
    """Every difference is the same: only its sign can be tested."""
    EQUAL = "equal"
    """Every difference is 0. If the values vary, p is 1."""
    RANGE = "range over draws"
    """With uncertain inputs, a p-value would only measure the number of draws."""
    NONE = "none"
    """Fewer than two values."""


EXACT = (SignificanceTest.MCNEMAR, SignificanceTest.FISHER)


@dataclass(frozen=True)
class Difference:
    """Point minus baseline: estimates, interval and p-value. Undefined values are None."""

    test: SignificanceTest
    is_paired: bool
    n: int
    """Number of pairs, or of the point's values if unpaired."""
    n_baseline: int
    mean: float | None
    baseline_mean: float | None
    difference: float | None
    sd: float | None = None
    """Standard deviation of the paired differences, or pooled if unpaired."""
    ci_low: float | None = None
    ci_high: float | None = None
    effect_size: float | None = None
    """Cohen's d of the paired differences (d_z), or of two samples (d), corrected for small n."""
    p: float | None = None
    variance_saved: float | None = None
    """Share of the variance that common random numbers removed."""

    @property
    def t_margin(self) -> float | None:
        """The margin of the plain t interval. The correction for skewness widens only one side."""
        if self.difference is None or self.ci_low is None or self.ci_high is None:
            return None
        return min(self.ci_high - self.difference, self.difference - self.ci_low)


def difference_of(
    values: Values,
    baseline: Values,
    *,
    is_paired: bool,
    alpha: float = 0.05,
    is_binary: bool | None = None,
    n_folds: int | None = None,
) -> Difference:
    """Return the difference of two samples, with an interval of the level `alpha`.

    Uses a paired t test, or Welch's t test for independent samples, with the correction for
    skewness. A metric that is 0 or 1 gets an exact test.

    Args:
        values: The values of the point.
        baseline: The values of the baseline.
        is_paired: Whether values at the same index form a pair.
        alpha: The error rate of the interval.
        is_binary: Whether the metric is 0 or 1. By default, this is inferred from the samples.
        n_folds: The number of folds, if the values are those of a cross-validation.

    >>> found = difference_of(np.array([3.0, 4.0, 6.0]), np.array([1.0, 3.0, 3.0]), is_paired=True)
    >>> found.difference, round(found.ci_low, 3), round(found.p, 4)
    (2.0, -0.484, 0.0742)
    """
    if is_binary is None:
        is_binary = are_events(values) and are_events(baseline)
    # After scaling, no square overflows, and one tolerance for rounding suits values of any size.
    scale = 1.0 if is_binary else scale_of(values, baseline)
    values = values / scale
    baseline = baseline / scale
    estimate = _estimates(values, baseline, is_paired=is_paired)
    if estimate.sd is not None and is_binary:
        estimate = _exact(estimate, values, baseline, alpha)
    elif estimate.sd is not None and estimate.sd <= ROUNDING:
        estimate = _constant(estimate, are_copies=not is_paired or is_constant(baseline))
    elif estimate.sd is not None:
        estimate = _tested(estimate, values, baseline, alpha, n_folds)
    scaled_fields = ("mean", "baseline_mean", "difference", "sd", "ci_low", "ci_high")
    given = {name: getattr(estimate, name) for name in scaled_fields}
    return replace(
        estimate, **{name: value * scale for name, value in given.items() if value is not None}
    )


def p_of_lead(
    values: Values, others: Values, *, is_paired: bool, is_binary: bool, n_folds: int | None = None
) -> float:
    """Return the one-sided p-value for a higher mean of `values`; 1 if nothing can be tested.

    These are the tests of `difference_of`, fast enough for every pair of points.

    Args:
        values: The values of the point that may lead.
        others: The values of the other point.
        is_paired: Whether values at the same index form a pair.
        is_binary: Whether the metric is 0 or 1, and so gets an exact test.
        n_folds: The number of folds, if the values are those of a cross-validation.

    >>> a, b = np.array([3.0, 4.0, 6.0]), np.array([1.0, 3.0, 3.0])
    >>> round(p_of_lead(a, b, is_paired=True, is_binary=False), 4)
    0.0371
    """
    if min(len(values), len(others)) < 2:
        return 1.0
    if is_binary:
        exact_p = mcnemar_p if is_paired else fisher_p
        return exact_p(values, others, "greater")
    scale = scale_of(values, others)
    values = values / scale
    others = others / scale
    lead = _t_test(values, others, n_folds, is_paired=is_paired)
    if lead.error <= ROUNDING:
        return 0.5 ** len(values) if lead.estimate > ROUNDING and not is_constant(others) else 1.0
    one_tail = float(lead.p) / 2
    return one_tail if lead.estimate > 0 else 1 - one_tail


def _t_test(values: Values, baseline: Values, n_folds: int | None, *, is_paired: bool) -> TTest:
    """Return the t test that suits two samples.

    Folds share their training data, so their mean is less certain than that of independent runs.
    Its variance gets the correction of Nadeau and Bengio (2003).
    """
    test = paired_t_test(values, baseline) if is_paired else welch_test(values, baseline)
    if n_folds is None:
        return test
    return test._replace(error=test.error * math.sqrt(1 + len(values) / (n_folds - 1)))


def _estimates(values: Values, baseline: Values, *, is_paired: bool) -> Difference:
    estimate = _means(values, baseline, is_paired=is_paired)
    n_values = len(values)
    n_baseline = len(baseline)
    if min(n_values, n_baseline) < 2:
        return estimate
    if is_paired:
        saved = variance_saved(values, baseline)
        estimate = replace(
            estimate, sd=float((values - baseline).std(ddof=1)), variance_saved=saved
        )
    else:
        squares = (n_values - 1) * values.var(ddof=1) + (n_baseline - 1) * baseline.var(ddof=1)
        estimate = replace(estimate, sd=math.sqrt(squares / (n_values + n_baseline - 2)))
    return estimate


def variance_saved(values: Values, baseline: Values) -> float | None:
    """Return the share of variance that pairing removes. It is negative if pairing adds variance.

    >>> variance_saved(np.array([1.0, 2.0, 3.0]), np.array([2.0, 3.0, 4.0]))
    1.0
    """
    unpaired_variance = float(values.var(ddof=1) + baseline.var(ddof=1))
    rounding = ROUNDING * max(np.abs(values).max(), np.abs(baseline).max())
    return (
        None
        if unpaired_variance <= rounding**2
        else 1 - float((values - baseline).var(ddof=1)) / unpaired_variance
    )


def _means(values: Values, baseline: Values, *, is_paired: bool) -> Difference:
    mean = float(values.mean()) if len(values) else None
    baseline_mean = float(baseline.mean()) if len(baseline) else None
    difference = None if mean is None or baseline_mean is None else mean - baseline_mean
    if is_paired and difference is not None:
        difference = float((values - baseline).mean())
    n = len(values)
    n_baseline = len(baseline)
    return Difference(
        SignificanceTest.NONE, is_paired, n, n_baseline, mean, baseline_mean, difference
    )


def _tested(
    estimate: Difference, values: Values, baseline: Values, alpha: float, n_folds: int | None
) -> Difference:
    """Add the result of a t test and the effect size to a difference."""
    test = _t_test(values, baseline, n_folds, is_paired=estimate.is_paired)
    low, high = test.interval(alpha)
    return replace(
        estimate,
        test=SignificanceTest.PAIRED_T if estimate.is_paired else SignificanceTest.WELCH,
        ci_low=float(low),
        ci_high=float(high),
        p=float(test.p),
        effect_size=_effect_size(estimate),
    )


def _effect_size(estimate: Difference) -> float | None:
    """Return Cohen's d without its bias (Hedges 1981). It is undefined for one degree of freedom."""
    freedom = estimate.n - 1 if estimate.is_paired else estimate.n + estimate.n_baseline - 2
    if freedom <= 1 or estimate.difference is None or not estimate.sd:
        return None
    half = freedom / 2
    correction = math.exp(math.lgamma(half) - math.lgamma(half - 0.5)) / math.sqrt(half)
    return correction * estimate.difference / estimate.sd


def _exact(estimate: Difference, values: Values, baseline: Values, alpha: float) -> Difference:
    """Add the result of an exact test to a difference of two shares."""
    if estimate.is_paired:
        test, p = SignificanceTest.MCNEMAR, mcnemar_p(values, baseline)
    else:
        test, p = SignificanceTest.FISHER, fisher_p(values, baseline)
    low, high = interval_of_shares(values, baseline, alpha, is_paired=estimate.is_paired)
    return replace(estimate, test=test, p=p, ci_low=low, ci_high=high)


def _constant(estimate: Difference, *, are_copies: bool) -> Difference:
    """Test a difference that has no variance. Copies of one run are no evidence."""
    estimate = replace(estimate, sd=0.0)
    if abs(estimate.difference or 0.0) <= ROUNDING:
        equal = replace(estimate, test=SignificanceTest.EQUAL, difference=0.0)
        return equal if are_copies else replace(equal, p=1.0, ci_low=0.0, ci_high=0.0)
    if are_copies:
        return replace(estimate, test=SignificanceTest.COPIES)
    return replace(estimate, test=SignificanceTest.SIGN, p=2 * 0.5**estimate.n)
