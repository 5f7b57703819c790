"""Posteriors against formulas and published values, and the doubts that come with them."""

import re

import numpy as np
import pytest
import yaml
from scipy import stats

from tests.support.calibration.fitting import CASES, IN_BED, coverage, fitted, normal, school

FLAT = {"beta": {"low": 0.5, "high": 4}, "gamma": {"low": 0.1, "high": 1}}
COUNTS = [4, 7, 3, 6, 5, 9]
TIMES = np.arange(30.0)
LINE = 2 + 0.5 * TIMES + np.random.default_rng(1).normal(0, 1, 30)
LINE_PRIORS = {"a": normal(0, 5), "b": {"low": -2, "high": 2}}


def constant(n):
    return lambda values, _: np.repeat(values[:, :1], n, axis=1)


def line(values, _rng):
    return values[:, :1] + values[:, 1:2] * TIMES


def expect_like(estimate, truth, tolerance):
    found = (estimate.low, estimate.mean, estimate.high)
    expected = (truth.ppf(0.025), truth.mean(), truth.ppf(0.975))
    assert found == pytest.approx(expected, abs=tolerance * truth.std())


@pytest.mark.parametrize(
    ("prior", "noise", "truth"),
    [
        (normal(0, 2), {"kind": "normal", "sd": 2}, stats.norm(34 / 7, 2 / np.sqrt(7))),
        ({"distribution": "gamma", "shape": 2, "rate": 1}, "poisson", stats.gamma(36, scale=1 / 7)),
        (
            {"distribution": "beta", "a": 2, "b": 3},
            {"kind": "binomial", "trials": 12},
            stats.beta(36, 41),
        ),
    ],
)
def test_conjugate_case_equals_its_formula(prior, noise, truth):
    found = fitted(constant(6), COUNTS, {"x": prior}, noise=noise, runs=2000)
    expect_like(found.estimates[0], truth, 0.15)


def test_fitted_spread_gives_the_t_distribution():
    noise = {"kind": "normal", "sd": {"low": 0.05, "high": 100, "log": True}}
    found = fitted(constant(6), COUNTS, {"x": {"low": -20, "high": 30}}, noise=noise, runs=3000)
    expect_like(found.estimates[0], stats.t(5, np.mean(COUNTS), stats.sem(COUNTS)), 0.25)
    assert list(found.posterior) == ["x"]


@pytest.mark.parametrize("noise", ["none", {"kind": "normal", "sd": 0.6}])
def test_random_model_gives_the_formula_with_a_likelihood_and_without(noise):
    sd = 1.0 if noise == "none" else 0.8
    found = fitted(lambda v, rng: rng.normal(v, sd), [1.5], {"x": normal()}, noise=noise, runs=3000)
    expect_like(found.estimates[0], stats.norm(0.75, np.sqrt(0.5)), 0.3)


def test_many_noisy_values_are_averaged_without_a_likelihood():
    observed = np.random.default_rng(3).normal(0.5, 3, 100)
    found = fitted(
        lambda v, rng: rng.normal(v, 3, (len(v), 100)), observed, {"x": normal()}, runs=3000
    )
    precision = 1 + 100 / 9
    truth = stats.norm(observed.sum() / 9 / precision, precision**-0.5)
    expect_like(found.estimates[0], truth, 0.7)


def test_list_gets_the_chances_of_bayes_rule():
    rates = {"low": 4.0, "high": 7.0}
    found = fitted(
        lambda v, _: [[rates[x]] * 6 for x in v[:, 0]], COUNTS, {"x": list(rates)}, noise="poisson"
    )
    low, high = (stats.poisson.pmf(COUNTS, rate).prod() for rate in rates.values())
    assert found.estimates[0].shares["low"] == pytest.approx(low / (low + high), abs=0.03)


def test_boarding_school_gives_the_known_reproduction_number():
    priors = {"beta": normal(2, 1, low=0), "gamma": normal(0.4, 0.5, low=0)}
    found = fitted(school, IN_BED, priors, seed=0, runs=3000, noise="negative_binomial")
    ratio = np.divide(found.draws["beta"], found.draws["gamma"])
    figures = [ratio.mean(), *np.quantile(ratio, [0.025, 0.975])]
    assert figures == pytest.approx([3.22, 2.74, 3.83], abs=0.08)
    assert not found.warnings


@pytest.mark.parametrize("case", CASES)
def test_intervals_cover_a_truth_from_the_prior(case):
    covered, widths = coverage(case, 20, 500)
    assert covered.mean() >= 0.85
    assert widths.mean() < 0.85 * 2 * 1.96


def test_failed_runs_count_against_their_parameters():
    def simulate(values, rng):
        return np.where(values > 1, np.nan, rng.normal(values, 1))

    found = fitted(simulate, [1.5], {"x": normal()}, runs=3000)
    assert np.mean(np.array(found.draws["x"]) > 1.01) < 0.002
    assert found.estimates[0].mean == pytest.approx(
        stats.norm(0.75, np.sqrt(0.5)).expect(ub=1, conditional=True), abs=0.1
    )
    assert "100 % of the runs with x of 1 or more, and 0 % of the others" in str(found.warnings[-1])


def test_spread_of_a_series_is_fitted_without_a_likelihood():
    observed = np.random.default_rng(0).normal(3, 2, 30)
    priors = {"mean": {"low": -10, "high": 10}, "sd": {"low": 0.1, "high": 10, "log": True}}
    found = fitted(
        lambda v, rng: rng.normal(v[:, :1], v[:, 1:], (len(v), 30)), observed, priors, runs=2000
    )
    ends = np.sqrt(30 * observed.var() / stats.chi2.ppf([0.975, 0.025], 29))
    assert [found.estimates[1].low, found.estimates[1].high] == pytest.approx(ends, rel=0.15)
    assert found.warnings == ()


def test_list_gives_no_chance_to_values_between_those_that_fit():
    def simulate(values, rng):
        centres = np.array([0, 10, 0, 20, 0])[values[:, 0].astype(int)]
        return rng.normal(np.column_stack([centres, values[:, 1]]))

    found = fitted(simulate, [0, 1], {"kind": [0, 1, 2, 3, 4], "x": {"low": -5, "high": 5}})
    shares = list(found.estimates[0].shares.values())
    assert shares[1::2] == [0, 0]
    assert shares[::2] == pytest.approx([1 / 3] * 3, abs=0.12)
    assert found.warnings == ()


def test_good_fit_has_no_warning():
    assert fitted(line, LINE, LINE_PRIORS, noise="normal", runs=2000).warnings == ()


@pytest.mark.parametrize(
    ("simulate", "observed", "priors", "settings", "warning"),
    [
        (school, IN_BED, FLAT, {"noise": "poisson"}, "noise model is too narrow"),
        (line, LINE + 6 * np.sin(TIMES / 3), LINE_PRIORS, {}, "misses the data"),
        (
            lambda v, rng: rng.normal(np.tanh(v), 0.1),
            [3],
            {"x": normal()},
            {"noise": "none"},
            "misses the data",
        ),
        (lambda v, _: v**2 + 0 * TIMES, LINE + 40, {"x": normal(0, 5)}, {}, "separate peaks"),
        (line, LINE, LINE_PRIORS, {"runs": 200}, "few effective draws"),
        (line, LINE, LINE_PRIORS | {"b": {"low": 0, "high": 0.48}}, {}, "b lies at the edge"),
        (line, LINE, LINE_PRIORS | {"idle": normal()}, {}, "say little about idle"),
        (
            lambda v, _: v[:, :1] * v[:, 1:] * TIMES + 2,
            LINE,
            {"a": {"low": 0.2, "high": 2}, "b": {"low": 0.2, "high": 2}},
            {},
            "a and b only matter together",
        ),
    ],
)
def test_doubt_is_named(simulate, observed, priors, settings, warning):
    found = fitted(simulate, observed, priors, **{"noise": "normal"} | settings)
    assert any(warning in str(each) for each in found.warnings), found.warnings


def test_few_draws_withhold_all_estimates_and_the_advised_runs_give_those_of_least_squares():
    def rising(values, rng):
        return np.where(values[:, 1:] < 0, np.nan, line(values, rng))

    few = fitted(rising, LINE, LINE_PRIORS, noise="normal", runs=200)
    assert {(e.mean, e.sd, e.low, e.high) for e in few.estimates} == {(None,) * 4}
    assert (few.draws, few.predictions) == ({}, ())
    runs = int(re.search(r"calibrate\.runs=(\d+)", few.refusal)[1])
    enough = fitted(rising, LINE, LINE_PRIORS, noise="normal", runs=runs)
    right = stats.linregress(TIMES, LINE)
    expect_like(enough.estimates[1], stats.t(28, right.slope, right.stderr), 0.4)


@pytest.mark.parametrize("noise", ["poisson", {"kind": "negative_binomial", "dispersion": 0.01}])
def test_advice_on_overdispersed_counts_gives_the_interval_of_their_mean(noise):
    counts = np.random.default_rng(2).negative_binomial(2, 0.05, 60).tolist()
    prior = {"x": {"low": 1, "high": 100}}
    narrow = fitted(constant(60), counts, prior, noise=noise)
    assert (narrow.estimates[0].low, narrow.draws) == (None, {})
    advised = yaml.safe_load(re.search(r"'calibrate\.noise=(.*?)'", narrow.refusal)[1])
    wide = fitted(constant(60), counts, prior, noise=advised)
    expect_like(wide.estimates[0], stats.norm(np.mean(counts), stats.sem(counts)), 0.7)


def test_chances_of_a_list_are_withheld_with_the_intervals():
    noise = {"kind": "normal", "sd": 0.3}
    found = fitted(constant(6), COUNTS, {"x": [5, 6, 7]}, noise=noise)
    assert (found.estimates[0].shares, found.estimates[0].mean) == ({}, None)


def test_precise_data_keep_both_of_two_equal_peaks():
    observed = 4 * TIMES + 5 + np.random.default_rng(0).normal(0, 0.01, 30)
    priors = {"a": {"low": -5, "high": 5}, "b": {"low": -50, "high": 50}}
    found = fitted(
        lambda v, _: v[:, :1] ** 2 * TIMES + v[:, 1:], observed, priors, noise="normal", runs=2000
    )
    assert np.abs(found.draws["a"]) == pytest.approx(2, abs=0.001)
    assert np.mean(np.array(found.draws["a"]) > 0) == pytest.approx(0.5, abs=0.12)
