"""Outbreaks and rare losses, in verdicts, sweeps, rankings and sequential rules.

`python -m tests.support.statistics.skewed 600` prints how often a difference is claimed. A claim
counts with or without a caution. Each model has a setting `x` from 0 to 1, and `u` holds a uniform
random number for each run. Points that are paired get the same numbers.
"""

import sys
from functools import cache

import numpy as np

from quorumlab.sim_core.inference.selection import Race, select_best
from tests.support.statistics.sweeps import grid, report_of, runs_of

REPLICATES = 30
PEOPLE = 1_000


@cache
def outbreak_sizes(r0, n=200_000):
    """Return the sorted final sizes of Reed-Frost epidemics that start with one case."""
    rng = np.random.default_rng(0)
    ill = np.ones(n, dtype=int)
    susceptible = np.full(n, PEOPLE - 1)
    while ill.any():
        ill = rng.binomial(susceptible, 1 - (1 - r0 / PEOPLE) ** ill)
        susceptible -= ill
    return np.sort(PEOPLE - susceptible).astype(float)


def outbreaks(r0, u):
    sizes = outbreak_sizes(r0)
    return sizes[(u * len(sizes)).astype(int)]


def scaled_outbreaks(_, x, u):
    return outbreaks(2 + x, u) * outbreak_sizes(2).mean() / outbreak_sizes(2 + x).mean()


def two_outcomes(rng, x, u):
    chance = 0.8 + 0.1 * x
    return (u < chance) * rng.normal(720 / chance, 30, len(u))


def insurance(chance):
    """`x` is the insured share of a loss. The premium is fair."""
    return lambda rng, x, u: rng.normal(8 + 8 * x, 1, len(u)) + (1 - x) * 8 / chance * (u < chance)


def lognormal(widest):
    def draw(rng, x, u):
        sigma = widest + x * (0.25 - widest)
        return rng.lognormal(-(sigma**2) / 2, sigma, len(u))

    return draw


COVERED = {
    "normal": lambda rng, _, u: rng.normal(100, 10, len(u)),
    "outbreaks with R0 2 to 3, scaled to one mean": scaled_outbreaks,
    "outbreaks of 900 in 80 % to 800 in 90 %": two_outcomes,
    "a loss in 10 %, more or less insured": insurance(0.1),
}
"""The mean does not depend on `x`, and false claims must stay under 7 %."""
BEYOND = {
    "lognormal, σ 1 to 0.25": lognormal(1),
    "lognormal, σ 1.5 to 0.25": lognormal(1.5),
    "a loss in 5 %": insurance(0.05),
    "a loss in 1 %": insurance(0.01),
}
"""The mean does not depend on `x`, but 30 runs often miss the values that balance it."""
DIFFERENT = {
    "normal, one sd more": lambda rng, x, u: rng.normal(100 + 10 * x, 10, len(u)),
    "outbreaks with R0 2 to 1.5": lambda _, x, u: outbreaks(2 - x / 2, u),
    "lognormal, σ 1, twice as much": lambda rng, x, u: (1 + x) * rng.lognormal(0, 1, len(u)),
}
CASES = COVERED | BEYOND | DIFFERENT


def runs_of_case(case, rng, points, n, *, is_paired):
    shared = rng.random(n)
    values = {
        tuple(point.values()): CASES[case](rng, point["x"], shared if is_paired else rng.random(n))
        for point in points
    }
    return runs_of(
        lambda k, **point: float(values[tuple(point.values())][k]),
        points,
        n,
        shares_seeds=is_paired,
    )


def has_verdict(runs):
    return bool(
        report_of(runs, metrics=("y",), with_verdicts=True, with_effects=False).verdicts.findings
    )


def has_effect(runs):
    (response,) = report_of(runs, metrics=("y",)).sweep.responses
    return any(effect.is_shown or effect.unconfirmed for effect in response.effects)


def has_winner(runs):
    (ranking,) = report_of(runs, metrics=("y:lower",), with_effects=False).rankings
    return len(ranking.best) == 1


STUDIES = {
    "verdict": (grid(x=[0, 1]), has_verdict),
    "sweep of 3": (grid(x=[0, 0.5, 1]), has_effect),
    "sweep of 5": (grid(x=[0, 0.25, 0.5, 0.75, 1]), has_effect),
    "grid of 2 × 3": (grid(x=[0, 1], idle=[0, 1, 2]), has_effect),
    "one best of 3": (grid(x=[0, 0.5, 1]), has_winner),
}


def claims(case, study, trials, n=REPLICATES, *, is_paired):
    """Return the share of trials in which a study claims a difference."""
    rng = np.random.default_rng(n)
    points, has_claim = STUDIES[study]
    studies = (runs_of_case(case, rng, points, n, is_paired=is_paired) for _ in range(trials))
    return sum(map(has_claim, studies)) / trials


def wrong_selections(case, lead, trials, batch=REPLICATES):
    """Return how often `experiment.until` misses the better of two points, which leads by `within`.

    The result is the worse one of the two ways to give the lead.
    """
    rng = np.random.default_rng(batch)
    race = Race("y:higher", lead, batch, 1_000)
    n_wrong = [0, 0]
    for _ in range(trials):
        u = rng.random(race.maximum)
        values = [CASES[case](rng, x, u) for x in (0, 1)]
        for best in (0, 1):
            scores = [dict(enumerate((values[x] + lead * (x == best)).tolist())) for x in (0, 1)]
            n_wrong[best] += best not in select_best(scores, race).remaining
    return max(n_wrong) / trials


def row(case, trials):
    """Return a row of the printed table, with the paired rate first in each cell."""
    cells = [
        " / ".join(f"{100 * claims(case, study, trials, is_paired=p):.1f}" for p in (True, False))
        for study in STUDIES
    ]
    return f"| {' | '.join([case, *cells])} |"


if __name__ == "__main__":
    n_trials = int(sys.argv[1])
    for name in CASES:
        print(row(name, n_trials if name in COVERED else n_trials // 4), flush=True)
    for name, margin in zip(COVERED, (5, 30, 30, 1), strict=True):
        print("wrong selections:", name, wrong_selections(name, margin, 1_000))
