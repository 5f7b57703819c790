"""The tests of a difference in one metric, their adjustment as a family, and their power.

The functions here see only arrays. `pairing.py` has chosen the values, and `judging.py` turns the
result into a verdict. `difference_of` takes the first case that fits:

    a point has fewer than two values       no test
    the metric is 0 or 1                    McNemar's test for pairs, or else Fisher's
    the difference has no variance          `_constant`: equal, mere copies, or the sign test
    anything else                           the paired t test, or else Welch's

Skewed values get no test of their own, because a test of ranks would not compare means. They get a
caution (`tails.py`). docs/explanation/statistics.md has the formulas and the sources.

Resampling is no remedy for skewed values either, because it cannot show a tail that the sample lacks.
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

from quorumlab.sim_core.analysis.events import (
    ROUNDING,
    Values,
    are_events,
    is_constant,
    scale_of,
    share_interval,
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


def difference_of(
    values: Values,
    baseline: Values,
    *,
    is_paired: bool,
    alpha: float = 0.05,
    is_binary: bool | None = None,
) -> Difference:
    """Return the difference of two samples, with an interval of the level `alpha`.

    Uses a paired t test, or Welch's t test for independent samples. A metric that is 0 or 1 gets
    an exact test. `is_binary` says so; by default, the two samples decide.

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
    found = _estimates(values, baseline, is_paired=is_paired)
    if found.sd is not None and is_binary:
        found = _exact(found, values, baseline, alpha)
    elif found.sd is not None and found.sd <= ROUNDING:
        found = _constant(found, are_copies=not is_paired or is_constant(baseline))
    elif found.sd is not None:
        found = _tested(found, values, baseline, alpha)
    sizes = ("mean", "baseline_mean", "difference", "sd", "ci_low", "ci_high")
    given = {name: getattr(found, name) for name in sizes}
    return replace(found, **{name: v * scale for name, v in given.items() if v is not None})


def p_of_lead(values: Values, others: Values, *, is_paired: bool, is_binary: bool) -> float:
    """Return the one-sided p-value for a higher mean of `values`; 1 if nothing can be tested.

    These are the tests of `difference_of`, fast enough for every pair of points.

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
    lead = values.mean() - others.mean()
    parts = [values - others] if is_paired else [values, others]
    variances = [part.var(ddof=1) / len(part) for part in parts]
    variance = sum(variances)
    if variance <= ROUNDING**2:
        return 0.5 ** len(values) if lead > ROUNDING and not is_constant(others) else 1.0
    freedom = variance**2 / sum(v**2 / (len(p) - 1) for v, p in zip(variances, parts, strict=True))
    return float(special.stdtr(freedom, -lead / math.sqrt(variance)))


def _estimates(values: Values, baseline: Values, *, is_paired: bool) -> Difference:
    found = _means(values, baseline, is_paired=is_paired)
    n = len(values)
    m = len(baseline)
    if min(n, m) < 2:
        return found
    if is_paired:
        saved = variance_saved(values, baseline)
        found = replace(found, sd=float((values - baseline).std(ddof=1)), variance_saved=saved)
    else:
        squares = (n - 1) * values.var(ddof=1) + (m - 1) * baseline.var(ddof=1)
        found = replace(found, sd=math.sqrt(squares / (n + m - 2)))
    return found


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
    """All tests, which is the number for a minor outcome."""

    @classmethod
    def of(cls, p_values: Sequence[float | None], places: Sequence[int | None]) -> Family:
        """Count the tests that have a p-value."""
        tested = [place for p, place in zip(p_values, places, strict=True) if p is not None]
        return cls(sum(place is not None for place in tested), len(tested))


def holm_with_priority(
    p_values: Sequence[float | None], places: Sequence[int | None]
) -> list[float | None]:
    """Adjust the tests of the main outcomes among themselves, and the others among all.

    `places` gives each test the place of its outcome, from 0, or None for a minor one. Some models
    report dozens of metrics, with the important ones first. So beyond the first six, an outcome gets
    a smaller part of the error rate the later it comes (Holm 1979, with weights). The family-wise
    error rate stays the same, because the order does not depend on the effects.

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
    left = sum(weight for _, weight, _ in main)
    least = 0.0
    for ratio, weight, index in sorted(main):
        least = max(least, ratio * max(left, weight))
        adjusted[index] = min(1.0, least)
        left = left - weight
    return adjusted


def variance_saved(values: Values, baseline: Values) -> float | None:
    """Return the share of variance that pairing removes. It is negative if pairing adds variance.

    >>> variance_saved(np.array([1.0, 2.0, 3.0]), np.array([2.0, 3.0, 4.0]))
    1.0
    """
    apart = float(values.var(ddof=1) + baseline.var(ddof=1))
    rounding = ROUNDING * max(np.abs(values).max(), np.abs(baseline).max())
    return None if apart <= rounding**2 else 1 - float((values - baseline).var(ddof=1)) / apart


def _means(values: Values, baseline: Values, *, is_paired: bool) -> Difference:
    mean = float(values.mean()) if len(values) else None
    other = float(baseline.mean()) if len(baseline) else None
    difference = None if mean is None or other is None else mean - other
    if is_paired and difference is not None:
        difference = float((values - baseline).mean())
    n = len(values)
    n_baseline = len(baseline)
    return Difference(SignificanceTest.NONE, is_paired, n, n_baseline, mean, other, difference)


def _tested(found: Difference, values: Values, baseline: Values, alpha: float) -> Difference:
    """Add the result of a t test and the effect size to a difference.

    A factor makes Cohen's d unbiased (Hedges 1981). It is undefined for one degree of freedom.
    """
    from scipy.special import stdtr, stdtrit  # SciPy's t tests take twenty times as long

    effect = None
    method = SignificanceTest.PAIRED_T if found.is_paired else SignificanceTest.WELCH
    mean, error, freedom = (_paired if found.is_paired else _welch)(values, baseline)
    tail = (1 - (1 - alpha)) / 2
    low, high = stdtrit(freedom, [tail, 1 - tail]) * error + mean
    p = 2 * float(stdtr(freedom, -abs(mean / error)))
    degrees = found.n - 1 if found.is_paired else found.n + found.n_baseline - 2
    if degrees > 1 and found.difference is not None and found.sd:
        half = degrees / 2
        factor = math.exp(math.lgamma(half) - math.lgamma(half - 0.5)) / math.sqrt(half)
        effect = factor * found.difference / found.sd
    low = float(low)
    high = float(high)
    return replace(found, test=method, ci_low=low, ci_high=high, p=p, effect_size=effect)


def _paired(values: Values, baseline: Values) -> tuple[float, float, float]:
    """Return the mean difference, its standard error, and the degrees of freedom."""
    apart = values - baseline
    return apart.mean(), math.sqrt(_variance_of_mean(apart)), len(apart) - 1


def _welch(values: Values, baseline: Values) -> tuple[float, float, float]:
    """Return what `_paired` does, for independent samples whose variances may differ."""
    one = _variance_of_mean(values)
    other = _variance_of_mean(baseline)
    freedom = (one + other) ** 2 / (one**2 / (len(values) - 1) + other**2 / (len(baseline) - 1))
    return values.mean() - baseline.mean(), math.sqrt(one + other), freedom


def _variance_of_mean(values: Values) -> float:
    n = len(values)
    return float(((values - values.mean()) ** 2).mean() * (n / (n - 1)) / n)


def _exact(found: Difference, values: Values, baseline: Values, alpha: float) -> Difference:
    """Test a difference of two shares: those of the events, or of the pairs that each point wins.

    The interval combines the exact intervals of the two shares (Zou and Donner 2008).
    """
    from scipy.special import bdtr  # the import of scipy.stats would delay the answer by a second

    n = found.n
    m = found.n_baseline
    if found.is_paired:
        method = SignificanceTest.MCNEMAR
        k = int((values > baseline).sum())
        j = int((values < baseline).sum())
        p = min(1.0, 2 * float(bdtr(min(k, j), k + j, 0.5))) if k + j else 1.0
    else:
        from scipy import stats

        method = SignificanceTest.FISHER
        k = int(values.sum())
        j = int(baseline.sum())
        p = float(stats.fisher_exact(_counts(values, baseline)).pvalue)
    (low, high) = share_interval(k, n, alpha)
    (other_low, other_high) = share_interval(j, m, alpha)

    def distance(end: float, other_end: float) -> float:
        a = abs(end - k / n)
        b = abs(other_end - j / m)
        # A pair that one side wins is lost to the other, so paired shares are opposed.
        odds = end * other_end / max((1 - end) * (1 - other_end), ROUNDING)
        correlation = -math.sqrt(min(odds, 1)) if found.is_paired else 0.0
        return math.sqrt(a**2 + b**2 - 2 * correlation * a * b)

    below = distance(low, other_high)
    above = distance(high, other_low)
    centre = k / n - j / m
    return replace(found, test=method, p=p, ci_low=centre - below, ci_high=centre + above)


def _counts(*samples: Values) -> NDArray[np.int64]:
    return np.array([[values.sum(), len(values) - values.sum()] for values in samples], np.int64)


def _constant(found: Difference, *, are_copies: bool) -> Difference:
    """Test a difference that has no variance. Copies of one run are no evidence."""
    found = replace(found, sd=0.0)
    if abs(found.difference or 0.0) <= ROUNDING:
        equal = replace(found, test=SignificanceTest.EQUAL, difference=0.0)
        return equal if are_copies else replace(equal, p=1.0, ci_low=0.0, ci_high=0.0)
    if are_copies:
        return replace(found, test=SignificanceTest.COPIES)
    return replace(found, test=SignificanceTest.SIGN, p=2 * 0.5**found.n)


EQUAL_OUTCOMES = 6
"""The first six outcomes have equal parts of the error rate. See `holm_with_priority`."""
POWER = 0.8
MAX_REPLICATES = 1_000_000
MAX_NONCENTRALITY = 37.0
"""Effect over its standard error beyond which the noncentral t distribution underflows."""


def replicates_needed(effect: float, sd: float, *, alpha: float, is_paired: bool) -> int | None:
    """Return the number of replicates that a t test needs to detect `effect` with 80 % power.

    Pass the smallest relevant effect, not the observed one: observed power adds nothing to the
    p-value (Hoenig and Heisey 2001).

    `sd` is the standard deviation of paired differences, or within each of two samples. It returns
    pairs, or replicates of each of the two points; None if they are more than a million.

    >>> replicates_needed(0.5, 1.0, alpha=0.05, is_paired=True)
    34
    """
    if sd == 0:
        return 2
    from scipy.special import nctdtr, stdtrit  # each call of scipy.stats costs fifty of these

    def is_enough(n: int) -> bool:
        shift = effect / sd * math.sqrt(n if is_paired else n / 2)
        if shift > MAX_NONCENTRALITY and n > 3:
            return True
        freedom = n - 1 if is_paired else 2 * n - 2
        # one tail: the other adds nothing at such powers, and is NaN for some n (scipy 1.17)
        return bool(nctdtr(freedom, -shift, stdtrit(freedom, alpha / 2)) >= POWER)

    numbers = range(2, MAX_REPLICATES + 1)
    found = bisect_left(numbers, True, key=is_enough)
    return numbers[found] if found < len(numbers) else None
