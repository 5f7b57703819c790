"""Formulas give what Python gives, and are never executed by it."""

import math
import random

import pytest

from quorumlab.sim_core.settings.metrics.arithmetic import FormulaError, Undefined, parse_formula

VALUES = {"a": 3, "b.c": 0.5, "zero": 0, "max(ill[2:])": 40, "per-capita": 8, "two words": 7}


def value(text):
    return parse_formula(text).evaluate(VALUES.get)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("1 + 2 * a", 7),
        ("-a ** 2", -9),
        ("2 ^ a ^ 2", 512),
        ("2 ** -1", 0.5),
        ("10 - a - 2", 5),
        ("7 // 2 + 7 % 2", 4),
        ("1e-1 * 10", 1.0),
        ("max(ill[2:]) / `per-capita`", 5.0),
        ("max(a, two words, 1) - min(a, b.c)", 6.5),
        ("round(sqrt(2), 2) + floor(b.c) + abs(-1)", 2.41),
        ("(a > 2) + (a == 2)", 1),
        ("log(8, 2) * exp(0)", 3.0),
    ],
)
def test_value_and_its_type(text, expected):
    assert value(text) == pytest.approx(expected)
    assert type(value(text)) is type(expected)


def drawn(rng, depth):
    if not depth:
        return rng.choice(["a", "2", "0.5", "7", "-3"])
    text = f"{drawn(rng, depth - 1)} {rng.choice('+-*/%')} {drawn(rng, rng.randrange(depth))}"
    return f"({text})" if rng.random() < 0.4 else text


def test_precedence_is_that_of_python():
    rng = random.Random(1)
    for text in (drawn(rng, 4) for _ in range(300)):
        try:
            expected = eval(text, {"a": 3})
        except ZeroDivisionError:
            with pytest.raises(Undefined):
                value(text)
        else:
            assert math.isclose(value(text), expected), text


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("a / zero", "division by zero"),
        ("log(zero)", "has no value"),
        ("(-8) ** 0.5", "has no value"),
        ("9 ** 9 ** 9", "too large"),
        ("unknown + 1", "unknown has no value"),
    ],
)
def test_undefined_formula_says_why(text, reason):
    with pytest.raises(Undefined, match=reason):
        value(text)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a +", "a number or a name at the end"),
        ("(a + 1", "closing parenthesis"),
        ("1 < a < 5", "an operator at '< 5'"),
        ("sqrt(1, 2)", "cannot take 2 arguments"),
        ("`a", "between two backticks"),
        ("(" * 99 + "1" + ")" * 99, "nested too deeply"),
    ],
)
def test_unreadable_formula_says_where(text, message):
    with pytest.raises(FormulaError, match=message):
        parse_formula(text)


def test_call_of_another_function_is_only_a_name():
    assert parse_formula("print('x') + 1").operands == ("print('x')",)
