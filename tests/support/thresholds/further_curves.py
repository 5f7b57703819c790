"""Curves with known thresholds, as real models give them, written independently of the rule."""

import math

import numpy as np
from scipy import optimize, special, stats

from tests.support.thresholds.curves import CURVES, KnownCurve
from tests.support.thresholds.textbook_curves import TEXTBOOK_CURVES


def another(uniform: np.ndarray, salt: float) -> np.ndarray:
    """Returns further uniform numbers, which depend on a run's own and on `salt`."""
    factor = 10_007.0 + 7_919.0 * (abs(salt) * 1_013.37 % 97.0)
    return np.clip(uniform * factor % 1.0, 1e-9, 1 - 1e-9)


def final_size(reproduction: float) -> float:
    """The share that a major outbreak of an SIR epidemic infects."""
    if reproduction <= 1:
        return 0.0
    return float(1 + special.lambertw(-reproduction * math.exp(-reproduction)).real / reproduction)


def outbreak(contacts: float, place: float, uniform: np.ndarray) -> np.ndarray:
    """Most epidemics die out at once, and the others infect many."""
    reproduction = contacts / place
    is_major = uniform < 1 - 1 / reproduction
    return np.where(is_major, final_size(reproduction), 0.0) + 0.01 * another(uniform, 1)


OUTBREAK_AT = optimize.brentq(lambda r: (1 - 1 / r) * final_size(r) + 0.005 - 0.1, 1.01, 3)


def waiting(arrivals: float, service: float, uniform: np.ndarray) -> np.ndarray:
    """The wait in a queue is skewed, and more so under load. A shared seed explains half of its noise."""
    load = arrivals / service
    sigma = 1.2 * load
    normal = (special.ndtri(uniform) + special.ndtri(another(uniform, arrivals))) / math.sqrt(2)
    return load / (1 - load) * np.exp(sigma * normal - sigma**2 / 2)


def extinction(founders: float, place: float, uniform: np.ndarray) -> np.ndarray:
    """Each founder's line dies out independently."""
    return (uniform < 0.05 ** (founders / place)).astype(float)


def colonies(dose: float, place: float, uniform: np.ndarray) -> np.ndarray:
    """A count of survivors, which a dose of `10 ** place` halves."""
    return stats.poisson.ppf(uniform, 12 / (1 + (dose / 10**place) ** 1.5))


def advantage(price: float, place: float, uniform: np.ndarray) -> np.ndarray:
    """The profit of an insured farm less that of an uninsured one, which has a rare and large loss."""
    insured = 100 - 40 * price / place + 3 * special.ndtri(another(uniform, 2))
    uninsured = 70 - 200 * (uniform < 0.05) + 3 * special.ndtri(another(uniform, price))
    return insured - uninsured


def flow(density: float, peak: float, uniform: np.ndarray) -> np.ndarray:
    """Free traffic rises steeply and calmly. Jammed traffic falls gently, with heavy tails."""
    if density <= peak:
        return density / peak + 0.01 * special.ndtri(uniform)
    return (1 - density) / (1 - peak) + 0.08 * special.stdtrit(3, uniform)


FURTHER_CURVES = {
    "outbreaks that mostly die out": KnownCurve(
        outbreak,
        level=0.1,
        thresholds=lambda place: [place * OUTBREAK_AT],
        places=(1.0, 2.5),
        grid=(0.5, 1.0, 2.0, 3.0, 4.0, 5.0),
        half_width=0.05,
    ),
    "a queue's skewed wait, with partly shared seeds": KnownCurve(
        waiting,
        level=3.0,
        thresholds=lambda service: [0.75 * service],
        places=(1.0, 1.15),
        grid=(0.1, 0.3, 0.5, 0.7, 0.9, 0.95),
        half_width=0.01,
        replicates=10,
        shares_seeds=True,
    ),
    "rare extinction, falling with a whole number": KnownCurve(
        extinction, level=0.05, places=(12.0, 40.0), grid=(1, 5, 10, 20, 40, 80), half_width=2
    ),
    "counts that fall with a logarithmic dose": KnownCurve(
        colonies,
        level=6.0,
        thresholds=lambda place: [10**place],
        places=(-1.5, -0.5),
        grid=(0.001, 0.01, 0.1, 1.0, 10.0, 100.0),
        half_width=0.005,
        replicates=10,
    ),
    "two policies, one with a rare loss": KnownCurve(
        advantage,
        places=(30.0, 70.0),
        grid=(0.0, 25.0, 50.0, 75.0, 100.0),
        half_width=2.5,
        shares_seeds=True,
    ),
    "traffic that rises and falls": KnownCurve(
        flow,
        level=0.6,
        thresholds=lambda peak: [0.6 * peak, 1 - 0.6 * (1 - peak)],
        places=(0.15, 0.3),
        grid=(0.05, 0.2, 0.35, 0.5, 0.65, 0.8, 0.95),
        half_width=0.01,
        replicates=10,
    ),
}
ALL_CURVES = CURVES | FURTHER_CURVES | TEXTBOOK_CURVES
