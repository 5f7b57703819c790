"""The tests of a difference in one metric, their adjustment as a family, and their power.

The functions here see only arrays. `pairing.py` chooses the values, and `judging.py` turns the
result into a verdict. `difference_of` takes the first case that fits:

    a point has fewer than two values       no test
    the metric is 0 or 1                    McNemar's test for pairs, or else Fisher's
    the difference has no variance          `_constant`: equal, mere copies, or the sign test
    anything else                           the paired t test, or else Welch's

The t tests count only as far as Hall's correction for skewness agrees (`../skewness.py`). A test of
ranks would not compare means. docs/explanation/statistics.md has the formulas and the sources.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.inference.skewness import SumOfMeans
from quorumlab.sim_core.results.events import (
    ROUNDING,
    Values,
    are_events,
    is_constant,
    scale_of,
    share_interval,
)
from quorumlab.sim_core.results.means.intervals import t_quantile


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
    from scipy import special

    if min(len(values), len(others)) < 2:
        return 1.0
    if is_binary and is_paired:
        return float(special.bdtr(int((values < others).sum()), int((values != others).sum()), 0.5))
    if is_binary:
        from scipy import stats

        return float(stats.fisher_exact(_counts(values, others), alternative="greater").pvalue)
    scale = scale_of(values, others)
    values = values / scale
    others = others / scale
    lead = _mean_difference(values, others, n_folds, is_paired=is_paired)
    if lead.error <= ROUNDING:
        return 0.5 ** len(values) if lead.value > ROUNDING and not is_constant(others) else 1.0
    return lead.p / 2 if lead.value > 0 else 1 - lead.p / 2


def _mean_difference(
    values: Values, baseline: Values, n_folds: int | None, *, is_paired: bool
) -> SumOfMeans:
    """Return the difference of two means with its noise.

    Folds share their training data, so their mean is less certain than that of independent runs.
    Its variance gets the correction of Nadeau and Bengio (2003).
    """
    difference = SumOfMeans.of([values - baseline] if is_paired else [values, -baseline])
    if n_folds is None:
        return difference
    return difference._replace(error=difference.error * math.sqrt(1 + len(values) / (n_folds - 1)))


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


def holm(p_values: Sequence[float | None]) -> list[float | None]:
    """Adjust p-values with Holm's (1979) method. None means untested and stays None.

    >>> [round(p, 3) for p in holm([0.01, 0.04, 0.03])]
    [0.03, 0.06, 0.06]
    """
    tested = np.array([p for p in p_values if p is not None], dtype=np.float64)
    order = np.argsort(tested)
    adjusted = np.empty_like(tested)
    adjusted[order] = np.maximum.accumulate(tested[order] * np.arange(len(tested), 0, -1))
    values = iter(np.minimum(adjusted, 1.0).tolist())
    return [None if p is None else next(values) for p in p_values]


class Family(NamedTuple):
    """The numbers of tests that `holm_with_priority` adjusts for."""

    n_main: int
    """The tests of the main outcomes, which are adjusted among themselves."""
    n_all: int
    """The number of all tests, which a minor outcome is adjusted for."""

    @classmethod
    def of(cls, p_values: Sequence[float | None], places: Sequence[int | None]) -> Family:
        """Count the tests that have a p-value."""
        tested = [place for p, place in zip(p_values, places, strict=True) if p is not None]
        return cls(sum(place is not None for place in tested), len(tested))


def holm_with_priority(
    p_values: Sequence[float | None], places: Sequence[int | None]
) -> list[float | None]:
    """Adjust the tests of the main outcomes among themselves, and the others among all.

    `places` holds the index of each test's outcome, from 0, or None for a minor outcome. Some
    models report dozens of metrics, with the important ones first. Beyond the first six, later
    outcomes therefore get smaller parts of the error rate (Holm 1979, with weights). The
    family-wise error rate stays the same, because the order does not depend on the effects.

    >>> holm_with_priority([0.01, 0.02, 0.001], [0, 1, None])
    [0.02, 0.02, 0.003]
    >>> [round(p, 3) for p in holm_with_priority([0.01, 0.01], [0, 23])]
    [0.013, 0.013]
    """
    adjusted = holm(p_values)
    main = [
        (p / weight, weight, index)
        for index, (p, place) in enumerate(zip(p_values, places, strict=True))
        if p is not None and place is not None
        for weight in [min(1.0, EQUAL_OUTCOMES / (place + 1))]
    ]
    remaining_weight = sum(weight for _, weight, _ in main)
    running_max = 0.0
    for ratio, weight, index in sorted(main):
        running_max = max(running_max, ratio * max(remaining_weight, weight))
        adjusted[index] = min(1.0, running_max)
        remaining_weight = remaining_weight - weight
    return adjusted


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
    """Add the result of a t test and the effect size to a difference.

    A correction factor makes Cohen's d unbiased (Hedges 1981). The factor is undefined for one
    degree of freedom.
    """
    effect = None
    method = SignificanceTest.PAIRED_T if estimate.is_paired else SignificanceTest.WELCH
    difference = _mean_difference(values, baseline, n_folds, is_paired=estimate.is_paired)
    low, high = difference.interval(alpha)
    degrees = estimate.n - 1 if estimate.is_paired else estimate.n + estimate.n_baseline - 2
    if degrees > 1 and estimate.difference is not None and estimate.sd:
        half = degrees / 2
        factor = math.exp(math.lgamma(half) - math.lgamma(half - 0.5)) / math.sqrt(half)
        effect = factor * estimate.difference / estimate.sd
    return replace(
        estimate, test=method, ci_low=low, ci_high=high, p=difference.p, effect_size=effect
    )


def _exact(estimate: Difference, values: Values, baseline: Values, alpha: float) -> Difference:
    """Test a difference of two shares: those of the events, or of the pairs that each point wins.

    The interval combines the exact intervals of the two shares (Zou and Donner 2008).
    """
    from scipy.special import bdtr  # the import of scipy.stats would delay the answer by a second

    n_values = estimate.n
    n_baseline = estimate.n_baseline
    if estimate.is_paired:
        method = SignificanceTest.MCNEMAR
        count = int((values > baseline).sum())
        baseline_count = int((values < baseline).sum())
        p = (
            min(1.0, 2 * float(bdtr(min(count, baseline_count), count + baseline_count, 0.5)))
            if count + baseline_count
            else 1.0
        )
    else:
        from scipy import stats

        method = SignificanceTest.FISHER
        count = int(values.sum())
        baseline_count = int(baseline.sum())
        p = float(stats.fisher_exact(_counts(values, baseline)).pvalue)
    (low, high) = share_interval(count, n_values, alpha)
    (other_low, other_high) = share_interval(baseline_count, n_baseline, alpha)

    def distance(end: float, other_end: float) -> float:
        gap = abs(end - count / n_values)
        other_gap = abs(other_end - baseline_count / n_baseline)
        # A pair that one side wins is lost to the other, so paired shares are opposed.
        odds = end * other_end / max((1 - end) * (1 - other_end), ROUNDING)
        correlation = -math.sqrt(min(odds, 1)) if estimate.is_paired else 0.0
        return math.sqrt(gap**2 + other_gap**2 - 2 * correlation * gap * other_gap)

    below = distance(low, other_high)
    above = distance(high, other_low)
    centre = count / n_values - baseline_count / n_baseline
    return replace(estimate, test=method, p=p, ci_low=centre - below, ci_high=centre + above)


def _counts(*samples: Values) -> NDArray[np.int64]:
    return np.array([[values.sum(), len(values) - values.sum()] for values in samples], np.int64)


def _constant(estimate: Difference, *, are_copies: bool) -> Difference:
    """Test a difference that has no variance. Copies of one run are no evidence."""
    estimate = replace(estimate, sd=0.0)
    if abs(estimate.difference or 0.0) <= ROUNDING:
        equal = replace(estimate, test=SignificanceTest.EQUAL, difference=0.0)
        return equal if are_copies else replace(equal, p=1.0, ci_low=0.0, ci_high=0.0)
    if are_copies:
        return replace(estimate, test=SignificanceTest.COPIES)
    return replace(estimate, test=SignificanceTest.SIGN, p=2 * 0.5**estimate.n)


EQUAL_OUTCOMES = 6
"""The first six outcomes have equal parts of the error rate. See `holm_with_priority`."""
POWER = 0.8
MAX_REPLICATES = 1_000_000
MAX_NONCENTRALITY = 37.0
"""Effect over its standard error beyond which the noncentral t distribution underflows."""


def replicates_needed(effect: float, sd: float, *, alpha: float, is_paired: bool) -> int | None:
    """Return the number of replicates that a t test needs to detect `effect` with 80 % power.

    The result counts pairs, or the replicates of each of the two points. It is None if more than a
    million are needed.

    Args:
        effect: The smallest relevant effect. Do not pass the observed effect, because observed
            power adds nothing to the p-value (Hoenig and Heisey 2001).
        sd: The standard deviation of the paired differences, or within each of the two samples.
        alpha: The significance level of the two-sided test.
        is_paired: Whether the test is paired.

    >>> replicates_needed(0.5, 1.0, alpha=0.05, is_paired=True)
    34
    """
    if sd == 0:
        return 2
    from scipy.special import nctdtr  # each call of scipy.stats costs fifty of these

    def is_enough(n: int) -> bool:
        shift = effect / sd * math.sqrt(n if is_paired else n / 2)
        if shift > MAX_NONCENTRALITY and n > 3:
            return True
        freedom = n - 1 if is_paired else 2 * n - 2
        # one tail: the other adds nothing at such powers, and is NaN for some n (scipy 1.17)
        return bool(nctdtr(freedom, -shift, -t_quantile(freedom, alpha)) >= POWER)

    numbers = range(2, MAX_REPLICATES + 1)
    index = bisect_left(numbers, True, key=is_enough)
    return numbers[index] if index < len(numbers) else None
