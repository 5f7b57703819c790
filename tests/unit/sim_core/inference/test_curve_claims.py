"""A sentence describes the curves of its figure, and quotes their means."""

import math

import numpy as np
import pytest

from quorumlab.sim_core.answers.answer import answer_of
from quorumlab.sim_core.answers.comparisons.tradeoffs import of_tradeoff
from quorumlab.sim_core.answers.names import PLAIN
from quorumlab.sim_core.inference.verdicts import SmallestEffect
from tests.support.statistics.claims import rates
from tests.support.statistics.sweeps import grid, report_of, report_with_figure, runs_of

FIVE = range(1, 6)


def texts(formula, sd, figure, *, replicates=5, metrics=(), **levels):
    rng = np.random.default_rng(1)

    def model(_, **point):
        return formula(**point) + rng.normal(0, sd)

    runs = runs_of(model, grid(**levels), replicates)
    return answer_of(report_with_figure(runs, figure, metrics=metrics)).texts


def sentence(formula, sd=1.0, **levels):
    """Return the sentence on a figure with the first factor as x, and the others as colours."""
    x, *colors = levels
    return texts(formula, sd, {"x": x, "color": colors}, **levels)[0]


def test_claims_hold_on_drawn_surfaces():
    found = rates(25)
    assert found["false answers"] <= 2
    assert not found["false: number"]
    assert found["with a claim"] >= 0.95 * found["with an effect"]
    assert min(found[f"claims: {kind}"] for kind in ("direction", "turn", "bend")) >= 3


@pytest.mark.parametrize(
    ("formula", "means"),
    [
        (lambda x: 10 * x, "from 10 at x 1 to 200 at 20"),
        (lambda x: 100 + x, "from 101 at x 1 to 120 at 20"),
        (lambda x: 10 * min(x, 8), "from 10 at x 1 through 80 at 8 to 80 at 20, level from x 8 on"),
        (
            lambda x: 5 + 90 * (x > 10),
            "from 5 at x 1 through 5 at 10 and 95 at 11 to 95 at 20, level from x 11 on",
        ),
    ],
    ids=["line", "flat line", "saturation", "jump"],
)
def test_rising_curves_of_different_shapes_read_differently(formula, means):
    assert sentence(formula, 0, x=range(1, 21)) == f"y rises with x ({means})"


def test_noise_leaves_level_unsaid():
    assert "level" not in sentence(lambda x: 10 * min(x, 8), 15, x=range(1, 21))


def test_curve_that_keeps_halving_is_not_level():
    assert "level" not in sentence(lambda x: 64 / 2**x, 0, x=range(7))


def test_bends_are_judged_on_the_scale_of_the_axis():
    def said(log):
        return texts(lambda x: math.log10(x), 0, {"x": "x", "log": log}, x=[1, 10, 100, 1000])[0]

    assert said("x") == "y rises with x (from 0 at x 1 to 3 at 1000)"
    assert "through 1 at 10 and 2 at 100" in said("none")


@pytest.mark.parametrize(("sign", "verb"), [(1, "peaks"), (-1, "dips")])
def test_turn_that_moves_gets_its_first_and_last_place(sign, verb):
    def profit(stock, demand):
        return -4 * sign * (stock - demand) ** 2

    found = sentence(profit, 0.1, stock=range(7), demand=[2, 3, 4])
    assert found.startswith(f"y {verb} near stock 2 where demand is 2 (")
    assert ") and near stock 4 where demand is 4 (" in found


def test_switch():
    found = sentence(lambda dose, on: 50 + 10 * dose * on, 0, dose=FIVE, on=[False, True])
    assert found == (
        "y differs with on, most where dose is 5 (50 for false and 100 for true); "
        "it rises with dose where on is true (from 60 at dose 1 to 100 at 5), but is level elsewhere"
    )


def test_groups_with_different_shapes():
    def health(dose, age):
        return 30 - 5 * (dose - 3) ** 2 if age == 60 else 6 * dose

    assert sentence(health, 0, dose=FIVE, age=[20, 40, 60]).startswith(
        "y rises with dose where age is 20 or 40 (for age 20, from 6 at dose 1 to 30 at 5), but "
        "peaks near dose 3 where age is 60 (from 10 at dose 1 up to 30 at 3, then down to 10 at 5);"
    )


def test_largest_effect_comes_first_although_it_is_a_colour():
    def crop(water, site):
        return {1: 104, 2: 100, 3: 130}[site] + water * (5 if site == 2 else -3)

    first, second = sentence(crop, 0, water=[0, 1], site=[1, 2, 3]).split("; ")
    assert first == (
        "y varies with site, most where water is 0 "
        "(from 104 at site 1 down to 100 at 2, then up to 130 at 3)"
    )
    assert second.startswith(
        "it rises with water where site is 2 (from 100.0 at water 0 to 105.0 at 1)"
    )


def test_factor_that_the_figure_averages_over_is_named_without_numbers():
    (found,) = texts(lambda a, b: a + 10 * b, 0, {"x": "a"}, a=FIVE, b=[0, 1, 2])
    assert found == (
        "y rises with b on average; it rises with a (from 11 at a 1 to 15 at 5). "
        "The numbers are means over b"
    )


def test_average_over_unlike_curves_says_so():
    (found,) = texts(lambda a, b: a * b, 0, {"x": "a"}, a=FIVE, b=[-1, 5])
    assert "rises with a on average (from 2 at a 1 to 10 at 5)" in found


def test_unlike_curves_are_quoted_and_not_their_mean():
    ends = {"p": 1.05, "q": 1.06, "r": 1.19}
    found = sentence(lambda a, b: 1 + a * (ends[b] - 1), 0, a=[0, 1], b="pqr")
    assert found.startswith(
        "y rises with a, most where b is r (from 1 at a 0 to 1.19 at 1) and least where b is p (from 1"
    )


def test_each_curve_gets_its_best_place():
    def cost(batch, load):  # lowest at the root of the load
        return batch + load / batch

    figure = {"x": "batch", "color": "load"}
    said = texts(cost, 0.05, figure, metrics=("y:lower",), batch=[1, 2, 4, 8, 16], load=[4, 16, 64])
    assert said[1] == (
        "y is lowest at batch 2 where load is 4, at batch 4 where load is 16, "
        "and at batch 8 where load is 64"
    )
    assert len(said) == 3


def test_best_place_names_the_values_that_are_as_good():
    figure = {"x": "a", "color": "b"}
    said = texts(
        lambda a, b: b - abs(a - 2.5), 0.01, figure, metrics=("y:higher",), a=FIVE, b=[1, 2]
    )
    assert said[1] == "y is highest at a 2 or 3 where b is 1 or 2"


def best_places(model, figure=None):
    runs = runs_of(lambda k, a, b: model(a, b), grid(a=FIVE, b=[0, 1]))
    report = report_with_figure(runs, figure or {"x": "a", "color": "b"}, metrics=("y:lower",))
    return [text for text in answer_of(report).texts if "is lowest" in text]


def test_falling_curves_get_their_best_place_unless_it_is_their_end():
    assert best_places(lambda a, b: 100 / a + b) == []
    assert best_places(lambda a, b: [100, 50, 10, 11, 13][a - 1] + b) == [
        "y is lowest at a 3 where b is 0 or 1"
    ]


def test_curve_of_a_slice_gets_its_own_best_place():
    figure = {"x": "a", "where": {"b": 1}}
    assert best_places(lambda a, b: (a - 2 - b) ** 2 + b, figure) == [
        "where b is 1, y is lowest at a 3"
    ]


def test_level_curve_has_no_best_place():
    assert best_places(lambda a, b: 10 + b * (a - 2) ** 2) == [
        "y is lowest at no clear value of a where b is 0, and at a 2 where b is 1"
    ]


def test_best_place_says_that_a_better_point_may_have_failed():
    (found,) = best_places(lambda a, b: None if b and a > 2 else (a - 4) ** 2 + b)
    assert found.endswith("at a 2 where b is 1, among the points with a finite mean")


def test_effects_that_cancel_in_the_figure_are_not_quoted_from_its_noise():
    (found,) = texts(lambda a, b: 50 + 5 * a * b, 0.1, {"x": "a"}, a=FIVE, b=[-1, 1])
    assert found == "y rises with b on average; it depends on a in a way that changes with b"


def test_horizontal_axis_is_described_although_four_factors_are_stronger():
    def total(a, b, c, d, e, f):
        return a + 10 * (b + 2 * (c + d + e + f))

    found, *_ = texts(total, 0, {"x": "a"}, a=[0, 1, 2], **dict.fromkeys("bcdef", (0, 1)))
    assert "with a (from 45.0 at a 0 to 47.0 at 2); it also depends on b" in found


def test_zero_on_a_logarithmic_axis_does_not_make_steep_curves_flat():
    rates = [[0.3, 0.2, 0.1, 0.05, 0], [4e-3, 1e-4, 1e-5, 1e-6, 1e-7]]
    runs = runs_of(lambda _, a, b: rates[b][a], grid(a=range(5), b=[0, 1]))
    figure = {"x": "a", "color": "b", "log": "y"}
    report = report_with_figure(runs, figure, smallest=SmallestEffect(absolute={"y": 0.01}))
    found = answer_of(report).texts[0]
    assert "falls with a, by the largest difference where b is 0" in found
    assert "level" not in found


def test_single_runs_are_described_and_said_once_to_be_untested():
    runs = runs_of(lambda _, a, b: a**2 + b, grid(a=[1, 2, 3], b=[0, 1]), 1)
    answer = answer_of(report_of(runs, metrics=("y:lower",)))
    assert answer.texts[0].startswith("y rises with a, for example where b is 0 (from 1 at a 1 ")
    assert [text for text in (*answer.texts, *answer.notes) if "test" in text] == [
        "With one run for each point, nothing was tested."
    ]


def test_events_are_not_said_to_be_normal():
    runs = runs_of(lambda k, a: float(k < 2 * a), grid(a=range(5)), 8)
    answer = answer_of(report_of(runs))
    assert "rises with a" in answer.texts[0]
    assert not any("normal" in note for note in answer.notes)


def test_powers_of_ten_count_by_their_ratios():
    loss, rng = (
        {1e-5: 0.9, 1e-4: 0.5, 1e-3: 0.3, 0.01: 0.35, 0.1: 2.3, 1: 4e6},
        np.random.default_rng(1),
    )
    runs = runs_of(lambda _, rate: loss[rate] * rng.normal(1, 0.03), grid(rate=loss))
    assert answer_of(report_of(runs)).texts[0].startswith("y dips near rate 0.001")


def test_curves_whose_noise_hides_their_shapes_get_that_of_their_mean():
    found = sentence(lambda a, b: 2 * a, 5, a=FIVE, b=range(6))
    assert found.startswith(("y rises with a on average, ", "y rises overall with a on average, "))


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
    assert found.startswith("y rises with beds (from 5 at beds 5 ")
    assert found.endswith(" to 20 at inf, level from beds 20 on)")


def test_three_factors_that_interact_only_together():
    def crossed(x, a, b):
        return 2 * x + 6 * (x - 3) * (1 if a == b else -1)

    found = sentence(crossed, x=FIVE, a=[False, True], b=[False, True])
    assert found.startswith("y varies with x, most where ")


def test_values_with_the_same_shape_need_not_be_neighbours():
    found = sentence(lambda x, b: 9 * (x - 3) * (-1 if b == 3 else 1), 0, x=FIVE, b=[1, 2, 3, 4])
    assert "where b is 1, 2 or 4 (for b 1, from -18 at x 1 to 18 at 5), but falls with x" in found


def test_lone_survivors_have_no_shape():
    def model(k, x):
        return {"y": math.nan if k else {1: 9.0, 2: 5.1, 3: 1.0, 4: 5.0, 5: 9.2}[x]}

    assert not report_of(runs_of(model, grid(x=FIVE))).sweep.responses[0].shown
