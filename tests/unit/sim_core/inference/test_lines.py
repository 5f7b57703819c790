"""Points that are no full grid get claims only along their lines."""

import numpy as np
import pytest

from quorumlab.sim_core.answers.answer import answer_of
from tests.support.statistics.claims import rates
from tests.support.statistics.sweeps import grid, report_of, runs_of


def said(mean, points, replicates=4, **question):
    rng = np.random.default_rng(1)
    runs = runs_of(lambda _, **point: mean(**point) + rng.normal(0, 0.05), points, replicates)
    answer = answer_of(report_of(runs, **question))
    return "\n".join([*answer.texts, *answer.notes])


def test_claims_hold_on_unions_of_grids_and_no_strong_effect_is_missed():
    found = rates(12, 10_000, has_parts=True)
    assert found["with a claim"] >= 10
    assert found["false answers"] <= 1
    assert not found["false: missed"]


def test_option_of_some_choices_keeps_no_choice_from_being_compared():
    capped = grid(rule=["full", "equal"], cap=[1000], clients=[1, 2])
    points = [*grid(rule=["constant"], clients=[1, 2]), *capped]
    levels = {"constant": 5, "full": 8, "equal": 9}
    text = said(lambda rule, **_: levels[rule], points)
    assert "5 for constant" in text
    assert "cap" not in text


def test_control_bends_no_curve_and_nothing_is_missing():
    points = [*grid(size=[1, 2, 3, 4], tries=[1, 2, 3]), {"size": 60, "tries": 0}]
    text = said(lambda size, tries: 10 * size + 0 * tries, points)
    assert text.startswith("y rises with size")
    assert " to 40 at 4)" in text
    assert "y is 600 at size-60_tries-0. The claims about factors leave out that point" in text
    assert "not run" not in text


def test_each_factor_around_a_base_gets_its_shape():
    base = {"water": 1, "feed": 1, "fence": 1}
    points = [base, *(base | {name: value} for name in base for value in (0, 2, 3, 4, 5, 6))]
    text = said(lambda water, feed, fence: 10 - (water - 3) ** 2 + 2 * feed + 0 * fence, points)
    assert "rises with feed" in text
    assert "peaks near water 3" in text
    assert "effect of fence" in text


def test_grids_that_cannot_be_compared_are_no_one_curve():
    points = [*grid(x=[1, 2, 3], mode=[0]), *grid(x=[4, 5, 6], mode=[1])]
    points = [point | {"load": load} for point in points for load in (1, 2)]
    text = said(lambda x, mode, load: load + (10 - x if mode else x), points)
    assert "rises with x where mode is 0" in text
    assert "falls with x where mode is 1" in text
    assert "peaks" not in text
    assert "To learn the effect of mode, add a point" in text


@pytest.mark.parametrize("replicates", [1, 3])
def test_many_factors_around_a_base_need_no_table_of_all_combinations(replicates):
    base = {f"f{k}": 1 for k in range(25)}
    points = [base, *(base | {name: value} for name in base for value in (0, 2))]
    text = said(lambda **point: 30 * point["f7"], points, replicates)
    assert text.startswith("y rises with f7")


def test_algorithm_with_a_grid_of_its_own_keeps_its_effect():
    points = [
        *grid(algo="a", opt=["sgd", "adam"], n=[1, 2, 3]),
        *grid(algo="b", opt=[None], n=[1, 2, 3]),
    ]
    text = said(lambda algo, n, **_: n + 100 * (algo == "b"), points)
    assert "differs with algo" in text
    assert "differs with opt" not in text


def test_control_beside_a_sample_is_left_out_of_the_regression():
    values = np.random.default_rng(2).uniform(1, 5, (20, 2)).tolist()
    points = [*({"a": a, "b": b, "c": 0} for a, b in values), {"a": 1, "b": 1, "c": 30}]
    text = said(lambda a, b, c: 10 * a + b**2 - 5 * c, points)
    assert "rises with a" in text
    assert "y is -139 at a-1_b-1_c-30. The claims about factors leave out that point" in text
