"""The possible winners and the effects of factors, against SciPy and statsmodels."""

import math
from itertools import product

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.sim_core.analysis.comparison.answer import answer_of
from quorumlab.sim_core.analysis.comparison.report import Question, compare
from tests.support.statistics.hall import both_tests
from tests.support.statistics.run_records import record, records


def ranking_of(points, *, is_paired=True, metric="x:lower"):
    runs = [
        run
        for k, (label, x) in enumerate(points.items())
        for run in records(label, 1 if is_paired else k, x=x)
    ]
    return compare(runs, list(points), Question(metrics=(metric,))).rankings[0]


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
    assert found.best == ["safe", "crash"]
    assert "5 of 10 runs of jam have no finite value" in found.sentence


@pytest.mark.parametrize(("n", "reason"), [(1, "two replicates"), (20, "identical")])
def test_ranking_without_a_test_rules_nothing_out(n, reason):
    found = ranking_of({"a": [3.0] * n, "b": [2.0] * n, "c": [4.0] * n})
    assert found.best == ["b", "a", "c"]
    assert reason in found.sentence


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
        runs, "pqr", Question(metrics=tuple(f"{m}:lower" for m in ("a", "tie", *"bcd")))
    )
    assert answer_of(report).texts[3:5] == [
        "some points are also ruled out by d",
        "no point is ruled out by tie",
    ]
    assert "shares the lowest mean" in report.rankings[1].sentence


def without_skewness(values):
    """Return the values with the second half of each point's runs mirroring the first."""
    half = values[..., : values.shape[-1] // 2]
    return np.concatenate([half, 2 * values.mean(axis=-1, keepdims=True) - half], axis=-1)


def effects_of(values, *, is_paired):
    runs = [
        record(
            f"{a},{b}",
            r,
            {"x": values[a, b, r]},
            config={"a": a, "b": b},
            seed=1 if is_paired else 10 * a + b,
        )
        for a, b, r in reversed(list(np.ndindex(values.shape)))
    ]
    labels = list(dict.fromkeys(run.label for run in runs))
    return compare(runs, labels, Question(metrics=("x:lower",))).rankings[0].effects


def test_effects_with_shared_seeds_are_those_of_a_repeated_measures_anova():
    from statsmodels.stats.anova import AnovaRM

    values = np.random.default_rng(1).normal([[[0], [0], [0]], [[1], [2], [4]]], 1, (2, 3, 8))
    values = without_skewness(values)
    frame = pd.DataFrame(product(range(2), range(3), range(8)), columns=["a", "b", "r"])
    table = AnovaRM(frame.assign(x=values.ravel()), "x", "r", ["a", "b"]).fit().anova_table
    a, _, both = effects_of(values, is_paired=True)
    assert a.p == pytest.approx(table.loc["a", "Pr > F"])
    assert dict(a.means) == pytest.approx({"0": values[0].mean(), "1": values[1].mean()})
    gaps = values[1] - values[0]
    roots = np.linalg.eigvalsh(np.cov(gaps - gaps.mean(axis=0)))
    freedom = roots.sum() ** 2 / (roots**2).sum()
    assert both.p == pytest.approx(stats.f.sf(table.loc["a:b", "F Value"], freedom, 7 * freedom))
    assert both.sentence.startswith("a and b interact")


def test_effects_of_independent_runs_with_equal_variances_are_those_of_an_anova():
    from statsmodels.formula.api import ols
    from statsmodels.stats.anova import anova_lm

    rng = np.random.default_rng(2)
    values = without_skewness(rng.normal(0, 0.5, (2, 3, 1)) + rng.normal(size=8))
    frame = pd.DataFrame(product(range(2), range(3), range(8)), columns=["a", "b", "r"])
    table = anova_lm(ols("x ~ C(a) * C(b)", frame.assign(x=values.ravel())).fit())
    found = [effect.p for effect in effects_of(values, is_paired=False)]
    assert found == pytest.approx(table["PR(>F)"].tolist()[:3])
