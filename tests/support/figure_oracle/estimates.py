"""Means, other estimators, ratios, quantiles and their 95 % intervals, from the textbook formulas.

The arguments are arrays `[n_seeds, n_times]` with NaN for missing values. Each function returns a
frame with a row for each time.
"""

import math
from itertools import accumulate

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


def estimate_of(values, estimator, errorbar, *, is_binary=False):
    """Return what the fields `estimator` and `errorbar` ask for."""
    runs = pd.DataFrame(values)
    others = {"median": _median_of, "sd": _sd_of, "rms": _rms_of}
    found = others[estimator](runs) if estimator in others else mean_of(values, is_binary=is_binary)
    if errorbar == "sd":
        found = found.assign(low=found["value"] - runs.std(), high=found["value"] + runs.std())
    elif errorbar == "range":
        found = found.assign(low=runs.min(), high=runs.max())
    has_ends = (runs.count() > 1) & (errorbar != "none")
    ends = {end: found[end].where(has_ends) for end in ("low", "high")}
    return found.assign(runs=runs.count(), **ends)


def _median_of(runs):
    """The interval of the sign test: leave out as many runs at each end as 2.5 % allows."""
    ends = []
    for column in runs.to_numpy().T:
        ordered = sorted(column[~np.isnan(column)])
        n = len(ordered)
        chances = accumulate(math.comb(n, k) / 2**n for k in range(n))
        rank = sum(chance <= 0.025 for chance in chances)
        ends.append((ordered[rank - 1], ordered[-rank]) if rank else (np.nan, np.nan))
    return pd.DataFrame(ends, columns=["low", "high"]).assign(value=runs.median())


def _sd_of(runs):
    """Bonett's interval, with the kurtosis around the median."""
    n = runs.count().where(runs.count() >= 5)
    z = stats.norm.ppf(0.975)
    kurtosis = n * ((runs - runs.median()) ** 4).sum() / ((runs - runs.mean()) ** 2).sum() ** 2
    c = n / (n - z)
    error = (c * ((kurtosis - (n - 3) / n) / (n - 1)) ** 0.5).where(runs.std() > 0, 0)
    low, high = ((c * runs.var() * np.exp(sign * z * error)) ** 0.5 for sign in (-1, 1))
    return pd.DataFrame({"value": runs.std(), "low": low, "high": high})


def _rms_of(runs):
    return mean_of(runs**2)[["value", "low", "high"]].clip(lower=0) ** 0.5


def as_unit(estimates):
    """Return the estimates of a control by which others can be divided."""
    return estimates.where((estimates != 0) & np.isfinite(estimates))


def quantile_of(sample, level):
    """Return the weighted mean of the two runs around a rank. An infinite one with any weight wins."""
    ordered = sorted(sample[~np.isnan(sample)])
    if not ordered:
        return np.nan
    rank, weight = divmod(level * (len(ordered) - 1), 1)
    below = ordered[int(rank)]
    return below if weight == 0 else (1 - weight) * below + weight * ordered[int(rank) + 1]


def in_units_of(estimate, control, *, keeps_ends):
    """Return an estimate divided by that of its control. A negative one turns the error bar over."""
    divisor = as_unit(control["value"])
    ends = estimate[["low", "high"]].div(divisor if keeps_ends else np.nan, axis=0)
    value = estimate["value"] / divisor
    return estimate.assign(value=value, low=ends.min(axis=1), high=ends.max(axis=1))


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
            "value": a / as_unit(b),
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
    columns = {
        name: [quantile_of(step, level) for step in values.T] for name, level in levels.items()
    }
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
    q1, median, q3 = (quantile_of(sample, level) for level in (0.25, 0.5, 0.75))
    is_inside = np.full(len(sample), True)
    if np.isfinite(q3):
        is_inside = (sample >= q1 - 1.5 * (q3 - q1)) & (sample <= q3 + 1.5 * (q3 - q1))
    ends = {"low": sample[is_inside].min(), "high": sample[is_inside].max()}
    box = {"value": median, "q1": q1, "q3": q3, "runs": len(sample), "dots": sample[~is_inside]}
    return pd.DataFrame([box | ends])


def ecdf_of(sample):
    """Return each distinct finite value of a flat array, with the share of values that are at most as large."""
    distinct = np.unique(sample[np.isfinite(sample)])
    shares = [np.mean(sample <= value) for value in distinct]
    return pd.DataFrame({"value": distinct, "share": shares, "runs": len(sample)})
