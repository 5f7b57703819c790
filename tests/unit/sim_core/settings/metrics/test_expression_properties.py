"""Expressions against Python's own slices and functions."""

from __future__ import annotations

import operator
import tracemalloc
from statistics import fmean, median, stdev

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.settings.metrics.expressions import FUNCTIONS, Expression, parse_expression

COMPARISONS = {"<": operator.lt, ">=": operator.ge, "==": operator.eq, "!=": operator.ne}
BOUNDS = st.none() | st.integers(-25, 25)
CONDITIONS = st.none() | st.tuples(st.sampled_from(list(COMPARISONS)), st.integers(-3, 3))


def reference(
    function: str, rows: list[tuple[int, int]], condition: tuple[str, int] | None
) -> float | None:
    """Return a function of steps with their values."""
    if condition is not None:
        rows = [(step, int(COMPARISONS[condition[0]](value, condition[1]))) for step, value in rows]
        hits = [step for step, holds in rows if holds]
        if function in ("first", "last", "argmax", "argmin") and not hits:
            return None
        if function in ("first", "last"):
            return hits[0 if function == "first" else -1]
    if not rows:
        return None
    steps, values = zip(*rows, strict=True)
    return {
        "max": max(values),
        "min": min(values),
        "mean": fmean(values),
        "median": median(values),
        "sum": sum(values),
        "std": stdev(values) if len(values) > 1 else None,
        "first": values[0],
        "last": values[-1],
        "argmax": steps[values.index(max(values))],
        "argmin": steps[values.index(min(values))],
    }[function]


@settings(max_examples=4 * settings().max_examples)
@given(
    st.sampled_from(FUNCTIONS),
    st.lists(st.integers(-3, 3), min_size=1, max_size=20),
    st.tuples(BOUNDS, BOUNDS),
    CONDITIONS,
)
def test_window_is_a_slice_of_the_run_with_its_last_value_repeated(
    function: str,
    values: list[int],
    window: tuple[int | None, int | None],
    condition: tuple[str, int] | None,
) -> None:
    bounds = ":".join("" if bound is None else str(bound) for bound in window)
    expression = parse_expression(f"{function}(x[{bounds}]{''.join(map(str, condition or ()))})")
    assert expression == Expression(function, "x", window, condition)
    rows = list(enumerate(values + values[-1:] * (20 - len(values))))[slice(*window)]
    expected = reference(function, rows, condition)
    assert expression.evaluate(values, horizon=20) == pytest.approx(expected)


@given(st.sampled_from(FUNCTIONS), st.text("ab1 <>=[]:()-.\n", min_size=1))
def test_known_name_is_taken_whole(function: str, name: str) -> None:
    assert parse_expression(f"{function}({name})", [name]) == Expression(function, name)


def test_long_window_needs_no_memory_for_its_steps() -> None:
    expression = Expression("sum", "x", (None, 99_999_999))
    tracemalloc.start()
    try:
        assert expression.evaluate([1, 2], horizon=10**8) == 1 + 2 * 99_999_998
        assert tracemalloc.get_traced_memory()[1] < 10 * 2**20
    finally:
        tracemalloc.stop()
