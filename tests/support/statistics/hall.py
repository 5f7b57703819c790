"""The larger p-value of SciPy's t test and of Hall's (1992), written from the textbook formulas."""

import numpy as np
from scipy import stats


def both_tests(a, b, *, is_paired, difference=0.0):
    """Return the two-sided p-value for a true `difference` between the means of `a` and `b`."""
    a = np.subtract(a, difference)
    if is_paired:
        plain = stats.ttest_rel(a, b)
        third = stats.moment(a - b, 3) / len(a) ** 2
    else:
        plain = stats.ttest_ind(a, b, equal_var=False)
        third = stats.moment(a, 3) / len(a) ** 2 - stats.moment(b, 3) / len(b) ** 2
    t = plain.statistic
    skew = third / ((np.mean(a) - np.mean(b)) / t) ** 3
    corrected = t + skew * t**2 / 3 + skew**2 * t**3 / 27 + skew / 6
    return min(1.0, max(plain.pvalue, 2 * stats.t.sf(np.sign(t) * corrected, plain.df)))
