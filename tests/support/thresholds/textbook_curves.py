"""Thresholds of textbook models, written without knowledge of the rule."""

import math
from functools import lru_cache

import numpy as np
from scipy import optimize, special

from tests.support.thresholds.curves import KnownCurve

N_CALLS = 200
N_SPINS = 200
N_BETS = 500
HORIZON = 1_000.0


def drawn(values: np.ndarray, chances: np.ndarray, uniform: np.ndarray) -> np.ndarray:
    """Return the quantiles of a discrete distribution."""
    return values[np.searchsorted(np.cumsum(chances)[:-1], uniform)]


def log_choose(n: int) -> np.ndarray:
    k = np.arange(n + 1)
    return special.gammaln(n + 1) - special.gammaln(k + 1) - special.gammaln(n - k + 1)


@lru_cache(maxsize=100)
def binomial(n: int, chance: float) -> np.ndarray:
    k = np.arange(n + 1)
    return np.exp(log_choose(n) + special.xlogy(k, chance) + special.xlog1py(n - k, -chance))


def erlang_b(lines: float, load: float) -> float:
    """The chance that all lines are busy, continued between whole numbers of lines."""
    poisson = math.exp(lines * math.log(load) - load - math.lgamma(lines + 1))
    return poisson / special.gammaincc(lines + 1, load)


def lost_calls(lines: int, load: float, uniform: np.ndarray) -> np.ndarray:
    """The share of lost calls. With many lines, every run gives 0."""
    shares = np.arange(N_CALLS + 1) / N_CALLS
    return drawn(shares, binomial(N_CALLS, erlang_b(lines, load)), uniform)


MAGNETISATIONS = np.abs(np.linspace(-1, 1, N_SPINS + 1))
LOG_STATES = log_choose(N_SPINS)


def curie_weiss(temperature: float) -> np.ndarray:
    """The exact chance of each magnetisation, at a coupling of 1."""
    return special.softmax(LOG_STATES + N_SPINS * MAGNETISATIONS**2 / (2 * temperature))


def magnetisation(temperature: float, coupling: float, uniform: np.ndarray) -> np.ndarray:
    """It varies most near the critical point, and has a long tail towards disorder."""
    order = np.argsort(MAGNETISATIONS)
    return drawn(MAGNETISATIONS[order], curie_weiss(temperature / coupling)[order], uniform)


HALF_ORDERED_AT = optimize.brentq(lambda t: curie_weiss(t) @ MAGNETISATIONS - 0.5, 0.5, 1.5)


def escape_time(noise: float, barrier: float, uniform: np.ndarray) -> np.ndarray:
    """Kramers' time to leave a well. With little noise, every run reaches the horizon."""
    return np.minimum(-math.exp(barrier / noise) * np.log1p(-uniform), HORIZON)


ESCAPES_AT = 1 / math.log(optimize.brentq(lambda t: -t * math.expm1(-HORIZON / t) - 700, 1, 1e5))


def profit(order: float, mean_demand: float, uniform: np.ndarray) -> np.ndarray:
    """A newsvendor buys at 1 and sells at 3. Demand is exponential, so small orders nearly always sell."""
    return 3 * np.minimum(order, -mean_demand * np.log1p(-uniform)) - order


def orders_that_earn(level: float, mean_demand: float) -> list[float]:
    def excess(order):
        return -3 * mean_demand * math.expm1(-order / mean_demand) - order - level

    best = mean_demand * math.log(3)
    return [optimize.brentq(excess, 0, best), optimize.brentq(excess, best, 3 * mean_demand)]


def growth(stake: float, wins: np.ndarray | float) -> np.ndarray | float:
    """The logarithmic growth for each bet, if this share of the bets is won."""
    return wins * math.log1p(stake) + (1 - wins) * math.log1p(-stake)


def gambler(stake: float, chance: float, uniform: np.ndarray) -> np.ndarray:
    """Kelly's gambler. Without a stake, every run lies exactly at the level."""
    return growth(stake, drawn(np.arange(N_BETS + 1) / N_BETS, binomial(N_BETS, chance), uniform))


def flood_damage(dike: float, place: float, uniform: np.ndarray) -> np.ndarray:
    """Damage has a mean of 1 at the place, and Pareto's tail with the index 2.5: no finite skewness."""
    return math.exp(place - dike) * 1.5 * ((1 - uniform) ** (-1 / 2.5) - 1)


TEXTBOOK_CURVES = {
    "lost calls, falling with the number of lines": KnownCurve(
        lost_calls,
        level=0.02,
        thresholds=lambda load: [optimize.brentq(lambda n: erlang_b(n, load) - 0.02, load, 100)],
        places=(15.0, 45.0),
        grid=(10, 25, 40, 55, 70, 100),
        half_width=1,
        replicates=10,
    ),
    "a magnet that loses its order": KnownCurve(
        magnetisation,
        level=0.5,
        thresholds=lambda coupling: [coupling * HALF_ORDERED_AT],
        places=(1.5, 3.0),
        grid=(0.5, 1.0, 1.5, 2.0, 2.5, 3.0, 3.5, 4.0),
        half_width=0.02,
        replicates=5,
    ),
    "escape times, cut off at a horizon": KnownCurve(
        escape_time,
        level=700.0,
        thresholds=lambda barrier: [barrier * ESCAPES_AT],
        places=(0.7, 2.5),
        grid=(0.05, 0.1, 0.2, 0.4, 0.8),
        half_width=0.005,
        replicates=20,
    ),
    "a newsvendor's profit, with the same demands": KnownCurve(
        profit,
        level=40.0,
        thresholds=lambda mean_demand: orders_that_earn(40.0, mean_demand),
        places=(90.0, 120.0),
        grid=(0.0, 50.0, 100.0, 150.0, 200.0, 300.0, 400.0),
        half_width=15.0,
        shares_seeds=True,
    ),
    "a gambler who starts at the level": KnownCurve(
        gambler,
        thresholds=lambda chance: [optimize.brentq(growth, 0.01, 0.99, args=(chance,))],
        places=(0.56, 0.68),
        grid=(0.0, 0.1, 0.2, 0.4, 0.6, 0.8, 0.9),
        half_width=0.02,
        replicates=20,
        shares_seeds=True,
    ),
    "flood damage with a heavy tail": KnownCurve(
        flood_damage,
        level=1.0,
        places=(2.0, 4.0),
        grid=(0.0, 1.0, 2.0, 3.0, 4.0, 5.0, 6.0),
        half_width=0.2,
    ),
}
