"""The possible winners and the effects of factors, against SciPy and statsmodels."""

import math

import numpy as np
import pytest

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.comparisons.rankings import ranking_sentence
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from tests.support.statistics.hall import both_tests
from tests.support.statistics.run_records import as_runs, records


def ranking_of(points, *, is_paired=True, metric="x:lower"):
    runs = [
        run
        for k, (label, x) in enumerate(points.items())
        for run in records(label, 1 if is_paired else k, x=x)
    ]
    return compare(as_runs(runs), list(points), Question(metrics=(metric,))).rankings[0]


@pytest.mark.parametrize("is_paired", [True, False])
def test_point_stays_unless_another_beats_it_at_the_divided_level(is_paired):
    rng = np.random.default_rng(0)
    points = {f"p{k}": rng.normal(k / 4, 1, 10) for k in rng.permutation(12)}
    kept = [
        x
        for x in sorted(points, key=lambda x: points[x].mean())
        if all(
            both_tests(points[y], points[x], is_paired=is_paired) / 2 >= 0.05 / 12
            for y in points
            if points[y].mean() < points[x].mean()
        )
    ]
    assert 1 < len(kept) < 12
    points = {"far behind": rng.normal(99, 1, 10)} | points  # the baseline has its own verdicts
    assert ranking_of(points, is_paired=is_paired).best == kept
    mirrored = {label: -values for label, values in points.items()}
    assert ranking_of(mirrored, is_paired=is_paired, metric="x:higher").best == kept


def test_survivors_do_not_win():
    safe, slow, fast = np.random.default_rng(0).normal([[30], [40], [20]], 1, (3, 10))
    found = ranking_of(
        {
            "jam": [*fast[:5], *[math.inf] * 5],
            "crash": [*fast[:5], *[None] * 5],
            "safe": safe,
            "slow": slow,
        }
    )
    assert found.best == ["safe"]
    assert "among the points with a mean" in ranking_sentence(found)
    assert "5 of 10 runs of crash have no value" in ranking_sentence(found)
    assert "5 of 10 runs of jam have no finite value" in ranking_sentence(found)


@pytest.mark.parametrize(("n", "reason"), [(1, "two replicates"), (20, "identical")])
def test_ranking_without_a_test_rules_nothing_out(n, reason):
    found = ranking_of({"a": [3.0] * n, "b": [2.0] * n, "c": [4.0] * n})
    assert found.best == ["b", "a", "c"]
    assert reason in ranking_sentence(found)


def test_point_with_few_lucky_seeds_does_not_lead():
    luck = np.arange(20.0)
    assert ranking_of({"few": luck[:8] + 1, "best": luck, "last": luck + 2}).best == ["best"]


def test_many_metrics_are_summed_up_after_the_first_three():
    luck = np.arange(20.0)
    runs = [
        run
        for k, x in enumerate("pqr")
        for run in records(x, tie=luck, **dict.fromkeys("abcd", luck + k))
    ]
    report = compare(
        as_runs(runs), "pqr", Question(metrics=tuple(f"{m}:lower" for m in ("a", "tie", *"bcd")))
    )
    assert answer_of(report).texts[3:5] == [
        "some points are also ruled out by d",
        "no point is ruled out by tie",
    ]
    assert "shares the lowest mean" in ranking_sentence(report.rankings[1])
