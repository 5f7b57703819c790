"""Expressions against Python's own slices and functions."""

from __future__ import annotations

import operator
import tracemalloc
from decimal import Decimal
from statistics import fmean, median, stdev

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.settings.metrics.expressions import FUNCTIONS, Expression, parse_expression

COMPARISONS = {"<": operator.lt, ">=": operator.ge, "==": operator.eq, "!=": operator.ne}
BOUNDS = st.none() | st.integers(-25, 25)
CONDITIONS = st.none() | st.tuples(st.sampled_from(list(COMPARISONS)), st.integers(-3, 3))
RULES = st.sampled_from([None, "unknown", "last", "zero"])
VALUES = st.lists(st.integers(-3, 3), min_size=1, max_size=20)


def reference(
    function: str, rows: list[tuple[float, int]], condition: tuple[str, int] | None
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
        return 0 if function == "sum" else None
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


def extended(values: list[int], after_end: str | None, length: int) -> list[int]:
    """Return a run's values with those that a rule adds."""
    later = {"last": values[-1:], "zero": [0]}.get(after_end or "", [])
    return values + later * (length - len(values))


def parsed(
    function: str, window: tuple[object, ...], condition: tuple[str, int] | None
) -> Expression:
    bounds = ":".join("" if bound is None else str(bound) for bound in window)
    return parse_expression(f"{function}(x[{bounds}]{''.join(map(str, condition or ()))})")


@settings(max_examples=4 * settings().max_examples)
@given(st.sampled_from(FUNCTIONS), VALUES, st.tuples(BOUNDS, BOUNDS), CONDITIONS, RULES)
def test_window_is_a_slice_of_the_run_and_of_what_holds_after_its_end(
    function: str,
    values: list[int],
    window: tuple[int | None, int | None],
    condition: tuple[str, int] | None,
    after_end: str | None,
) -> None:
    expression = parsed(function, window, condition)
    assert expression == Expression(function, "x", window, condition)
    rows = list(enumerate(extended(values, after_end, 20)))[slice(*window)]
    found = expression.evaluate(values, after_end=after_end, planned_end=19)
    assert found == pytest.approx(reference(function, rows, condition))


@settings(max_examples=4 * settings().max_examples)
@given(
    st.sampled_from(FUNCTIONS),
    VALUES.filter(lambda values: len(values) > 1),
    st.tuples(BOUNDS, BOUNDS.filter(lambda stop: stop is not None)),
    CONDITIONS,
    RULES,
    st.sampled_from(["7", "1", "0.25", "0.1", "0.3", "0.01"]).map(Decimal),
)
def test_window_on_a_regular_clock_is_the_slice_of_its_ticks(
    function: str,
    values: list[int],
    ticks: tuple[int | None, int],
    condition: tuple[str, int] | None,
    after_end: str | None,
    interval: Decimal,
) -> None:
    """A clock has no planned end, so a negative number counts back from the run's own."""
    times = [float(tick * interval) for tick in range(25)]
    window = tuple(None if tick is None else tick * interval for tick in ticks)
    start, stop = (max(0, len(values) + tick) if tick and tick < 0 else tick for tick in ticks)
    rows = list(zip(times, extended(values, after_end, 25), strict=False))[start:stop]
    expression = parsed(function, window, condition)
    found = expression.evaluate(values, times[: len(values)], after_end=after_end)
    assert found == pytest.approx(reference(function, rows, condition))


@given(
    st.sampled_from(FUNCTIONS),
    st.lists(st.tuples(st.integers(0, 20), st.integers(-3, 3)), min_size=1).map(sorted),
    st.tuples(BOUNDS, BOUNDS),
    CONDITIONS,
    st.sampled_from([None, "unknown"]),
)
def test_window_on_a_log_has_the_events_between_its_times(
    function: str,
    log: list[tuple[int, int]],
    window: tuple[int | None, int | None],
    condition: tuple[str, int] | None,
    after_end: str | None,
) -> None:
    times, values = zip(*log, strict=True)
    inside = range(times[-1] + 1)[slice(*window)]
    expected = reference(function, [row for row in log if row[0] in inside], condition)
    found = parsed(function, window, condition).evaluate(values, times, after_end=after_end)
    assert found == pytest.approx(expected)


@pytest.mark.parametrize("interval", [Decimal("0.1"), Decimal("0.3"), Decimal("0.01")], ids=str)
def test_rounding_of_a_clock_adds_no_place_to_a_window(interval: Decimal) -> None:
    for length in range(2, 25):
        run = [1] * length, [float(tick * interval) for tick in range(length)]
        for n in range(1, 25):
            windows = (0, n * interval), (n * interval, 2 * n * interval)
            sums = [parsed("sum", each, None).evaluate(*run, after_end="last") for each in windows]
            assert sums == [n, n]
            assert parsed("sum", (-n * interval, None), None).evaluate(*run) == min(n, length)


@given(st.sampled_from(FUNCTIONS), st.text("ab1 <>=[]:()-.\n", min_size=1))
def test_known_name_is_taken_whole(function: str, name: str) -> None:
    assert parse_expression(f"{function}({name})", [name]) == Expression(function, name)


def test_long_window_needs_no_memory_for_its_steps() -> None:
    expression = Expression("sum", "x", (None, 99_999_999))
    tracemalloc.start()
    try:
        found = expression.evaluate([1, 2], after_end="last", planned_end=10**8 - 1)
        assert found == 1 + 2 * 99_999_998
        assert tracemalloc.get_traced_memory()[1] < 10 * 2**20
    finally:
        tracemalloc.stop()
