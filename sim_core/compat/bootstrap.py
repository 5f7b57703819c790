"""The bootstrap interval that the first release wrote beside each difference. No verdict uses it."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

RESAMPLES = 2_000
SEED = 20_250
# Beyond the upper limits, resampling would slow down every report noticeably.
MIN_VALUES = 4
MAX_VALUES = 1_000
MAX_COMPARISONS = 200

UNDEFINED: Mapping[str, float | None] = {"bootstrap_low": None, "bootstrap_high": None}


def bootstrap_fields(
    values: NDArray[np.float64], baseline: NDArray[np.float64], alpha: float, *, is_paired: bool
) -> Mapping[str, float | None]:
    """Return the BCa interval (Efron 1987) of the difference of the means.

    It equals that of `scipy.stats.bootstrap`, whose import would add a fifth to a small experiment.
    """
    if not all(MIN_VALUES <= len(sample) <= MAX_VALUES for sample in (values, baseline)):
        return UNDEFINED
    from scipy.special import ndtr, ndtri

    with np.errstate(all="ignore"):  # what is degenerate or overflows comes back as NaN
        terms = [values - baseline] if is_paired else [values, -baseline]
        if not any(np.ptp(term) for term in terms):
            return UNDEFINED
        numbers = np.random.default_rng(SEED)
        resampled = np.sum(
            [x[numbers.integers(len(x), size=(RESAMPLES, len(x)))].mean(axis=1) for x in terms],
            axis=0,
        )
        observed = sum(term.mean() for term in terms)
        bias = ndtri(((resampled < observed).mean() + (resampled <= observed).mean()) / 2)
        influences = np.concatenate([(term - term.mean()) / len(term) for term in terms])
        acceleration = (influences**3).sum() / (6 * (influences**2).sum() ** 1.5)
        z = bias + ndtri([alpha / 2, 1 - alpha / 2])
        levels = ndtr(bias + z / (1 - acceleration * z))
        if np.isnan(levels).any():
            return UNDEFINED
        bounds = np.quantile(resampled, levels)
    if not np.isfinite(bounds).all():
        return UNDEFINED
    return {"bootstrap_low": float(bounds[0]), "bootstrap_high": float(bounds[1])}
