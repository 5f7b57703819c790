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
        return np.nanmax(run[name[4:-1]])
    if "=" in name:
        category, value = name.split("=")
        return run[category] == value
    return run[name][-1] if isinstance(run[name], list) else run[name]


def _course(run, name, x, times, after_end):
    """On a clock, all names come from the run's latest row. The clock too, until the run ends."""
    series = run[name]
    later = {"last": series[-1], "zero": 0.0, "unknown": np.nan}[after_end]
    if x == "step":
        return [series[step] if step < len(series) else later for step in times]
    latest = np.r_[np.nan, series][np.searchsorted(run[CLOCK], times, side="right")]
    return np.where(np.array(times) > run[CLOCK][-1], times if name == CLOCK else later, latest)


def values_of(cell, formula, x=None, times=None):
    """Return a formula's values in a cell. A formula of settings has one row, even without runs."""
    n_times = 1 if times is None else len(times)

    def in_run(run):
        def look_up(name):
            if name in cell.parameters:
                return cell.parameters[name]
            if name == "step":
                return times
            return (
                _final(run, name) if times is None else _course(run, name, x, times, cell.after_end)
            )

        return np.broadcast_to(_evaluate(formula, look_up), n_times)

    if not results_in(formula):
        return np.array([in_run(None)])
    return np.array([in_run(run) if run else np.full(n_times, np.nan) for run in cell.runs])


def of_all_runs(values):
    """Return values without the times that any run lacks, since an estimate covers all runs."""
    return np.where(np.isnan(values).any(axis=0), np.nan, values)


def items_of(cell, formula):
    """Return the values of a formula with `each`, as an array for each run that has any."""

    def in_run(run):
        values = _evaluate(formula, lambda name: cell.parameters.get(name, run.get(name[5:-1])))
        return values[~np.isnan(values)]

    return [items for items in map(in_run, filter(None, cell.runs)) if len(items)]


def logged_times(cell):
    return {time for run in cell.runs if run for time in run[CLOCK]}


def times_of(cells, formula, description):
    """Return the steps or times at which an entry of `y` has a mean."""
    runs = [run for cell in cells for run in cell.runs if run]
    if description.x == "step":
        names = results_in(formula) or results_in(" + ".join(description.y))
        series = [run[name] for run in runs for name in names]
        first = int(all(np.isnan(each[0]) for each in series))
        return list(range(first, max(map(len, series), default=0)))
    times = sorted({time for run in runs for time in run[CLOCK]})
    if len(times) <= MAX_EVENT_TIMES:
        return times
    return np.linspace(times[0], times[-1], MAX_EVENT_TIMES).tolist()


def entry_of(result):
    """Return the entry of a figure of shares that a run's result counts for."""
    if isinstance(result, str):
        return result
    return "no value" if result is None else "a number"
