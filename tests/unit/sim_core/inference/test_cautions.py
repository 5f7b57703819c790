"""A verdict is never more certain than its data."""

import math

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.comparisons.legends import explanations, pairs_in_words
from quorumlab.sim_core.answers.comparisons.verdicts import sentence_of
from quorumlab.sim_core.inference.differences import difference_of
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.inference.verdicts import Verdict
from quorumlab.sim_core.results.means.intervals import in_words, interval
from tests.support.statistics import sweeps
from tests.support.statistics.error_rates import coverage
from tests.support.statistics.run_records import as_runs, changed, records

SLOW, FAST = np.random.default_rng(1).normal([[30], [24]], 1, (2, 20))


def report_of(runs):
    return compare(as_runs(runs), "ab", Question(metrics=("x:lower",)))


def compared(base, point):
    return report_of(records("a", x=base) + records("b", x=point)).verdicts.comparisons[0]


@pytest.mark.parametrize(
    ("base", "point", "lost", "n", "verdict"),
    [
        (SLOW, FAST, math.inf, 12, Verdict.INCOMPLETE),
        (SLOW, FAST, math.inf, 1, Verdict.INCOMPLETE),
        (FAST, SLOW, math.inf, 12, Verdict.WORSE),
        (SLOW, FAST, None, 1, Verdict.UNDEFINED),
        (SLOW, FAST, None, 20, Verdict.UNDEFINED),
    ],
)
def test_missing_runs_are_named_and_withhold_a_verdict_that_they_could_turn(
    base, point, lost, n, verdict
):
    found = compared(base, [*[lost] * n, *point[n:]])
    assert found.verdict == verdict
    assert f"{n} of 20 runs of b" in sentence_of(found)


@pytest.mark.parametrize(
    ("state", "verdict"), [("failed", Verdict.UNDEFINED), ("planned", Verdict.BETTER)]
)
def test_failed_runs_are_missing_but_future_ones_are_not(state, verdict):
    runs = records("a", x=SLOW) + records("b", x=FAST)
    runs[-12:] = [changed(run, state=state, metrics={}) for run in runs[-12:]]
    assert report_of(runs).verdicts.comparisons[0].verdict == verdict


def test_events_get_the_exact_figures_of_scipy():
    a, b = np.repeat([1.0, 0.0], [8, 2]), np.repeat([1.0, 0.0], [3, 9])
    assert difference_of(a, b, is_paired=False).p == stats.fisher_exact([[8, 2], [3, 9]]).pvalue
    found = interval(a.tolist(), event_size=1)
    assert (found.ci_low, found.ci_high) == pytest.approx(stats.binomtest(8, 10).proportion_ci())
    assert in_words(interval([0.0] * 5, event_size=1)) == "0.000 [0, 0.522]"


def test_interval_of_paired_events_covers_the_difference():
    counts = [(k, j, 10 - k - j) for k in range(11) for j in range(11 - k)]
    found = [
        difference_of(np.repeat([1.0, 0, 0], c), np.repeat([0, 1.0, 0], c), is_paired=True)
        for c in counts
    ]
    for chances in np.random.default_rng(0).dirichlet([0.5] * 3, 100):
        covers = [d.ci_low <= chances[0] - chances[1] <= d.ci_high for d in found]
        assert stats.multinomial.pmf(counts, 10, chances) @ covers >= 0.95


@pytest.mark.parametrize("other", [5.0, 7.0])
def test_identical_replicates_get_no_p_value(other):
    found = compared([5.0] * 10, [other] * 10)
    assert (found.found.difference, found.found.p) == (other - 5, None)
    assert not found.is_finding


def test_pairs_of_a_model_that_does_not_repeat_itself_share_no_random_numbers():
    runs = records("a", x=SLOW) + records("b", x=FAST)
    assert "the same random numbers" in pairs_in_words(report_of(runs))
    runs[3] = changed(runs[3], details={"reproducible": False})
    assert "random numbers" not in pairs_in_words(report_of(runs))
    assert not any("Pairing" in line for line in explanations(report_of(runs)))


@pytest.mark.parametrize("size", [1e-300, 1e300])
def test_size_of_the_values_does_not_change_the_test(size):
    found = compared(SLOW * size, FAST * size)
    assert found.found.p == pytest.approx(stats.ttest_rel(FAST, SLOW).pvalue, abs=0, rel=1e-6)
    assert len(sentence_of(found)) < 100


def test_stopping_rule_covers_a_rare_event():
    assert coverage("event in 10 %, `half_width: 0.05`", 5, trials=200) >= 0.9


def test_sweep_claims_nothing_about_a_point_that_has_lost_a_run():
    points = sweeps.grid(a=[1, 2, 3])
    runs = sweeps.runs_of(lambda k, a: None if (k, a) == (0, 3) else a * k, points, 10)
    failed, claim = answer_of(sweeps.report_of(runs)).texts
    assert failed.startswith("1 of 30 runs failed, at a 3")
    assert claim.startswith("y rises with a (from 4.5 at a 1 to 9 at 2)")
