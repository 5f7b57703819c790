"""The error rates in the appendix are the real ones, and stay within their limits."""

import pytest

from tests.support.docs.pages import ROOT
from tests.support.statistics import error_rates as simulated

PAGE = (ROOT / "docs/appendix/accuracy.md").read_text()
UNSEEN = ("outbreak of 900", "the same, plus 100", "Pareto 2.5 and normal, sd 0.1", "100 in 1 %")
"""Ten runs of these often look normal. The page says so."""


@pytest.mark.parametrize("case", simulated.EQUAL | simulated.UNEQUAL)
def test_false_verdicts_without_a_caution_are_rare(case):
    _, ten, twenty, thirty = found = [simulated.rates(case, n) for n in simulated.SIZES]
    assert simulated.row_of_case(case, found) in PAGE
    assert ten["unwarned"] <= (0.155 if case.startswith(UNSEEN) else 0.07)
    assert max(twenty["unwarned"], thirty["unwarned"]) <= 0.07
    if case.startswith("normal"):
        assert max(each["caution"] for each in found) <= 0.05


@pytest.mark.parametrize("rule", simulated.RULES)
def test_intervals_cover_the_mean_after_stopping(rule):
    found = [simulated.coverage(rule, n) for n in simulated.SIZES[:3]]
    assert simulated.row(rule, found) in PAGE
    assert min(found[2:] if rule.startswith("outbreak") else found) >= 0.9


def test_possible_winners_include_the_best_when_it_has_no_lead():
    assert simulated.best_is_kept(0, 10) >= 0.95


def test_selection_finds_the_best_of_100_points_with_few_runs():
    right, n_runs = simulated.selections(200)
    assert right >= 0.95
    assert n_runs <= 4_200
