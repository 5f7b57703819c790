"""Means, ratios, quantiles and their 95 % intervals, from the textbook formulas.

The arguments are arrays `[n_seeds, n_times]` with NaN for missing values. Each function returns a
frame with a row for each time.
"""

import numpy as np
import pandas as pd
from scipy import stats


def mean_of(values, *, is_binary=False):
    """Return the mean with Student's interval, or with Clopper and Pearson's."""
    runs = pd.DataFrame(values)
    n = runs.count()
    mean = runs.mean()
    half = stats.t.ppf(0.975, n - 1) * runs.sem()
    low = mean - half
    high = mean + half
    if is_binary and n[0] > 1:
        low, high = stats.binomtest(int(runs[0].sum()), int(n[0])).proportion_ci(method="exact")
    return pd.DataFrame({"value": mean, "low": low, "high": high, "runs": n})


def ratio_of(values, control):
    """Return the ratio of two means with Fieller's interval.

    The interval holds the ratios r for which a - r b cannot be told from 0, where a and b are the
    means. It has no ends (`is_unbounded`) if b itself cannot be told from 0. The shared
    seeds give only the correlation, since their covariance may exceed what the variances of all runs
    allow.
    """
    ours = pd.DataFrame(values)
    theirs = pd.DataFrame(control)
    a = ours.mean()
    b = theirs.mean()
    is_shared = ours.notna() & theirs.notna()
    n_shared = is_shared.sum()
    own, other = (runs[is_shared] - runs[is_shared].mean() for runs in (ours, theirs))
    correlation = ((own * other).sum() / ((own**2).sum() * (other**2).sum()) ** 0.5).fillna(0)
    of_runs = correlation * ours.std() * theirs.std()
    covariance = of_runs * n_shared / (ours.count() * theirs.count())
    t_squared = stats.t.ppf(0.975, np.minimum(ours.count(), theirs.count()) - 1) ** 2
    square = b**2 - t_squared * theirs.sem() ** 2
    linear = a * b - t_squared * covariance
    constant = a**2 - t_squared * ours.sem() ** 2
    root = (linear**2 - square * constant).clip(lower=0) ** 0.5
    return pd.DataFrame(
        {
            "value": (a / b).where(b != 0),
            "low": ((linear - root) / square).where(square > 0),
            "high": ((linear + root) / square).where(square > 0),
            "runs": ours.count(),
            "is_unbounded": (square <= 0) & (b != 0),
        }
    )


def spread_of(values):
    """Return the median, the quartiles, and the middle 95 % of the runs."""
    runs = pd.DataFrame(values)
    levels = {"value": 0.5, "low": 0.025, "high": 0.975, "q1": 0.25, "q3": 0.75}
    columns = {name: runs.quantile(level) for name, level in levels.items()}
    return pd.DataFrame(columns | {"runs": runs.count()})


def average_of(frames):
    """Return the mean over points, which has no interval, and no value unless all have one."""
    if len(frames) == 1:
        return frames[0]
    value = sum(frame["value"] for frame in frames) / len(frames)
    return pd.DataFrame({"value": value, "low": np.nan, "high": np.nan})


def box_of(sample):
    """Return Tukey's box of a flat array."""
    if len(sample) == 0:
        return pd.DataFrame({"value": [np.nan], "low": np.nan, "high": np.nan, "runs": 0})
    q1, median, q3 = np.quantile(sample, [0.25, 0.5, 0.75])
    is_inside = (sample >= q1 - 1.5 * (q3 - q1)) & (sample <= q3 + 1.5 * (q3 - q1))
    ends = {"low": sample[is_inside].min(), "high": sample[is_inside].max()}
    box = {"value": median, "q1": q1, "q3": q3, "runs": len(sample), "dots": sample[~is_inside]}
    return pd.DataFrame([box | ends])


def ecdf_of(sample):
    """Return each distinct value of a flat array, with the share of values that are at most as large."""
    distinct = np.unique(sample)
    shares = [np.mean(sample <= value) for value in distinct]
    return pd.DataFrame({"value": distinct, "share": shares, "runs": len(sample)})
