"""Simulated experiments with known answers. `python -m tests.support.statistics.error_rates` prints their error rates."""

import math

import numpy as np

from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.inference.selection import Race, select_best
from quorumlab.sim_core.inference.verdicts import Verdict
from quorumlab.sim_core.methods.until.stopping import is_narrow
from quorumlab.sim_core.results.means.intervals import interval
from quorumlab.sim_core.settings.design import UntilConfig
from tests.support.statistics.run_records import as_runs, records

TRIALS = 1_000


def normal(mean, sd):
    return lambda rng, u: rng.normal(mean, sd, len(u))


def lognormal(sigma, mean=1.0, shift=0.0):
    return lambda rng, u: shift + mean * rng.lognormal(-(sigma**2) / 2, sigma, len(u))


def pareto(shape):
    """With the mean 1."""
    return lambda rng, u: (1 + rng.pareto(shape, len(u))) * (shape - 1) / shape


def waits(mean):
    """Exponential, from the random numbers that both points share."""
    return lambda _, u: -mean * np.log1p(-u)


def event(chance, size=1.0, noise=0.0, *, shared=False):
    """`u` are the random numbers that both points share."""
    return lambda rng, u: (
        ((u if shared else rng.random(len(u))) < chance) * rng.normal(size, noise, len(u))
    )


def losses(chance):
    """Mostly 0, with the mean 1."""
    return lambda rng, u: (rng.random(len(u)) < chance) * rng.poisson(1 / chance, len(u))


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
    "Pareto 2.5 and normal, sd 0.1": (pareto(2.5), normal(1, 0.1)),
    "Pareto 2.5 and normal, sd 0.5": (pareto(2.5), normal(1, 0.5)),
    "event in 50 %": (event(0.5), event(0.5)),
    "event in 5 %": (event(0.05), event(0.05)),
    "outbreak of 800 in 50 %": (event(0.5, 800, 30), event(0.5, 800, 30)),
    "outbreak of 900 in 80 % and of 800 in 90 %, shared": (
        event(0.8, 900, 30, shared=True),
        event(0.9, 800, 30, shared=True),
    ),
    "always 5, and 100 in 5 %": (copies(5, 0), event(0.05, 100)),
    "losses in 5 % and in 50 %, otherwise 0": (losses(0.05), losses(0.5)),
    "100 in 1 % and 1.25 in 80 %, otherwise 0": (event(0.01, 100, 20), event(0.8, 1.25, 0.3)),
    "copies of one run": (copies(100, 10), copies(100, 10)),
    "30 % missing at random": (missing(USUAL, lambda _, u: u < 0.3), USUAL),
    "the worst 30 % missing": (missing(USUAL, lambda values, _: values > 105.24), USUAL),
}
"""Points with equal means. Any finding is false."""
UNEQUAL = {
    "normal, 5 % more, sd 2 %": (normal(105, 2), normal(100, 2)),
    "normal, one sd more": (normal(110, 10), USUAL),
    "lognormal, σ 1, 50 % more": (lognormal(1, 1.5), lognormal(1)),
    "lognormal, σ 1, ten times as much": (lognormal(1, 10), lognormal(1)),
    "waits, halved in every pair": (waits(4), waits(8)),
    "lognormal around 50, and always 0": (lognormal(1, 50), copies(0, 0)),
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


def false_share(case, n, trials=400):
    """Return the share of trials with a false verdict, with or without a caution."""
    rng, n_false = np.random.default_rng(n), 0
    for _ in range(trials):
        shared = rng.random(n)
        point, base = (draw(rng, shared) for draw in (EQUAL | UNEQUAL)[case])
        runs = records("a", x=base) + records("b", seed=2 if "unpaired" in case else 1, x=point)
        (c,) = compare(as_runs(runs), "ab", Question()).verdicts.comparisons
        is_same = c.verdict in (Verdict.EQUAL, Verdict.NO_DIFFERENCE)
        n_false += c.is_finding if case in EQUAL else is_same
    return n_false / trials


def coverage(rule, batch, trials=TRIALS):
    """Return how often the interval holds the true mean when `experiment.until` stops."""
    draw, truth, target = RULES[rule]
    rng, until, n_covered = np.random.default_rng(batch), UntilConfig(metrics=["x"], **target), 0
    for _ in range(trials):
        values = draw(rng, rng.random(until.maximum)).tolist()
        size = 1.0 if {*values} <= {0, 1} else None
        intervals = (interval(values[:n], size) for n in range(batch, until.maximum, batch))
        found = next((each for each in intervals if is_narrow(each, until)), interval(values, size))
        n_covered += found.half_width is not None and found.ci_low <= truth <= found.ci_high
    return n_covered / trials


def best_is_kept(lead, n, trials=TRIALS):
    """Return how often the best of 12 normal points is among the possible winners."""
    rng, n_kept = np.random.default_rng(n), 0
    for _ in range(trials):
        values = rng.normal(size=(12, n)) + rng.normal(size=n)
        values[5] += lead
        n_kept += "5" in ranking_of(-values).best
    return n_kept / trials


def ranking_of(values):
    """Return the ranking of points "0", "1" and so on with a row of values each. Lower is better."""
    labels = [str(k) for k in range(len(values))]
    runs = [run for label, x in zip(labels, values, strict=True) for run in records(label, x=x)]
    return compare(as_runs(runs), labels, Question(metrics=("x:lower",))).rankings[0]


def rare_losses(n=30, trials=400):
    """Return how often the best point is dropped. It costs 10, and its rivals 8, or 48."""
    rng, n_dropped = np.random.default_rng(n), 0
    for _ in range(trials):
        rivals = rng.normal(8, 1, (3, n)) + 40 * (rng.random((3, n)) < 0.1)
        n_dropped += "0" not in ranking_of([rng.normal(10, 1, n), *rivals]).best
    return n_dropped / trials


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


SIZES = (5, 30)
BATCHES = (5, 10, 30)

if __name__ == "__main__":
    for case in EQUAL | UNEQUAL:
        print(row(case, *([false_share(case, n)] for n in SIZES)), flush=True)
    for rule in RULES:
        print(row(rule, [coverage(rule, n) for n in BATCHES]), flush=True)
    print("rare losses:", rare_losses())
    print("best of 12 kept:", {lead: best_is_kept(lead, 10) for lead in (0, 0.5)})
    print("best of 100 found, runs:", *selections(40))
