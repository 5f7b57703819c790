"""Simulated experiments with known answers. `python -m tests.support.statistics.error_rates` prints their error rates."""

import math
from collections import Counter

import numpy as np

from quorumlab.sim_core.analysis.comparison.ranking import rank_points
from quorumlab.sim_core.analysis.comparison.report import Question, compare
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict
from quorumlab.sim_core.analysis.results import interval
from quorumlab.sim_core.analysis.selection import Race, select_best
from quorumlab.sim_core.analysis.stopping import is_narrow
from quorumlab.sim_core.config.design import UntilConfig
from quorumlab.sim_core.metrics.meanings import Direction, Metric
from tests.support.statistics.run_records import records

TRIALS = 1_000


def normal(mean, sd):
    return lambda rng, u: rng.normal(mean, sd, len(u))


def lognormal(sigma, mean=1.0, shift=0.0):
    return lambda rng, u: shift + mean * rng.lognormal(-(sigma**2) / 2, sigma, len(u))


def event(chance, size=1.0, noise=0.0, *, shared=False):
    """`u` are the random numbers that both points share."""
    return lambda rng, u: (
        ((u if shared else rng.random(len(u))) < chance) * rng.normal(size, noise, len(u))
    )


def copies(mean, sd):
    return lambda rng, u: np.full(len(u), rng.normal(mean, sd))


def missing(draw, is_lost):
    return lambda rng, u: np.where(is_lost(values := draw(rng, u), u), math.nan, values)


USUAL = normal(100, 10)
EQUAL = {
    "normal": (USUAL, USUAL),
    "normal, sd 30 and 10, unpaired": (normal(100, 30), USUAL),
    "lognormal, σ 1": (lognormal(1), lognormal(1)),
    "lognormal, σ 1 and 0.25": (lognormal(1), lognormal(0.25)),
    "lognormal, σ 1.5 and 0.25": (lognormal(1.5), lognormal(0.25)),
    "the same, plus 100": (lognormal(1.5, shift=100), lognormal(0.25, shift=100)),
    "event in 50 %": (event(0.5), event(0.5)),
    "event in 5 %": (event(0.05), event(0.05)),
    "outbreak of 800 in 50 %": (event(0.5, 800, 30), event(0.5, 800, 30)),
    "outbreak of 900 in 80 % and of 800 in 90 %, shared": (
        event(0.8, 900, 30, shared=True),
        event(0.9, 800, 30, shared=True),
    ),
    "always 5, and 100 in 5 %": (copies(5, 0), event(0.05, 100)),
    "copies of one run": (copies(100, 10), copies(100, 10)),
    "30 % missing at random": (missing(USUAL, lambda _, u: u < 0.3), USUAL),
    "the worst 30 % missing": (missing(USUAL, lambda values, _: values > 105.24), USUAL),
}
"""Points with equal means. Any finding is false."""
UNEQUAL = {
    "normal, 5 % more, sd 2 %": (normal(105, 2), normal(100, 2)),
    "normal, one sd more": (normal(110, 10), USUAL),
    "lognormal, σ 1, 50 % more": (lognormal(1, 1.5), lognormal(1)),
    "event in 70 % and 50 %": (event(0.7), event(0.5)),
    "event in 70 % and 50 %, shared": (event(0.7, shared=True), event(0.5, shared=True)),
    "event in 10 % and 1 %, shared": (event(0.1, shared=True), event(0.01, shared=True)),
    "outbreak in 70 % and 90 %, shared": (
        event(0.7, 800, 30, shared=True),
        event(0.9, 800, 30, shared=True),
    ),
    "always 50 more": (copies(150, 0), copies(100, 0)),
    "30 % cost double and are missing": (
        missing(normal(100, 2), lambda _, u: u < 0.3),
        normal(100, 2),
    ),
}
"""Points that differ by a relevant amount. `equal` and `within` are false."""
RULES = {
    "normal, sd 10 %, `relative: 0.05`": (USUAL, 100, {"relative": 0.05}),
    "event in 10 %, `half_width: 0.05`": (event(0.1), 0.1, {"half_width": 0.05}),
    "outbreak of 800 in 80 %, `relative: 0.05`": (event(0.8, 800, 30), 640, {"relative": 0.05}),
}


def rates(case, n, trials=TRIALS):
    """Return the shares of trials with a `false` verdict, an `unwarned` one, and a `caution`."""
    rng, counts = np.random.default_rng(n), Counter()
    for _ in range(trials):
        shared = rng.random(n)
        point, base = (draw(rng, shared) for draw in (EQUAL | UNEQUAL)[case])
        runs = records("a", x=base) + records("b", seed=2 if "unpaired" in case else 1, x=point)
        (c,) = compare(runs, "ab", Question()).comparisons
        is_false = (
            c.is_finding if case in EQUAL else c.verdict in (Verdict.EQUAL, Verdict.NO_DIFFERENCE)
        )
        counts.update(
            false=int(is_false),
            unwarned=int(is_false and not c.caution),
            caution=int(bool(c.caution)),
        )
    return {name: count / trials for name, count in counts.items()}


def coverage(rule, batch, trials=TRIALS):
    """Return how often the interval holds the true mean when `experiment.until` stops."""
    draw, truth, target = RULES[rule]
    rng, until, n_covered = np.random.default_rng(batch), UntilConfig(metrics=["x"], **target), 0
    for _ in range(trials):
        values = draw(rng, rng.random(until.maximum)).tolist()
        intervals = (interval(values[:n]) for n in range(batch, until.maximum, batch))
        found = next((each for each in intervals if is_narrow(each, until)), interval(values))
        n_covered += found.ci_low <= truth <= found.ci_high
    return n_covered / trials


def best_is_kept(lead, n, trials=TRIALS):
    """Return how often the best of 12 normal points is among the possible winners."""
    rng, n_kept = np.random.default_rng(n), 0
    for _ in range(trials):
        values = rng.normal(size=(12, n)) + rng.normal(size=n)
        values[5] += lead
        points = {str(k): {(1, r): v for r, v in enumerate(row)} for k, row in enumerate(values)}
        n_kept += "5" in rank_points(points, "x", Metric(Direction.HIGHER), 0.05).best
    return n_kept / trials


def selections(trials):
    """Return how often the best of 100 points wins, and the mean number of runs."""
    costs = np.array([(a - 3) ** 2 + (b - 6) ** 2 for a in range(10) for b in range(10)])
    rng, race, found = np.random.default_rng(0), Race("cost:lower", 1, 10, 1_000), []
    for _ in range(trials):
        scores = -rng.normal(costs[:, None], 3, (100, race.maximum))
        found.append(select_best([dict(enumerate(row)) for row in scores.tolist()], race))
    return np.mean([s.remaining == [36] for s in found]), np.mean([sum(s.counts) for s in found])


def row(name, *columns):
    """Return a row of a table on the page about statistics."""
    cells = (" / ".join(f"{100 * share:.0f}" for share in column) for column in columns)
    return f"| {' | '.join([name, *cells])} |"


def row_of_case(case, found):
    return row(case, *([each[name] for each in found] for name in ("false", "unwarned", "caution")))


SIZES = (5, 10, 20)

if __name__ == "__main__":
    for case in EQUAL | UNEQUAL:
        print(row_of_case(case, [rates(case, n) for n in SIZES]), flush=True)
    for rule in RULES:
        print(row(rule, [coverage(rule, n) for n in SIZES]), flush=True)
    print("best of 12 kept:", {lead: best_is_kept(lead, 10) for lead in (0, 0.5)})
    print("best of 100 found, runs:", *selections(200))
