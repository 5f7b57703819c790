"""Expressions over a series, against values that are worked out by hand."""

from math import inf, nan

import pytest

from quorumlab.sim_core.settings.metrics.expressions import parse_expression

WAVE = [1, 2, 3, 3, 1, 2]  # stops after 6 of 10 steps


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("max(x)", 3),
        ("min(x)", 1),
        ("mean(x)", 2),
        ("sum( x )", 12),
        ("argmax(x)", 2),
        ("argmin(x[1:6])", 4),
        ("std(x[:1])", None),
        ("first(x>2)", 2),
        ("first(x >= 2)", 1),
        ("first(x[3:]==2)", 5),
        ("first(x>1e2)", None),
        ("argmax(x>100)", None),
        ("last(x>2)", 3),
        ("last(x[:3])", 3),
        ("sum(x>1)", 4),
        ("mean(x!=3)", 4 / 6),
        ("sum(x[3:3])", 0),
        ("mean(x[3:3])", None),
        ("sum(x[10:])", 0),
        ("x[10]", None),
    ],
)
@pytest.mark.parametrize("after_end", [None, "unknown", "last", "zero"])
def test_value_of_a_run_that_stopped_early(text, expected, after_end):
    assert parse_expression(text).evaluate(WAVE, after_end=after_end, planned_end=9) == expected


@pytest.mark.parametrize(
    ("text", "recorded", "last", "zero"),
    [
        ("sum(x[:])", 12, 20, 12),
        ("mean(x[4:])", 3 / 2, 11 / 6, 3 / 6),
        ("sum(x[8:500])", 0, 4, 0),
        ("sum(x[-3:])", 6, 6, 0),
        ("mean(x[-2:])", 3 / 2, 2, 0),
        ("sum(x[:-8])", 0, 3, 3),
        ("argmin(x[1:])", 4, 4, 6),
        ("last(x[:]<3)", 5, 9, 9),
        ("x[7]", None, 2, 0),
        ("x[-1]", 2, 2, 0),
    ],
)
def test_window_goes_on_after_the_end_only_by_a_rule(text, recorded, last, zero):
    for rule, expected in {None: recorded, "unknown": recorded, "last": last, "zero": zero}.items():
        assert parse_expression(text).evaluate(WAVE, after_end=rule, planned_end=9) == expected


@pytest.mark.parametrize(
    ("text", "values", "expected"),
    [
        ("mean(x)", [1, nan, 3], 2),
        ("argmax(x)", [nan, 1, 3], 2),
        ("sum(x)", [nan], None),
        ("sum(x)", [], None),
        ("max(x)", [1, inf], inf),
        ("median(x)", [1, inf, 8], 8),
        ("median(x)", [1, inf], inf),
        ("median(x)", [-inf, inf], None),
        ("p90(x)", [1, inf, inf], inf),
        ("p10(x)", [-inf, 1, 2], -inf),
        ("sum(x)", [-inf, inf], None),
        ("mean(x)", [1e308, 1e308], 1e308),
        ("mean(x[5:])", [1, 2], None),
        ("sum(x[0:4])", [1, 2], 3),
    ],
)
def test_gaps_extremes_and_series_without_a_horizon(text, values, expected):
    assert parse_expression(text).evaluate(values) == expected


def test_a_sparse_series_is_carried_forward_at_its_own_pace():
    window = parse_expression("mean(x[10:])")
    found = window.evaluate([9, 1, 5], [0, 10, 20], after_end="last", planned_end=40)
    assert found == (1 + 5 + 5 + 5) / 4


@pytest.mark.parametrize("name", ["time [s]", "P(wait>5)", "age>65", "x[1:2]", "max(x)", " a "])
def test_any_known_name_can_be_the_series(name):
    for text in (f"max({name})", f"mean({name}[2:])", f"first({name}>-1.5)"):
        assert parse_expression(text, [name]).series == name


@pytest.mark.parametrize("text", ["x", "max()", "max(x", "max(x)+1", "print(x)"])
def test_other_texts_are_not_expressions(text):
    assert parse_expression(text) is None
