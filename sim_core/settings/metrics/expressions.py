"""Expressions that turn a run's series into one number, such as `max(ill)` or `mean(ill[200:])`.

An `Expression` is a function of one series. It can have a *window* of steps, written like a slice,
and a *condition*, as in `first(ill>100)`. A `Threshold` compares the finished number, as in
`max(ill)>100`, and gives 1 or 0. These few forms are parsed by patterns and not as Python, because
the name of a series may contain spaces, brackets or operators.

A run can stop before its *horizon*, which is the number of steps that was planned. Without a window,
an expression covers the steps that the run has taken. A window names the same steps for all runs, so
a run that has stopped counts with its final value there. This run stops after three of five steps:

>>> dead = [0, 1, 5]
>>> [parse_expression(text).evaluate(dead, horizon=5) for text in ("mean(dead)", "mean(dead[0:])")]
[2.0, 3.2]

A list that a function returns has no horizon, and its items may be events. Its window is a slice:

>>> [parse_expression(text).evaluate(dead) for text in ("mean(dead[0:5])", "mean(dead[3:])")]
[2.0, None]

`missing(NAME)` is the only expression that outcomes needed. All others are undefined for a run
without a value, so none could count such runs.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Container
from dataclasses import dataclass
from itertools import accumulate
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

Floats = NDArray[np.float64]
RUN_LENGTH = "run.length"
"""The number of steps, also for a model that has a parameter `length`."""
LENGTH = "length"
"""The number of steps until a run stopped. It belongs to the run, not to one series."""
OF_VALUES: dict[str, Callable[[Floats], Any]] = {
    "max": np.max,
    "min": np.min,
    "first": lambda values: values[0],
    "last": lambda values: values[-1],
}
OF_STEPS: dict[str, Callable[[Floats], Any]] = {"argmax": np.argmax, "argmin": np.argmin}
FUNCTIONS = ("max", "min", "mean", "median", "sum", "std", "first", "last", *OF_STEPS)
PERCENTILE = r"p\d\d?(?:\.\d+)?"
AT = "at"
"""The function of `NAME[STEP]`."""
MISSING = "missing"
"""`missing(NAME)` is 1 for a run without a finite value of a metric or expression, and else 0."""
MAX_STEP = 10**8 - 1
"""The largest number in a window."""
OPERATORS: dict[str, np.ufunc] = {
    "<=": np.less_equal,
    ">=": np.greater_equal,
    "==": np.equal,
    "!=": np.not_equal,
    "<": np.less,
    ">": np.greater,
}
NUMBER = r"[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?"
ANY_FUNCTION = "|".join([*FUNCTIONS, PERCENTILE])
CALL = re.compile(rf"({ANY_FUNCTION})\((.+)\)", re.DOTALL)
AT_STEP = re.compile(r"(.+)\[ *(-?\d{1,8}) *\]", re.DOTALL)
CONDITION = re.compile(rf"(.+?)({'|'.join(OPERATORS)}) *({NUMBER}) *", re.DOTALL)
WINDOW = re.compile(r"(.+)\[ *(-?\d{1,8})? *: *(-?\d{1,8})? *\] *", re.DOTALL)
OVER = re.compile(r"(.+), *over *= *(.+?) *", re.DOTALL)
IN_GROUP = re.compile(r"(.+?)\[([^][=]+)=(.*)\]", re.DOTALL)
"""A metric of those rows of a table that have a value in a column: `money.mean[side=east]`."""
FORMS = (
    f"Write FUNCTION(NAME), FUNCTION(NAME[START:STOP]) or FUNCTION(NAME>NUMBER) with one of "
    f"{', '.join(FUNCTIONS)} or p95; NAME[STEP]; or any of these followed by >NUMBER"
)


@dataclass(frozen=True)
class Expression:
    """A function of one series, or of a condition on it, over all steps or a window of them."""

    function: str
    series: str
    window: tuple[int | None, int | None] | None = None
    """First step, and the step after the last. Negative numbers count from the horizon."""
    condition: tuple[str, float] | None = None
    """Operator and number."""
    clock: str | None = None
    """For `mean(present, over=time)`, the series with the time from which each value holds."""

    @property
    def is_step(self) -> bool:
        """Whether the result is the number of a step."""
        is_search = self.condition is not None and self.function in ("first", "last")
        return is_search or self.function in OF_STEPS

    def evaluate(
        self, values: ArrayLike, *, steps: ArrayLike | None = None, horizon: int | None = None
    ) -> float | None:
        """Return the value for one run, or None if it is undefined.

        Args:
            values: The series `[n]` until the run stopped. Steps with NaN are left out.
            steps: Their ascending numbers `[n]`; by default 0, 1, 2 and so on.
            horizon: The step after the last of a run that does not stop early, if there is one.

        >>> parse_expression("first(ill>1)").evaluate([1, 2, 3, 0])
        1.0
        >>> parse_expression("mean(dead[1:])").evaluate([0, 1, 5], horizon=5)
        4.0
        """
        series = np.asarray(values, dtype=np.float64)
        at = np.arange(len(series)) if steps is None else np.asarray(steps)
        is_defined = ~np.isnan(series)
        if not is_defined.any():
            return None
        length = int(at[-1]) + 1
        if self.function == AT:
            step, stop = self._bounds(length, horizon)
            if stop <= 0:  # it counts back to before the first step
                return None
            found = (
                series[is_defined][-1:] if length <= step < (horizon or 0) else series[at == step]
            )
            return float(found[0]) if len(found) and not np.isnan(found[0]) else None
        series = series[is_defined]
        at = at[is_defined]
        counts = np.ones(len(series))
        if self.window is not None:
            start, stop = self._bounds(length, horizon)
            later, n_times = _ends(_later_steps(at, max(length, start), stop))
            is_inside = (start <= at) & (at < stop)
            series = np.concatenate([series[is_inside], np.full(len(later), series[-1])])
            counts = np.concatenate([counts[is_inside], n_times])
            at = np.concatenate([at[is_inside], later])
        return self._reduce(series, at, counts)

    def over_time(self, values: Floats, times: Floats) -> float | None:
        """Return the mean of a series in which each value holds until the next time, or else None.

        >>> mean = parse_expression("mean(present, over=time)")
        >>> mean.over_time(np.array([0.0, 4.0, 9.0]), np.array([0.0, 3.0, 4.0]))
        1.0
        """
        if len(values) != len(times):
            return None
        rows = slice(*(self.window or (None,)))
        is_defined = ~np.isnan(values[rows]) & ~np.isnan(times[rows])
        durations = np.diff(times[rows][is_defined])
        if not durations.sum() > 0 or (durations < 0).any():
            return None
        held = values[rows][is_defined][:-1]
        return self._reduce(held, np.arange(len(held)), durations)

    def carries_forward(self, length: int, horizon: int | None = None) -> bool:
        """Return whether the window uses the final state of a run for steps after it stopped."""
        if self.window is None:
            return False
        start, stop = self._bounds(length, horizon)
        return stop > max(start, length)

    def _bounds(self, length: int, horizon: int | None) -> tuple[int, int]:
        start, stop = self.window or (None, None)
        end = max(length, horizon or 0)
        first = max(0, end + start) if start and start < 0 else start or 0
        if stop is None:
            return first, end
        return first, end + stop if stop < 0 else min(stop, end)

    def _reduce(self, series: Floats, at: NDArray[Any], counts: Floats) -> float | None:
        """Apply the function to values at steps, each of which stands for `counts` equal ones."""
        if self.condition is not None:
            operator, number = self.condition
            holds = OPERATORS[operator](series, number)
            if self.is_step and not holds.any():
                return None
            series = at[holds] if self.function in ("first", "last") else holds.astype(np.float64)
        if not len(series):
            return None
        if self.function in OF_STEPS:
            return float(at[OF_STEPS[self.function](series)])
        with np.errstate(over="ignore", invalid="ignore"):  # infinities are values
            if self.function in OF_VALUES:
                found = float(OF_VALUES[self.function](series))
            elif self.function == "median" or self.function[0] == "p":
                level = 50 if self.function == "median" else float(self.function[1:])
                found = _percentile(np.repeat(series, counts.astype(int)), level)
            elif self.function == "std":
                found = _standard_deviation(series, counts)
            else:
                divisor = counts.sum() if self.function == "mean" else 1.0
                found = float(np.sum(series * counts) / divisor)
                if not math.isfinite(found):  # the sum may overflow where the mean does not
                    found = float(np.sum(series / divisor * counts))
        return None if math.isnan(found) else found


def _percentile(series: Floats, level: float) -> float:
    """Return a percentile as NumPy does, which however gives NaN beside an infinite value.

    >>> [_percentile(np.array([2.0, 40.0, np.inf]), level) for level in (25, 50, 75)]
    [21.0, 40.0, inf]
    """
    with np.errstate(all="ignore"):
        found = float(np.percentile(series, level))
    if not math.isnan(found):
        return found
    below = float(np.percentile(series, level, method="lower"))
    above = float(np.percentile(series, level, method="higher"))
    return below if below == above else below + above


def _standard_deviation(series: Floats, counts: Floats) -> float:
    """Return the sample's standard deviation, as pandas does.

    >>> _standard_deviation(np.array([1.0, 4.0]), np.array([1.0, 3.0]))
    1.5
    """
    n = counts.sum()
    if n < 2:
        return math.nan
    deviations = series - np.sum(series * counts) / n
    return math.sqrt(np.sum(deviations**2 * counts) / (n - 1))


def _later_steps(at: NDArray[Any], start: int, stop: int) -> range:
    """Return the steps from `start` to `stop - 1` at which a series would have been recorded."""
    if start >= stop:  # the usual case, in which the run has not stopped early
        return range(0)
    every = max(1, int(np.median(np.diff(at)))) if len(at) > 1 else 1
    return range(start + (int(at[-1]) - start) % every, stop, every)


def _ends(steps: range) -> tuple[list[int], list[int]]:
    """Return the first and last step, and how many each stands for. A window may have millions.

    >>> _ends(range(10, 100, 10))
    ([10, 90], [8, 1])
    """
    if len(steps) < 2:
        return list(steps), [1] * len(steps)
    return [steps[0], steps[-1]], [len(steps) - 1, 1]


class Threshold(NamedTuple):
    """Whether a metric of a run passes a number, or is `MISSING`: 1 if so, and 0 if not."""

    metric: str
    """A name or an expression."""
    operator: str
    number: float

    def evaluate(self, value: float | None) -> float | None:
        """Return the value for a run, given that of its metric."""
        if self.operator == MISSING:
            return float(value is None or not math.isfinite(value))
        if value is None or math.isnan(value):
            return None
        return float(OPERATORS[self.operator](value, self.number))


def parse_threshold(text: str) -> Threshold | None:
    """Return the threshold in a text, or None if it is not one.

    >>> parse_threshold("max(ill) > 200"), parse_threshold("sum(ill>200)")
    (Threshold(metric='max(ill)', operator='>', number=200.0), None)
    """
    if lacking := re.fullmatch(rf"{MISSING}\((.+)\)", text, re.DOTALL):
        return Threshold(_name(lacking[1]), MISSING, math.nan)
    found = CONDITION.fullmatch(text)
    return Threshold(_name(found[1]), found[2], float(found[3])) if found else None


def in_group(metric: str, column: str, value: str) -> str:
    """Return the name of a metric within a group, see `IN_GROUP`."""
    return f"{metric}[{column}={value}]"


def is_malformed(text: str) -> bool:
    """Return whether a text starts as an expression does, but cannot be one.

    >>> [is_malformed(t) for t in ("max(ill", "max(ill)/2", "max(a)+max(b)", "max(ill)", "P(x>5)")]
    [True, True, True, False, False]
    """
    threshold = parse_threshold(text)
    if threshold is not None:
        text = threshold.metric
    grouped = IN_GROUP.fullmatch(text)
    if grouped is not None:
        text = grouped[1]
    if not re.match(rf"\s*({ANY_FUNCTION})\(", text):
        return False
    depths = list(accumulate((sign == "(") - (sign == ")") for sign in text))
    if depths[-1] or text.count("[") != text.count("]"):
        return True
    end = depths.index(0, text.index("("))
    return end == text.index("(") + 1 or bool(re.match(r"\s*[-+*/^<>=]", text[end + 1 :]))


def parse_expression(text: str, known: Container[str] = ()) -> Expression | None:
    """Return the expression in a text, or None if it is not one.

    A name in `known` is taken whole, even if it looks like a window or a condition.

    >>> parse_expression("first(ill[10:] > 100)")
    Expression(function='first', series='ill', window=(10, None), condition=('>', 100.0), clock=None)
    >>> parse_expression("max(age>65)", ["age>65"]).series, parse_expression("P(wait>5)")
    ('age>65', None)
    """
    call = CALL.fullmatch(text.strip())
    if call is None:
        if (found := AT_STEP.fullmatch(text.strip())) is None:
            return None
        step = int(found[2])
        return Expression(AT, _name(found[1]), (step, step + 1 or None))
    function, name = call.groups()
    window = None
    condition = None
    clock = None

    def is_name(part: str) -> bool:
        return part in known or part.strip() in known

    if function == "mean" and not is_name(name) and (found := OVER.fullmatch(name)):
        name, clock = found.groups()
    if not is_name(name) and (found := CONDITION.fullmatch(name)):
        name = found[1]
        condition = (found[2], float(found[3]))
    if not is_name(name) and (found := WINDOW.fullmatch(name)):
        start, stop = (None if part is None else int(part) for part in found.group(2, 3))
        name = found[1]
        window = (start, stop)
    name = name if name in known else _name(name)
    return Expression(function, name, window, condition, clock and _name(clock))


def _name(text: str) -> str:
    """Return the name in a part of an expression. It may stand in backticks, as in a formula.

    >>> _name(" `per-capita` ")
    'per-capita'
    """
    quoted = re.fullmatch(r"`([^`]+)`", text.strip())
    return quoted[1] if quoted else text.strip()
