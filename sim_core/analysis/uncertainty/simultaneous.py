"""A confidence band that holds for a whole curve at once."""

from __future__ import annotations

import numpy as np

from quorumlab.sim_core.analysis.events import ROUNDING, Values, scale_of

RESAMPLES = 1_000
MAX_RESAMPLED = 2_000
"""More curves than this are plenty to tell how the steps are correlated."""
MOST = 2.0
"""The bootstrap of a few runs may ask for any width. This multiple of Bonferroni's is its limit."""


def simultaneous_band(gaps: Values, alpha: float = 0.05) -> tuple[Values, Values]:
    """Return the mean of paired differences `[pairs, steps]` and the half-width of its band.

    The true mean curve lies within the band at all steps with the chance 1 - alpha. The width comes
    from the largest t statistic under random signs (Telschow and Schwartzman 2022), or from the
    bootstrap if that asks for more, as it does for skewed values.
    """
    from scipy.special import stdtrit

    scale = scale_of(gaps)
    n = len(gaps)
    mean = (gaps / scale).mean(axis=0)
    sd = (gaps / scale).std(axis=0, ddof=1)
    varies = sd > ROUNDING
    if not varies.any():
        return mean * scale, np.zeros_like(mean)
    rest = ((gaps / scale - mean)[:, varies] / sd[varies])[:MAX_RESAMPLED]
    rest = rest - rest.mean(axis=0)
    m = len(rest)
    rng = np.random.default_rng(0)
    signs = rng.choice([-1.0, 1.0], (RESAMPLES, m))
    counts = rng.multinomial(m, np.full(m, 1 / m), RESAMPLES).astype(np.float64)
    by_signs = _largest_t(signs @ rest / m, (rest**2).mean(axis=0), m, alpha)
    by_bootstrap = _largest_t(counts @ rest / m, counts @ rest**2 / m, m, alpha)
    single, all_steps = (stdtrit(n - 1, 1 - alpha / 2 / k) for k in (1, varies.sum()))
    factor = min(max(single, by_signs, by_bootstrap), MOST * all_steps)
    return mean * scale, factor * sd / np.sqrt(n) * scale


def _largest_t(means: Values, squares: Values, n: int, alpha: float) -> float:
    errors = np.sqrt(np.maximum(squares - means**2, ROUNDING) / (n - 1))
    return float(np.quantile(np.abs(means / errors).max(axis=1), 1 - alpha))
