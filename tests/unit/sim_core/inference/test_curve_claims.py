"""A sweep says only what holds at every value of the other factors."""

import math

import numpy as np
import pytest

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.comparisons.tradeoffs import of_tradeoff
from quorumlab.sim_core.answers.names import PLAIN
from tests.support.statistics.claims import rates
from tests.support.statistics.sweeps import grid, report_of, runs_of

FIVE = range(1, 6)


def sentence(formula, sd=1.0, **levels):
    rng = np.random.default_rng(1)
    runs = runs_of(lambda _, **point: formula(**point) + rng.normal(0, sd), grid(**levels))
    return answer_of(report_of(runs)).texts[0]


def test_claims_hold_on_drawn_surfaces():
    found = rates(40)
    assert found["false answers"] <= 2
    assert found["with a claim"] >= 0.95 * found["with an effect"]
    assert found["claims: where"] > 10


@pytest.mark.parametrize(("sign", "most"), [(1, "highest"), (-1, "lowest")])
def test_ridge_gets_its_top_and_no_direction(sign, most):
    def profit(stock, demand):
        return sign * (3 * (stock + demand) - 4 * (stock - demand) ** 2)

    assert sentence(profit, 0, stock=FIVE, demand=FIVE) == (
        f"y depends on demand and stock together; is {most} at stock 5, demand 5 ({30 * sign})"
    )


def test_switch():
    found = sentence(lambda dose, on: 50 + 10 * dose * on, dose=FIVE, on=[False, True])
    assert found.startswith("y rises with dose only where on is true")


def test_groups_with_different_shapes():
    def health(dose, age):
        return 30 - 5 * (dose - 3) ** 2 if age == 60 else 6 * dose

    assert sentence(health, 0, dose=FIVE, age=[20, 40, 60]) == (
        "y rises with dose where age is 20 or 40 (6 to 30), "
        "but peaks near dose 3 where age is 60 (up from 10 to 30, then down to 10)"
    )


def test_each_rule_has_a_parameter_of_its_own():
    def score(rule, alpha, beta):
        return 10 + 2 * alpha if rule == "a" else 20 - 3 * beta

    assert set(sentence(score, 0, rule="ab", alpha=[1, 2, 3], beta=[1, 2, 3])[2:].split("; ")) == {
        "falls with beta only where rule is b (17 to 11)",
        "rises with alpha only where rule is a (12 to 16)",
    }


def test_powers_of_ten_count_by_their_ratios():
    loss, rng = (
        {1e-5: 0.9, 1e-4: 0.5, 1e-3: 0.3, 0.01: 0.35, 0.1: 2.3, 1: 4e6},
        np.random.default_rng(1),
    )
    runs = runs_of(lambda _, rate: loss[rate] * rng.normal(1, 0.03), grid(rate=loss))
    assert answer_of(report_of(runs)).texts[0].startswith("y dips near rate 0.001")


def test_means_of_one_extended_line_say_which_line():
    points = [*grid(a=[1, 2, 3], b=[1, 2, 3]), {"a": 0, "b": 3}]
    runs = runs_of(lambda _, a, b: 10 * a + b, points)
    assert answer_of(report_of(runs)).texts[0] == (
        "y rises with a (3 to 33 where b is 3); rises with b (21 to 23)"
    )


def test_claim_that_one_line_does_not_confirm_says_on_average():
    means = {1: [30, 20, 21, 10], 2: [30, 20, 21, 10], 3: [10, 10, 10, 11]}
    found = sentence(lambda a, b: means[b][a], 6, a=range(4), b=[1, 2, 3])
    assert found.startswith("y falls overall with a on average (")


def test_single_line_is_no_average():
    means = [0, 2, 3, 2.5, 1]
    found = sentence(lambda a, b: means[a] * (b == 1) + 2 * b, a=range(5), b=[1, 2])
    assert found.startswith("y varies with a at least where b is 1 (")


def test_one_point_that_dominates_all_others_is_named():
    rng = np.random.default_rng(1)

    def shop(_, speed, waste):
        return {"wait": speed + waste + rng.normal(0, 0.05), "price": 10 * speed + 3 * waste}

    runs = runs_of(shop, grid(speed=[1, 2, 3], waste=[0, 1, 2]))
    report = report_of(runs, metrics=("wait:lower", "price:lower"), with_verdicts=True)
    assert of_tradeoff(report.tradeoff, PLAIN)[0].claim == (
        "on average, every point except speed-1_waste-0 is dominated in wait and price"
    )


def test_sweep_names_the_points_that_trade_and_not_one_of_many_dominated():
    rng = np.random.default_rng(1)

    def shop(_, speed, waste):
        return {"wait": 12 / speed + waste + rng.normal(0, 0.05), "price": 10 * speed}

    runs = runs_of(shop, grid(speed=[1, 2, 3], waste=[0, 1, 2]))
    report = report_of(runs, metrics=("wait:lower", "price:lower"), with_verdicts=True)
    assert answer_of(report).texts[-1] == (
        "speed-3_waste-0, speed-2_waste-0 and speed-1_waste-0 trade wait against price"
    )


def test_large_setback_is_no_rise():
    rng, means = np.random.default_rng(3), np.array([0, 60, 160, 120, 100, 95, 90])
    for _ in range(10):
        runs = runs_of(lambda _, a: means[a] + rng.normal(0, 25), grid(a=range(7)))
        assert "rises" not in answer_of(report_of(runs)).texts[0]


def test_infinity_is_the_largest_value():
    found = sentence(lambda beds: min(beds, 20), 0, beds=[10, math.inf, 5, 20, 100])
    assert found == "y rises with beds (5 to 20)"


def test_three_factors_that_interact_only_together():
    def crossed(x, a, b):
        return 2 * x + 6 * (x - 3) * (1 if a == b else -1)

    found = sentence(crossed, x=FIVE, a=[False, True], b=[False, True])
    assert found.startswith(("y rises with x on average", "y rises overall with x"))


def test_values_with_the_same_shape_need_not_be_neighbours():
    found = sentence(lambda x, b: 9 * (x - 3) * (-1 if b == 3 else 1), 0, x=FIVE, b=[1, 2, 3, 4])
    assert "rises with x where b is 1, 2 or 4 (-18 to 18), but falls with x where b is 3" in found


def test_lone_survivors_have_no_shape():
    def model(k, x):
        return {"y": math.nan if k else {1: 9.0, 2: 5.1, 3: 1.0, 4: 5.0, 5: 9.2}[x]}

    assert not report_of(runs_of(model, grid(x=FIVE))).sweep.responses[0].shown


def test_interaction_names_the_number_first():
    runs = runs_of(lambda k, arm, x: k + 9 * x * (arm == "b"), grid(arm=["a", "b"], x=FIVE))
    assert [e.factors for e in report_of(runs).sweep.effects][-1] == ("x", "arm")
