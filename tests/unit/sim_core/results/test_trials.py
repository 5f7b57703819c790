"""The seeds, formulas and intervals of `experiment.trials`, on simulated numbers."""

import math
from itertools import product

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.model_process.trial_seeds import trial_seeds
from quorumlab.sim_core.results.means.intervals import in_words, point_intervals
from quorumlab.sim_core.results.record import PointFacts, RunRecord
from quorumlab.sim_core.results.runs import Runs
from quorumlab.sim_core.settings.metrics.arithmetic import FUNCTIONS, Undefined, parse_formula

EXPERIMENTS = 1_000
REPLICATES = 30


def intervals_of(means, n_trials, name="x", *, is_event=True, **fields):
    """Return the interval of each row of `[n_points, n_replicates]`."""
    trials = {"n": n_trials, "numbers": ["x"], "events": ["x"] if is_event else [], "labels": {}}
    config = {"parameters": {"hours": 50}}
    points = [PointFacts(str(index), index, config=config) for index in range(len(means))]
    runs = Runs.of(
        RunRecord("id", point, {name: mean}, replicate=number, details={"trials": trials}, **fields)
        for point, own in zip(points, means, strict=True)
        for number, mean in enumerate(own)
    )
    return [each[name] for each in point_intervals(runs, [point.label for point in points])]


def coverage(intervals, truth):
    return np.mean([each.ci_low <= truth <= each.ci_high for each in intervals])


def test_trials_have_distinct_seeds_where_hashes_would_have_twenty_duplicates():
    seeds = np.array([trial_seeds("1", 10_000 * run, 10_000) for run in range(30)]).ravel()

    assert len(np.unique(seeds)) == 300_000
    assert 0 <= seeds.min() < seeds.max() < 2**31
    assert abs(np.corrcoef(seeds[1:], seeds[:-1])[0, 1]) < 0.01
    assert len(np.intersect1d(seeds[:10_000], trial_seeds("2", 0, 10_000))) <= 2


@pytest.mark.parametrize("n_trials", [100, 1_000, 20_000])
def test_intervals_cover_an_event_of_one_in_ten_thousand(n_trials):
    counts = np.random.default_rng(1).binomial(n_trials, 1e-4, (EXPERIMENTS, REPLICATES))

    assert coverage(intervals_of(counts / n_trials, n_trials), 1e-4) >= 0.93


def test_intervals_cover_the_mean_of_a_skewed_result():
    means = np.random.default_rng(1).lognormal(0, 1, (EXPERIMENTS, REPLICATES, 200)).mean(axis=2)

    assert coverage(intervals_of(means, 200, is_event=False), math.exp(0.5)) >= 0.93


def test_intervals_cover_an_event_whose_chance_differs_from_run_to_run():
    rng = np.random.default_rng(1)
    counts = rng.binomial(1_000, rng.uniform(0.1, 0.3, (EXPERIMENTS, REPLICATES)))

    assert coverage(intervals_of(counts / 1_000, 1_000), 0.2) >= 0.93


@pytest.mark.parametrize("counts", [[0, 0, 0], [1, 0, 2], [7]])
@pytest.mark.parametrize(
    ("name", "without", "with_event"),
    [("x", 0, 1), ("x / hours", 0, 0.02), ("1 - x", 1, 0), ("100 * (x > 0.5)", 0, 100)],
)
def test_two_values_get_the_interval_of_clopper_and_pearson(counts, name, without, with_event):
    means = without + (with_event - without) * np.array([counts]) / 500
    exact = stats.binomtest(sum(counts), 500 * len(counts)).proportion_ci()
    ends = sorted(without + (with_event - without) * end for end in exact)

    (found,) = intervals_of(means, 500, name)

    assert [found.ci_low, found.ci_high] == pytest.approx(ends)


def test_trials_that_share_an_uncertain_input_get_the_interval_of_their_draws():
    shares = [0.1, 0.11, 0.13]

    (found,) = intervals_of([shares], 100, drawn={"parameters.noise": 0.1})

    assert found.ci_low == pytest.approx(stats.ttest_1samp(shares, 0).confidence_interval().low)


def test_a_narrow_interval_near_one_is_printed_with_enough_digits():
    (found,) = intervals_of([[0.9993]], 30_000)

    assert in_words(found) == "0.9993 [0.99893, 0.99957]"


OPERATIONS = [
    *(
        f"a {sign} b"
        for sign in ["+", "-", "*", "/", "//", "%", "**", "<", "<=", ">", ">=", "==", "!="]
    ),
    *(f"{name}(a)" for name, (_, least, _) in FUNCTIONS.items() if least == 1),
    *(f"{name}(a, b)" for name, (_, _, most) in FUNCTIONS.items() if most > 1),
    "-a + +b * (2 + 1)",
]


@pytest.mark.parametrize("text", OPERATIONS)
def test_a_formula_gives_the_same_for_arrays_as_for_single_numbers(text):
    formula = parse_formula(text)
    rows = list(product([-math.inf, -2.5, -1.0, 0.0, 0.5, 1.0, 3.0, 1e308, math.nan], repeat=2))
    expected = []
    for a, b in rows:
        try:
            expected.append(formula.evaluate({"a": a, "b": b}.get))
        except Undefined:
            expected.append(math.nan)

    found = formula.evaluate_all(dict(zip("ab", np.array(rows).T, strict=True)))

    assert found.tolist() == pytest.approx(expected, nan_ok=True)
