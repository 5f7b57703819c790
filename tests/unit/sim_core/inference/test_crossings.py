"""The rule for thresholds, on curves whose thresholds are known."""

from dataclasses import replace

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.inference.thresholds.crossings import sides_of
from quorumlab.sim_core.inference.thresholds.search import Goal, searched
from quorumlab.sim_core.inference.thresholds.sides import p_values, sample_of
from tests.support.thresholds.curves import CURVES, FLAT, KnownCurve, noisy
from tests.support.thresholds.further_curves import ALL_CURVES
from tests.support.thresholds.trials import rates_of, trial


def exact(means):
    return {x: sample_of(np.array([float(mean)]), is_exact=True) for x, mean in means.items()}


def search_of(curve, place=0.4321, **options):
    return trial(curve, place, np.random.default_rng(1), **options)


@pytest.mark.parametrize("name", ALL_CURVES)
def test_interval_covers_the_threshold_in_a_few_trials(name):
    assert rates_of(ALL_CURVES[name], n_trials=5).covers >= 4 / 5


def test_flat_curve_at_the_level_has_no_threshold():
    assert rates_of(FLAT, n_trials=10).covers == 1


def test_without_a_search_the_interval_is_the_gap_between_two_values():
    sides = sides_of(exact({0: -1, 1: -1, 2: 3, 3: 0, 4: -3}))
    assert sides.crossings == ((1.25, 1, 2, True), (3, 2, 4, False))


@pytest.mark.parametrize(
    ("means", "expected"),
    [({0: -1, 1: 0, 2: 3}, 1), ({0: 9, 1: 0, 2: 0, 5: -1}, 1.5)],
)
def test_threshold_of_a_bent_curve_is_where_its_mean_is_at_the_level(means, expected):
    assert sides_of(exact(means)).crossings[0].value == expected


def test_means_that_are_out_of_order_are_pooled():
    noise = np.linspace(-1, 1, 30)
    means = {0: -2, 1: 0.01, 2: -0.01, 3: 9}
    (found,) = sides_of({x: sample_of(mean + noise) for x, mean in means.items()}).crossings
    assert found == pytest.approx((1.5, 0, 3, True))


@pytest.mark.parametrize(("result", "level"), [(0, 0.01), (1, 0.99), (0, 0.5)])
def test_runs_that_all_say_the_same_get_the_binomial_test(result, level):
    sample = sample_of(np.full(30, result - level), level=level)
    expected = stats.binomtest(30 * result, 30, level, "greater" if result else "less").pvalue
    assert p_values([sample, sample]) == pytest.approx([expected] * 2)


def test_search_confirms_its_ends_with_runs_that_would_show_a_rare_result():
    search = search_of(KnownCurve(noisy(lambda d: d, 1e-4), replicates=5))
    (found,) = search.sides.crossings
    assert all(0.95 ** search.curve[x].n_runs <= 0.025 for x in (found.low, found.high))


def test_yes_or_no_gets_the_binomial_test():
    n_yes = (0, 3, 12)
    samples = [sample_of((np.arange(30) < k) - 0.2) for k in n_yes]
    sides = zip(n_yes, ("less", "less", "greater"), strict=True)
    expected = [stats.binomtest(k, 30, 0.2, side).pvalue for k, side in sides]
    assert p_values(samples) == pytest.approx(expected)


def test_small_runs_are_not_clearly_below_if_a_neighbour_has_large_ones():
    small = np.linspace(1, 3, 30) - 20
    mixed = np.r_[small[:20], [480.0] * 10]
    assert p_values([sample_of(small), sample_of(small)])[0] < 1e-9
    assert p_values([sample_of(small), sample_of(mixed)])[0] > 0.05


def test_one_run_with_noise_shows_no_side():
    assert sides_of({x: sample_of(np.array([x - 0.5])) for x in (0, 1)}) == ((), (), (), ())


def test_infinite_mean_has_a_side_and_missing_values_have_none():
    values = {0: [-1.0, -1.01, -0.99], 1: [np.nan] * 3, 4: [1.0, np.inf, 2.0]}
    sides = sides_of({x: sample_of(np.array(runs)) for x, runs in values.items()})
    assert sides.crossings == ((2, 0, 4, True),)


def test_model_without_noise_is_bisected():
    search = search_of(CURVES["without noise"])
    assert search.n_added <= np.log2(0.125 / 2e-5) + 3
    assert search.sides.crossings[0].value == pytest.approx(0.4321, abs=1e-7)


def test_added_values_are_round_or_whole():
    added = search_of(CURVES["steep"]).curve.keys() - set(CURVES["steep"].grid)
    assert added
    assert added <= {index * 5 / 1000 for index in range(200)}
    assert all(x == int(x) for x in search_of(CURVES["whole numbers"], 43.21).curve)


def test_stretch_at_the_level_is_the_interval():
    def mean(distance):
        return np.sign(distance) * (abs(distance) > 0.1)

    (found,) = search_of(KnownCurve(noisy(mean, 0), replicates=1, is_exact=True)).sides.crossings
    assert (found.low, found.high) == pytest.approx((0.3321, 0.5321), abs=0.01)


@pytest.mark.parametrize(
    ("means", "doubtful"),
    [([-9, 9, -0.1], (2,)), ([-9, 9, 0.1], ()), ([-9, 9, -0.1, 9], (2,)), ([-9, 0.1, -0.1, 9], ())],
)
def test_search_follows_a_mean_that_may_show_a_further_crossing(means, doubtful):
    curve = {x: sample_of(mean + np.linspace(-1, 1, 100)) for x, mean in enumerate(means)}
    search = searched(curve, lambda _: None, Goal(half_width=5, max_runs=1_000))
    assert search.sides.doubtful == doubtful
    assert search.wanted == dict.fromkeys(doubtful, 200)


def test_search_keeps_to_its_maximum():
    search = search_of(replace(CURVES["straight"], half_width=1e-5), max_runs=500)
    assert search.is_at_limit
    assert 200 < search.n_added <= 500


def test_search_waits_for_missing_runs():
    search = searched(exact({0: -1, 1: 1}), lambda _: None, Goal(0.125, 100, is_exact=True))
    assert search.wanted == {0.48: 1}
