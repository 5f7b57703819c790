"""Exact intervals for metrics that are 0 or 1, and for outcomes that no run has shown."""

from __future__ import annotations

import math
from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray

Values = NDArray[np.float64]
ROUNDING = 1e-12
"""Relative tolerance below which values count as equal."""
RARE = 0.05
"""Equal values are trusted once they limit any other outcome to this share of runs."""


def are_events(values: Iterable[float | None]) -> bool:
    """Return whether all finite values are 0 or 1."""
    return all(value in (0, 1) for value in values if value is not None and math.isfinite(value))


def is_constant(values: Values) -> bool:
    """Return whether values differ by rounding at most.

    >>> is_constant(np.array([0.3, 0.1 + 0.2])), is_constant(np.array([-1.7e308, 1.7e308]))
    (True, False)
    """
    spread = float(values.max()) - float(values.min())  # NumPy would warn if it overflows
    return bool(spread <= ROUNDING * np.abs(values).max())


def scale_of(*samples: Values) -> float:
    """Return a power of two as a scale. Dividing by it is exact, and keeps squares in range."""
    return 2.0 ** (math.frexp(max(np.abs(sample).max(initial=0.0) for sample in samples))[1] - 1)


def share_interval(k: int, n: int, alpha: float = 0.05) -> tuple[float, float]:
    """Return the exact interval of a share after `k` events in `n` runs (Clopper and Pearson 1934).

    >>> [round(end, 3) for end in share_interval(1, 10)]
    [0.003, 0.445]
    """
    from scipy.special import betaincinv  # without the 60 MB of scipy.stats

    low = float(betaincinv(k, n - k + 1, alpha / 2)) if k else 0.0
    return low, float(betaincinv(k + 1, n - k, 1 - alpha / 2)) if k < n else 1.0


def unseen_share(n: int, alpha: float = 0.05) -> float:
    """Return an upper bound on the probability of an outcome that none of `n` runs has shown.

    >>> round(unseen_share(5), 3)
    0.522
    """
    return 1 - math.pow(alpha / 2, 1 / n)


def are_many(n: int) -> bool:
    """Return whether `n` runs can only have missed outcomes that are `RARE`.

    >>> are_many(71), are_many(72)
    (False, True)
    """
    return unseen_share(n) <= RARE
