"""Curves whose thresholds are known from their formulas.

To add one, put a `KnownCurve` into `CURVES`. The tests of coverage take all that are there.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np
from scipy.special import expit, logit, ndtri

EVEN = tuple(index / 8 for index in range(9))


@dataclass(frozen=True)
class KnownCurve:
    """A model of one factor. Each trial moves its curve to a new `place`."""

    runs: Callable[[float, float, np.ndarray], np.ndarray]
    """Takes `x`, the place, and a uniform random number for each run. Returns the runs' results."""
    level: float = 0.0
    thresholds: Callable[[float], Sequence[float]] = lambda place: [place]
    """Takes the place, and returns the values of `x` at which the mean passes the level."""
    places: tuple[float, float] = (0.3, 0.7)
    """The range from which the place is drawn."""
    grid: Sequence[float] = EVEN
    """A grid of integers makes the factor a whole number."""
    half_width: float = 0.005
    replicates: int = 30
    shares_seeds: bool = False
    """Whether a replicate has the same random number at every `x`."""
    is_exact: bool = False
    """Whether the model is known to draw no random numbers."""
    fails: Callable[[float, float, np.ndarray], np.ndarray] | None = None
    """Takes the arguments of `runs`, and says which runs fail."""


def noisy(mean: Callable[[float], float], sd: float) -> Callable:
    """Return runs with normal noise around a function of the distance from the place."""
    return lambda x, place, u: mean(x - place) + sd * ndtri(u)


def yes_or_no(chance: Callable[[float], float]) -> Callable:
    """Return runs that give 1 with a chance that depends on the distance from the place."""
    return lambda x, place, u: 1.0 * (u < chance(x - place))


def steep(distance: float) -> float:
    return expit(distance / 0.02)


def lognormal(u: np.ndarray) -> np.ndarray:
    """Return noise with a mean of 1 and a skewness of 6."""
    return np.exp(ndtri(u) - 0.5)


def outbreak(x: float, place: float, u: np.ndarray) -> np.ndarray:
    """Most outbreaks end after about 2 cases. At the place, one in ten has 500, so the mean is 52."""
    return -2 * np.log(u) + 500 * (u < expit((x - place) / 0.02 + logit(0.1)))


CURVES = {
    "yes or no": KnownCurve(yes_or_no(steep), 0.5),
    "steep": KnownCurve(noisy(steep, 0.3), 0.5),
    "after a kink": KnownCurve(
        noisy(lambda d: 1 - np.exp(-8 * max(d + 0.05, 0)), 0.15), 1 - np.exp(-0.4)
    ),
    "exponential": KnownCurve(noisy(lambda d: np.exp(3 * d), 0.1), 1.0),
    "straight": KnownCurve(noisy(lambda d: d, 0.05)),
    "a jump": KnownCurve(noisy(lambda d: 1.0 * (d > 0), 0.1), 0.5),
    "yes or no, with shared seeds": KnownCurve(yes_or_no(steep), 0.5, shares_seeds=True),
    "falling, with shared seeds": KnownCurve(noisy(lambda d: -d, 0.05), shares_seeds=True),
    "skewed": KnownCurve(lambda x, place, u: np.exp(12 * (x - place)) * lognormal(u), 1.0),
    "rarely yes": KnownCurve(yes_or_no(lambda d: expit(d / 0.02 + logit(0.05))), 0.05),
    "rare outbreaks": KnownCurve(outbreak, 52.0, half_width=0.01),
    "a kink at the level": KnownCurve(noisy(lambda d: d * (4 if d > 0 else 1), 0.05)),
    "the onset of order": KnownCurve(noisy(lambda d: max(d + 0.01, 0) ** 0.5, 0.1), 0.1),
    "flat at the crossing": KnownCurve(noisy(lambda d: 100 * d**3, 0.05), half_width=0.02),
    "a jump from just below": KnownCurve(noisy(lambda d: 1.0 if d > 0 else -0.03, 0.1)),
    "whole numbers": KnownCurve(
        noisy(lambda d: expit(d / 5), 0.2),
        0.5,
        places=(30, 70),
        grid=(0, 25, 50, 75, 100),
        half_width=1,
    ),
    "logarithmic": KnownCurve(
        lambda x, place, u: 1.0 * (u < x**2 / (x**2 + place**2)),
        0.5,
        places=(0.002, 0.006),
        grid=(1e-6, 1e-4, 1e-2, 1.0, 100.0),
        half_width=0.0003,
    ),
    "two crossings": KnownCurve(
        noisy(lambda d: 1 - (d / 0.2) ** 2, 0.3),
        thresholds=lambda place: [place - 0.2, place + 0.2],
        places=(0.4, 0.6),
    ),
    "the largest results fail": KnownCurve(
        noisy(lambda d: d, 0.05), fails=lambda x, place, u: (abs(x - place) < 0.03) & (u > 0.8)
    ),
    "few replicates": KnownCurve(noisy(steep, 0.1), 0.5, replicates=4),
    "without noise": KnownCurve(
        noisy(lambda d: np.exp(9 * d), 0), 1.0, half_width=1e-5, replicates=1, is_exact=True
    ),
}
FLAT = KnownCurve(noisy(lambda d: 0.0, 0.1), thresholds=lambda place: [])
"""It lies at the level everywhere, so no interval may be narrow."""
