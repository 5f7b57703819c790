"""The error rates in the manual are the real ones, and stay within their limits."""

import pytest

from tests.support.docs.pages import ROOT
from tests.support.statistics import error_rates as simulated
from tests.support.statistics import skewed

PAGE = (ROOT / "docs/explanation/statistics.md").read_text()
BEYOND_THE_RUNS = (
    "lognormal, σ 1 and",
    "lognormal, σ 1.5 and",
    "the same, plus",
    "Pareto",
    "losses in 5 %",
    "100 in 1 %",
)
"""Thirty runs of these often miss the values that decide the mean. The page says so."""


@pytest.mark.parametrize("case", simulated.EQUAL | simulated.UNEQUAL)
def test_false_verdicts_are_rare(case):
    five, thirty = (simulated.false_share(case, n) for n in simulated.SIZES)
    if case in simulated.EQUAL:
        assert simulated.row(case, [five], [thirty]) in PAGE
    assert thirty <= 0.07 or case.startswith(BEYOND_THE_RUNS)


@pytest.mark.parametrize("is_paired", [True, False])
@pytest.mark.parametrize("study", ["verdict", "sweep of 3", "sweep of 5", "one best of 3"])
@pytest.mark.parametrize("case", skewed.COVERED)
def test_false_claims_about_outbreaks_and_losses_stay_under_seven_percent(case, study, is_paired):
    assert skewed.claims(case, study, 600, is_paired=is_paired) < 0.07


@pytest.mark.parametrize("rule", simulated.RULES)
def test_intervals_cover_the_mean_after_stopping(rule):
    found = [simulated.coverage(rule, n) for n in simulated.BATCHES]
    assert simulated.row(rule, found) in PAGE
    assert min(found[2:] if rule.startswith("outbreak") else found) >= 0.9


def test_possible_winners_include_the_best_when_it_has_no_lead():
    assert simulated.best_is_kept(0, 10) >= 0.95


def test_selection_finds_the_best_of_100_points_with_few_runs():
    right, n_runs = simulated.selections(200)
    assert right >= 0.95
    assert n_runs <= 4_200
