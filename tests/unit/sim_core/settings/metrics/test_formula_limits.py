"""A formula that is too large, or whose value is, says so."""

import math

import pytest

from quorumlab.sim_core.settings.metrics.arithmetic import FormulaError, Undefined, parse_formula


@pytest.mark.parametrize(
    ("text", "words"),
    [("a" * 1001, "at most 1,000 characters"), ("a" + "+a" * 151, "too many operations")],
    ids=["characters", "operations"],
)
def test_long_formula_is_refused(text, words):
    with pytest.raises(FormulaError, match=words):
        parse_formula(text)


@pytest.mark.parametrize(
    ("text", "value", "words"),
    [("a - a", math.inf, "an operation on infinity"), ("a * a", 1e200, "a number is too large")],
)
def test_overflow_has_no_value(text, value, words):
    with pytest.raises(Undefined, match=words):
        parse_formula(text).evaluate(lambda _: value)


@pytest.mark.parametrize("text", ["round(a)", "round(a, 1)", "ceil(a / 7)", "floor(a)", "a // 7"])
@pytest.mark.parametrize("value", [math.inf, -math.inf])
def test_rounding_keeps_an_infinite_value(text, value):
    assert parse_formula(text).evaluate(lambda _: value) == value
