"""Thresholds from physics, finance and statistics, written without knowledge of the fixed rule."""

import math

import numpy as np
from scipy import optimize, special

from tests.support.thresholds.curves import KnownCurve

DAMPING = 0.15
N_SEGMENTS = 4
N_POOLS = 20
SPOT = 100.0
STRIKE = 120.0
INTEREST = 0.03
CORRELATION = 0.25
DEPHASING = 0.15


def spectral_power(frequency: float, natural: float, uniform: np.ndarray) -> np.ndarray:
    """The periodogram of an oscillator that noise drives, averaged over a few segments."""
    ratio = frequency / natural
    gain = 1 / ((1 - ratio**2) ** 2 + (2 * DAMPING * ratio) ** 2)
    return gain * special.gammaincinv(N_SEGMENTS, uniform) / N_SEGMENTS


def band_above(gain: float, natural: float) -> list[float]:
    middle = 1 - 2 * DAMPING**2
    spread = math.sqrt(middle**2 - 1 + 1 / gain)
    return [natural * math.sqrt(middle - spread), natural * math.sqrt(middle + spread)]


def assays_per_person(size: int, prevalence: float, uniform: np.ndarray) -> np.ndarray:
    """Dorfman's screening: one assay for each pool, and one for each member of a positive pool."""
    cumulative = special.bdtr(np.arange(N_POOLS), N_POOLS, 1 - (1 - prevalence) ** size)
    return 1 / size + np.searchsorted(cumulative, uniform) / N_POOLS


def sizes_that_need(assays: float, prevalence: float) -> list[float]:
    def excess(size):
        return 1 / size + 1 - (1 - prevalence) ** size - assays

    return [optimize.brentq(excess, 1, 6), optimize.brentq(excess, 6, 64)]


def call_price(volatility: float) -> float:
    """The formula of Black and Scholes, for one year without interest."""
    upper = math.log(SPOT / STRIKE) / volatility + volatility / 2
    return SPOT * special.ndtr(upper) - STRIKE * special.ndtr(upper - volatility)


def option_profit(volatility: float, implied: float, uniform: np.ndarray) -> np.ndarray:
    """Most options expire worthless and lose exactly their price. A few gain many times as much."""
    final = SPOT * np.exp(volatility * special.ndtri(uniform) - volatility**2 / 2)
    return np.maximum(final - STRIKE, 0) - call_price(implied)


def loan_return(default_rate: float, severity: float, uniform: np.ndarray) -> np.ndarray:
    """Vasicek's portfolio. Loans default together, so a few years bring most of the losses."""
    shifted = special.ndtri(default_rate) + math.sqrt(CORRELATION) * special.ndtri(uniform)
    return INTEREST - severity * special.ndtr(shifted / math.sqrt(1 - CORRELATION))


def fringe(delay: float, period: float, uniform: np.ndarray) -> np.ndarray:
    """Ramsey's fringes. The phase diffuses, so each swing of the mean is smaller and noisier."""
    drift = math.sqrt(2 * DEPHASING * delay) * special.ndtri(uniform)
    return np.cos(2 * math.pi * delay / period + drift)


def cost_of_shrinking(effect: float, sd: float, uniform: np.ndarray) -> np.ndarray:
    """The squared error of half an observation, less that of the observation itself."""
    observed = effect + sd * special.ndtri(uniform)
    return (observed / 2 - effect) ** 2 - (observed - effect) ** 2


APPLIED_CURVES = {
    "the band of a resonance": KnownCurve(
        spectral_power,
        level=3.0,
        thresholds=lambda natural: band_above(3.0, natural),
        places=(0.9, 1.3),
        grid=(0.25, 0.5, 0.75, 1.0, 1.25, 1.5, 1.75, 2.0),
        half_width=0.02,
        replicates=10,
    ),
    "pools that are too small or too large": KnownCurve(
        assays_per_person,
        level=0.5,
        thresholds=lambda prevalence: sizes_that_need(0.5, prevalence),
        places=(0.02, 0.045),
        grid=(2, 4, 8, 16, 32, 64),
        half_width=1,
        replicates=10,
    ),
    "an option's implied volatility, with the same paths": KnownCurve(
        option_profit,
        places=(0.18, 0.42),
        grid=(0.05, 0.1, 0.2, 0.3, 0.4, 0.6, 0.8),
        half_width=0.03,
        shares_seeds=True,
    ),
    "loans that default together": KnownCurve(
        loan_return,
        thresholds=lambda severity: [INTEREST / severity],
        places=(0.4, 0.9),
        grid=(0.005, 0.01, 0.02, 0.05, 0.1, 0.2),
        half_width=0.005,
        replicates=20,
    ),
    "fading fringes that cross three times": KnownCurve(
        fringe,
        thresholds=lambda period: [period / 4, 3 * period / 4, 5 * period / 4],
        places=(3.7, 4.3),
        grid=(0.0, 0.75, 1.5, 2.25, 3.0, 3.75, 4.5, 5.25, 6.0),
        half_width=0.15,
        replicates=20,
    ),
    "two estimators on the same data": KnownCurve(
        cost_of_shrinking,
        thresholds=lambda sd: [math.sqrt(3) * sd],
        places=(0.6, 1.6),
        grid=(0.0, 1.0, 2.0, 3.0, 4.0, 5.0),
        half_width=0.15,
        replicates=10,
    ),
}
