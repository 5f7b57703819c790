"""Skewed results give few false claims, and every figure agrees with its verdict."""

import re

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.comparisons.verdicts import amount_of
from quorumlab.sim_core.inference.differences import difference_of
from tests.support.statistics.hall import both_tests
from tests.support.statistics.skewed import claims
from tests.support.statistics.sweeps import grid, report_of, runs_of

LOSS = "a loss in 10 %, more or less insured"
OUTBREAKS = "outbreaks of 900 in 80 % to 800 in 90 %"


def report_on(values, *, is_paired=True, **question):
    points = grid(x=range(len(values)))
    runs = runs_of(lambda k, x: values[x][k], points, len(values[0]), shares_seeds=is_paired)
    return report_of(runs, metrics=("y:lower",), with_verdicts=True, **question)


@pytest.mark.parametrize("is_paired", [True, False])
def test_one_loss_withholds_every_claim_that_the_t_test_alone_would_make(is_paired):
    values = np.random.default_rng(0).normal([[18], [18], [8]], 0.3, (3, 30))
    values[2, 0] += 80
    assert stats.ttest_rel(values[2], values[0]).pvalue < 0.025
    report = report_on(values, is_paired=is_paired)
    assert not report.verdicts.findings
    assert not report.sweep.responses[0].shown
    assert len(report.best["y"]) == 3


@pytest.mark.parametrize("is_paired", [True, False])
def test_verdict_its_printed_interval_and_the_effect_agree_with_both_tests(is_paired):
    rng = np.random.default_rng(1)
    verdicts = set()
    for shift in np.linspace(-3, 3, 40):
        values = [rng.normal(1.6 + shift, 0.5, 12), rng.lognormal(0, 1, 12)]
        report = report_on(values, is_paired=is_paired)
        (found,) = report.verdicts.comparisons
        expected = both_tests(values[1], values[0], is_paired=is_paired)
        assert found.p_adjusted == pytest.approx(expected)
        assert found.is_finding == (expected < 0.05)
        centre, *rest = map(float, re.findall(r"[-+]?[\d.]+", amount_of(found)))
        low, high = rest if len(rest) == 2 else (centre - rest[0], centre + rest[0])
        assert (low * high > 0) == found.is_finding, amount_of(found)
        verdicts.add(found.verdict)
    assert len(verdicts) == 3


@pytest.mark.parametrize("is_paired", [True, False])
def test_sweep_tests_a_factor_of_two_values_like_the_means_of_its_seeds(is_paired):
    values = np.random.default_rng(2).lognormal([[[0]], [[1]]], 1, (2, 2, 12))
    runs = runs_of(
        lambda k, a, b: values[a, b, k], grid(a=[0, 1], b=[0, 1]), 12, shares_seeds=is_paired
    )
    effect = report_of(runs, metrics=("y",)).sweep.effects[0]
    if is_paired:
        assert effect.p == pytest.approx(both_tests(*values.mean(axis=1), is_paired=True))
    else:  # four samples have slightly other degrees of freedom than two
        pooled = both_tests(*values.reshape(2, -1), is_paired=False)
        assert np.log(effect.p) == pytest.approx(np.log(pooled), rel=0.2)


@pytest.mark.parametrize("is_paired", [True, False])
@pytest.mark.parametrize("study", ["verdict", "sweep of 5"])
@pytest.mark.parametrize("case", [LOSS, OUTBREAKS])
def test_false_claims_are_rare_with_thirty_replicates(case, study, is_paired):
    """The limit allows for so few trials. The nightly test has the limit of 7 %."""
    assert claims(case, study, 60, is_paired=is_paired) <= 0.12


def test_real_difference_between_outbreaks_is_found():
    assert claims("outbreaks with R0 2 to 1.5", "verdict", 60, is_paired=False) >= 0.8


def test_folds_get_the_test_of_nadeau_and_bengio():
    gaps = np.array([-1.0, 0.0, 1.0, 2.0, 3.0]) + 1.5
    t = gaps.mean() / np.sqrt((1 / 5 + 1 / 4) * gaps.var(ddof=1))
    found = difference_of(gaps, np.zeros(5), is_paired=True, n_folds=5)
    assert found.p == pytest.approx(2 * stats.t.sf(t, 4))
    assert report_on([np.zeros(5), gaps]).verdicts.findings
    assert not report_on([np.zeros(5), gaps], n_folds=5).verdicts.findings


@pytest.mark.parametrize(("n", "is_told"), [(5, True), (30, False)])
@pytest.mark.parametrize("n_points", [2, 4])
def test_few_replicates_get_a_note_on_what_the_tests_assume(n_points, n, is_told):
    values = np.random.default_rng(3).normal(50 * np.arange(n_points)[:, None], 1, (n_points, n))
    notes = answer_of(report_on(values)).notes
    assert any("assume normal results" in note for note in notes) == is_told
