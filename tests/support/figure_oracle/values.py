"""What an entry of `y` is in each run: at the end, at each step, or at each time of a clock.

The functions return arrays `[n_seeds, n_times]`, with NaN where a run has no value.
"""

import re

import numpy as np

from tests.support.figure_oracle.models import CLOCK, SOMETIMES_INFINITE
from tests.support.figure_oracle.studies import LEVELS

NAME = re.compile(r"(?:max|each)\([\w.]+\)|[a-z_][\w.]*(?:=\w+)?")
MAX_EVENT_TIMES = 20_000


def results_in(formula):
    """Return the names in a formula that need a run."""
    return [name for name in NAME.findall(formula) if name not in (*LEVELS, "step")]


def is_binary(formula):
    return formula == "hit" or "=" in formula


def _evaluate(formula, look_up):
    """Return a formula's value, or NaN where it divides by 0."""
    code = NAME.sub(lambda name: f"look_up({name[0]!r})", formula)
    with np.errstate(all="ignore"):
        value = eval(code, {"look_up": lambda name: np.asarray(look_up(name), dtype=float)})
    return np.where(np.isfinite(value) | (formula in SOMETIMES_INFINITE), value, np.nan)


def _final(run, name):
    if name.startswith("max("):
        return max(run[name[4:-1]])
    if "=" in name:
        category, value = name.split("=")
        return run[category] == value
    return run[name][-1] if isinstance(run[name], list) else run[name]


def _course(run, name, x, times):
    """On a clock, all names come from the run's latest row, the clock too."""
    series = run[name]
    if x == "step":
        return [series[min(step, len(series) - 1)] for step in times]
    return np.array(series)[np.searchsorted(run[CLOCK], times, side="right") - 1]


def values_of(cell, formula, x=None, times=None, *, is_cut=True):
    """Return a formula's values in a cell. A formula of settings has one row, even without runs.

    With `is_cut`, the values on a clock are those of the times at which the cell has a mean.
    """
    n_times = 1 if times is None else len(times)

    def in_run(run):
        def look_up(name):
            if name in cell.parameters:
                return cell.parameters[name]
            if name == "step":
                return times
            return _final(run, name) if times is None else _course(run, name, x, times)

        return np.broadcast_to(_evaluate(formula, look_up), n_times)

    if not results_in(formula):
        return np.array([in_run(None)])
    values = np.array([in_run(run) if run else np.full(n_times, np.nan) for run in cell.runs])
    return (
        np.where(_is_logged(cell, np.array(times)), values, np.nan)
        if x == CLOCK and is_cut
        else values
    )


def items_of(cell, formula):
    """Return the values of a formula with `each`, as an array for each run that has any."""

    def in_run(run):
        values = _evaluate(formula, lambda name: cell.parameters.get(name, run.get(name[5:-1])))
        return values[~np.isnan(values)]

    return [items for items in map(in_run, filter(None, cell.runs)) if len(items)]


def _is_logged(cell, times):
    """A point's curve begins when all its runs have had an event, and ends with the first log."""
    clocks = [run[CLOCK] for run in cell.runs if run] or [[np.nan]]
    return (times >= max(each[0] for each in clocks)) & (times <= min(each[-1] for each in clocks))


def logged_times(cell):
    return {time for run in cell.runs if run for time in run[CLOCK]}


def times_of(cells, formula, description):
    """Return the steps or times at which an entry of `y` has a mean."""
    runs = [run for cell in cells for run in cell.runs if run]
    if description.x == "step":
        names = results_in(formula) or results_in(" + ".join(description.y))
        return list(range(max((len(run[name]) for run in runs for name in names), default=0)))
    times = sorted({time for run in runs for time in run[CLOCK]})
    if len(times) <= MAX_EVENT_TIMES:
        return times
    return np.linspace(times[0], times[-1], MAX_EVENT_TIMES).tolist()


def entry_of(result):
    """Return the entry of a figure of shares that a run's result counts for."""
    if isinstance(result, str):
        return result
    return "no value" if result is None else "a number"
