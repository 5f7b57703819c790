"""The effects of factors, on sweeps whose true shape is known."""

import math

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.documents import document_of
from tests.support.statistics.run_records import record, records, rows_of
from tests.support.statistics.sweeps import (
    WITH_EFFECT,
    WITHOUT_EFFECT,
    expect_promised_rates,
    grid,
    report_of,
    runs_of,
)

LINE, SQUARE = grid(a=range(9)), grid(a=range(4), b=range(3))


def noisy(mean, points, sd=0.1, **options):
    rng = np.random.default_rng(1)

    def model(_, **point):
        return None if (y := mean(**point)) is None else y + rng.normal(0, sd)

    return runs_of(model, points, **options)


def effects(runs, **question):
    found = document_of(report_of(runs, **question))["effects"]
    return {"".join(sorted(each["factors"])): each for each in found}


def findings(runs, **question):
    shapes = {name: each["shape"] for name, each in effects(runs, **question).items()}
    return {name: shape for name, shape in shapes.items() if shape not in ("none", "unclear")}


def said(runs, **question):
    answer = answer_of(report_of(runs, **question))
    return "\n".join([*answer.texts, *answer.notes])


@pytest.mark.parametrize("how", [{}, {"shares_seeds": False}, {"sd": 0}, {"replicates": 1}])
@pytest.mark.parametrize(
    ("mean", "shape"),
    [
        (lambda a: 2 * a, "rises"),
        (lambda a: 20 * (a < 4), "falls"),
        (lambda a: 3 * min(a, 5), "rises"),
        (lambda a: -((a - 3) ** 2), "peaks"),
        (lambda a: 4 * abs(a - 6), "dips"),
        (lambda a: 9 * math.sin(a * math.pi / 4), "differs"),
    ],
)
def test_shape_of_a_curve(mean, shape, how):
    found = effects(noisy(mean, LINE[::-1], **how))["a"]
    assert found["shape"] == shape
    assert (found["p_holm"] is None) == ("sd" in how or "replicates" in how)


@pytest.mark.parametrize("seed", range(5))
def test_hump_among_means_that_span_powers_of_ten_is_no_rise(seed):
    rng, means = np.random.default_rng(seed), [1, 50, 150, 170, 140, 45]
    runs = runs_of(lambda _, a: means[a] * rng.exponential(), grid(a=range(6)), 25)
    assert "rises" not in said(runs)


@pytest.mark.parametrize("scale", [1e-200, 1e200])
def test_units_change_nothing(scale):
    usual, scaled = (effects(noisy(lambda a, b, s=s: s * a * b, SQUARE, s)) for s in (1, scale))
    assert scaled["ab"]["p"] == pytest.approx(usual["ab"]["p"])
    assert scaled["a"]["share"] == pytest.approx(usual["a"]["share"])


@pytest.mark.parametrize("shares_seeds", [True, False])
def test_two_values_get_the_t_test(shares_seeds):
    runs = noisy(lambda a: a, grid(a=[0, 1]), 1, shares_seeds=shares_seeds)
    low, high = np.reshape(runs.values("y"), (2, 5))
    test = (
        stats.ttest_rel(low, high) if shares_seeds else stats.ttest_ind(low, high, equal_var=False)
    )
    assert effects(runs)["a"]["p"] == pytest.approx(test.pvalue)


def test_shares_are_those_of_an_analysis_of_variance():
    runs = noisy(lambda a, b: a * b, SQUARE, 1)
    table = pd.DataFrame(point.config["parameters"] for point in runs.point).assign(**runs.metrics)
    a, b, cells = (
        table.groupby([*by]).y.transform("mean").var() / table.y.var() for by in ("a", "b", "ab")
    )
    assert [each["share"] for each in effects(runs).values()] == pytest.approx(
        [a, b, cells - a - b]
    )


@pytest.mark.parametrize("third", [0.5, 2])
def test_third_value_on_a_line_strengthens_a_finding(third):
    rng, gains = np.random.default_rng(1), []
    for _ in range(15):
        runs = runs_of(lambda _, a: 4 * a + rng.normal(), grid(a=[0, 1, third]))
        gains.append(effects(runs[:10])["a"]["p"] / effects(runs)["a"]["p"])
    assert np.median(gains) > 1


def test_none_needs_evidence():
    assert effects(noisy(lambda a: 100, LINE))["a"]["shape"] == "none"
    assert effects(noisy(lambda a: 100, LINE, 30))["a"]["shape"] == "unclear"
    hidden = noisy(lambda a, b, c: 100 + 50 * a * b * c, grid(a=[-1, 1], b=[-1, 1], c=[-1, 1]))
    assert "no relevant" not in said(hidden)


def test_small_counts_that_agree_are_still_tested():
    runs = runs_of(lambda k, a: {"other": k, "y": 4 + (a == 2)}, grid(a=range(3)), 3)
    (effect,) = (each for each in report_of(runs).sweep.effects if each.metric == "y")
    assert effect.p > 0.001
    assert not effect.is_plain


def test_holes_pass_no_effect_on():
    def mean(a, b, c):
        return None if a > 1 and c == 1 and b else 10 * a * b

    runs = noisy(mean, grid(a=range(4), b=range(3), c=[0, 1])[1:])
    assert findings(runs) == {"a": "rises", "b": "rises", "ab": "differs"}
    failed, *_ = said(runs).splitlines()
    assert failed.startswith("20 of 115 runs failed, at 4 points with a 2 to 3, b 1 to 2, c 1")
    assert "not run" not in said(runs)  # nobody has planned that point


def test_opposite_effects_are_both_named():
    runs = noisy(
        lambda a, kind: 10 + a * (1 if kind == "up" else -2),
        grid(a=range(4), kind=["up", "down"]),
        0,
    )
    assert (
        "falls with a where kind is down (from 10 at a 0 to 4 at 3), "
        "but rises with a where kind is up (from 10 at a 0 to 13 at 3)" in said(runs)
    )


def curve(*means, **options):
    return noisy(lambda a: means[a], grid(a=range(len(means))), **options)


@pytest.mark.parametrize(
    ("runs", "words"),
    [
        (
            curve(0, 0, 0, 100, 100, 100, sd=0, replicates=1),
            "rises with a (from 0 at a 0 through 0 at 2 and 100 at 3 to 100 at 5",
        ),
        (curve(0, 2, 37, 100, 37, 2, 0, sd=0, replicates=1), "peaks near a 3"),
        (curve(10, 3, 1, 4, 30, 1000), "dips near a 2"),
        (curve(0, 3, 6, 4, 9, 12, sd=0, replicates=1), "rises overall with a"),
        (
            curve(math.inf, math.inf, 5, 5, sd=0),
            "10 of 20 runs have no finite value, at 2 points with a 0 to 1",
        ),
        (
            curve(100, 100, 100, 1000)[:-4],
            "at a 3. The table shows it, but the findings leave it out\nno clear effect",
        ),
        (
            noisy(lambda a, b: 50 + a * (30 if b == "x" else -3), grid(a=range(4), b="xyz")),
            "but falls with a where b is y or z",
        ),
        (noisy(lambda a, b: None if b else a, SQUARE), "too few points to show an effect of b"),
        (
            noisy(lambda a, b: b, [{"a": a, "b": 100 - 2 * a} for a in range(20)]),
            "also differ in b",
        ),
        (
            noisy(
                lambda a, b: a * b, [p for p in grid(a=range(5), b=range(5)) if sum(p.values()) < 5]
            ),
            "rises with a where b is 1 to 3",
        ),
        (
            noisy(lambda a, b: 10 * (a == b), grid(a="uv", b="uv"), 0),
            "where b is u (10 for u and 0 for v) and where b is v (0 for u and 10 for v)",
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_awkward_sweep_gets_a_true_sentence(runs, words):
    assert words in said(runs)


def test_setting_that_one_choice_lacks():
    points = [{"liars": "none"}, *grid(liars=["shy", "bold"], share=[1, 2, 3])]
    runs = noisy(lambda liars, share=0: share * (2 if liars == "bold" else 1), points)
    assert findings(runs) == {"liars": "differs", "share": "rises", "liarsshare": "differs"}


def test_derived_value_is_no_factor():
    runs = noisy(lambda width: width, grid(width=[1, 2, 3]))
    for point in runs.points.values():
        point.config["parameters"]["n"] = point.config["parameters"]["width"] ** 2
    assert findings(runs) == {"width": "rises"}


def test_quiet_end_of_a_curve_is_evidence():
    luck = [0.2, 0.3, 0.5, 1, 6]
    runs = runs_of(
        lambda k, load: luck[k] ** (load**9) * load / (1 - load),
        grid(load=[0.5, 0.6, 0.8, 0.9, 0.99]),
    )
    assert effects(runs)["load"]["shape"] == "rises"


def test_two_outcomes_get_their_shares():
    size = {0.5: 0, 1: 0, 2: 797, 3: 940}
    runs = runs_of(lambda k, r0: 1 + k % 3 + size[r0] * (k >= 12 / r0), grid(r0=size), 12)
    assert (
        "at r0 2, 50 % of runs give about 2 and 50 % about 799. No run exceeds 400 up to r0 1"
        in said(runs)
    )
    few = [[1, 2, 1, 4, 9], [1, 2, 1, 292, 271], [1, 2, 1, 383, 332], [1, 2, 1, 405, 358]]
    assert "60 % of runs give about 1" in said(runs_of(lambda k, a: few[a][k], grid(a=range(4))))
    assert "bimodal" not in said(runs_of(lambda k, a: 3 + k % 2, LINE, 12))
    assert "bimodal" not in said(noisy(lambda a: 100 * (a > 4), LINE))


def test_named_metrics_come_in_the_order_of_the_question():
    runs = runs_of(lambda k, a: {"happy": 50 * (a > 7) + k, "count": 9 * a + k}, LINE)
    first, second, third, *_ = said(runs, metrics=("count:lower", "happy")).splitlines()
    assert first.startswith("count rises")
    assert second.startswith("a-0 has the lowest")
    assert third.startswith("happy rises")


def test_names_two_points_and_a_baseline_get_verdicts():
    runs = noisy(lambda a: a, grid(a=range(3)))
    named = [
        record("xyz"[r.point.index], r.replicate, r.metrics, config=r.point.config)
        for r in rows_of(runs)
    ]
    assert report_of(runs, with_verdicts=True).is_sweep
    for own, baseline in ((named, None), (runs[:10], None), (runs, "a-1")):
        assert "is higher in y" in said(own, with_verdicts=True, baseline=baseline)


def test_ishigami_on_a_latin_hypercube():
    sample = (2 * stats.qmc.LatinHypercube(4, seed=1).random(100) - 1) * math.pi
    points = [dict(zip("abcd", row, strict=True)) for row in sample.tolist()]
    runs = runs_of(
        lambda _, a, b, c, d: math.sin(a) * (1 + 0.1 * c**4) + 7 * math.sin(b) ** 2, points, 1
    )
    (found,) = report_of(runs, is_sampled=True).sweep.responses
    shares = {"".join(effect.factors): effect.share for effect in found.shown}
    assert shares == pytest.approx({"a": 0.314, "b": 0.442, "ac": 0.244}, abs=0.1)  # Sobol' indices
    assert 0.9 < found.fit < 1


@pytest.mark.parametrize(
    ("base", "more", "is_fact"),
    [
        ([0.1, 0.7, 0.4], 60, True),
        ([0, 1, 1], 60, True),
        ([2, 3, 3], 1, False),
        ([0.1, 0.7], 60, False),
    ],
)
def test_same_difference_in_every_pair(base, more, is_fact):
    runs = [*records("one", y=base), *records("three", y=np.add(base, more))]
    assert (f"{more} more in every run" in said(runs, with_verdicts=True)) == is_fact


@pytest.mark.parametrize("shape", WITHOUT_EFFECT | WITH_EFFECT)
def test_rates_of_false_and_missed_effects(shape):
    expect_promised_rates(shape, 10, slack=0.15)


@pytest.mark.parametrize(("slopes", "level"), [([1, 5, 10], 2), ([1, 10, 5], 1), ([10, 5, 1], 0)])
def test_steepest_curve_is_named(slopes, level):
    runs = noisy(lambda a, b: a * slopes[b], SQUARE, sd=0)
    assert f"most where b is {level} (from 0 at a 0 to 30 at 3) and least" in said(runs)


def test_noise_that_grows_with_the_mean_hides_no_effect_among_many_outcomes():
    rng = np.random.default_rng(1)
    delays = {a: rng.exponential(5**a, 30) for a in (1, 2, 3)}

    def model(replicate, a):
        return {"delay": delays[a][replicate]} | {f"other_{k}": rng.random() for k in range(12)}

    answer = answer_of(report_of(runs_of(model, grid(a=delays), 30)))
    assert answer.texts[0].startswith("delay rises with a")


def test_skewed_points_that_lie_apart_by_chance_get_no_finding():
    rng = np.random.default_rng(1)
    sweeps = (runs_of(lambda _, a: rng.lognormal(0, 1.5), grid(a=range(30)), 4) for _ in range(20))
    assert sum(bool(findings(runs)) for runs in sweeps) <= 2
