"""The bootstrap interval that the first release wrote beside each difference. No verdict uses it."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

RESAMPLES, SEED = 2_000, 20_250
MIN_VALUES, MAX_VALUES, MAX_COMPARISONS = 4, 1_000, 200
"""Beyond the upper limits, resampling would slow down every report noticeably."""
UNDEFINED: Mapping[str, float | None] = {"bootstrap_low": None, "bootstrap_high": None}


def bootstrap_fields(
    values: NDArray[np.float64], baseline: NDArray[np.float64], alpha: float, *, is_paired: bool
) -> Mapping[str, float | None]:
    """Return the BCa interval (Efron 1987) of the difference of the means."""
    if not all(MIN_VALUES <= len(sample) <= MAX_VALUES for sample in (values, baseline)):
        return UNDEFINED
    from scipy import stats

    with warnings.catch_warnings():  # what is degenerate or overflows comes back as NaN
        warnings.simplefilter("ignore", RuntimeWarning)
        samples: Any = (values - baseline,) if is_paired else (values, baseline)
        if not any(np.ptp(sample) for sample in samples):
            return UNDEFINED
        statistic: Any = np.mean if is_paired else _difference_of_means
        bounds = stats.bootstrap(
            samples,
            statistic,
            n_resamples=RESAMPLES,
            confidence_level=1 - alpha,
            rng=np.random.default_rng(SEED),
        ).confidence_interval
    if not np.isfinite(bounds).all():
        return UNDEFINED
    return {"bootstrap_low": float(bounds.low), "bootstrap_high": float(bounds.high)}


def _difference_of_means(values: Any, baseline: Any, axis: int = -1) -> Any:
    return np.mean(values, axis=axis) - np.mean(baseline, axis=axis)
