"""Reduce a table with a row per step to a value per run. Steps are never replicates."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.tables import layouts
from quorumlab.sim_core.analysis.tables.cells import Cells
from quorumlab.sim_core.analysis.tables.layouts import Layout, named
from quorumlab.sim_core.analysis.tables.numbers import numbers_of
from quorumlab.sim_core.analysis.tables.roles import Request, Roles
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.metrics.expressions import LENGTH, parse_expression
from quorumlab.sim_core.text.messages import listed


class Reduced(NamedTuple):
    """A row per run."""

    rows: pd.DataFrame
    values: dict[str, list[float]]
    """By metric; NaN is undefined."""
    notes: list[str]
    warnings: list[str]


def reduce_steps(cells: Cells, layout: Layout, roles: Roles, request: Request) -> Reduced:
    """Return the runs of a table with the values of their metrics.

    Raises:
        UserError: a metric is unknown or not numeric, or steps cannot be assigned to runs.
    """
    step = cells.columns([request.step])[0] if request.step else _step_column(cells, roles)
    steps = [step, *named(layouts.STEPS, cells.names)]
    metrics = request.metrics or [m for m in roles.metrics if m not in steps]
    if not metrics:
        raise UserError(
            f"the table has no numeric column to compare among: {listed(cells.names)}. Name one with --metric"
        )
    if step is not None:
        return _of_steps(cells, layout, roles, step, metrics)
    warnings = _check_independence(cells, roles, request)
    for metric in metrics:
        if not cells.find(metric) and parse_expression(metric):
            raise UserError(f"{metric} needs a row per step. If the table has that, pass --step")
    columns = {metric: cells.frame[cells.columns([metric])[0]] for metric in metrics}
    values = {m: numbers_of(column, cells.decimal).tolist() for m, column in columns.items()}
    return Reduced(cells.frame, values, [], warnings)


def _step_column(cells: Cells, roles: Roles) -> str | None:
    """Return the column that orders the rows of a run, if runs have several."""
    frame, keys = cells.frame, [*roles.points, *roles.runs]
    if not roles.runs or not frame.duplicated(keys).any():
        return None
    free = [name for name in cells.numeric if name not in keys]
    counters = [name for name in named(layouts.COUNTERS, free) if _counts(cells, name, keys)]
    return next(iter([*named(layouts.STEPS, free), *counters]), None)


def _counts(cells: Cells, name: str, keys: list[str]) -> bool:
    """Return whether a column starts alike in all groups of rows, and mostly rises evenly."""
    values = pd.to_numeric(cells.frame[name].str.replace(",", "."), errors="coerce")
    groups = values.groupby(cells.frame.groupby(keys).ngroup().to_numpy())
    gaps = np.diff(np.unique(values[np.isfinite(values)]))
    if not len(gaps) or groups.min().nunique() > 1:
        return False
    return bool(groups.nunique().min() > len(gaps) or np.isclose(gaps, gaps[0]).mean() > 0.8)


def _check_independence(cells: Cells, roles: Roles, request: Request) -> list[str]:
    """Refuse rows that are evidently steps of unknown runs, and warn of those that may be."""
    asked = [*roles.points, *map(cells.find, request.metrics)]
    free = named(layouts.STEPS, roles.seeds) if roles.runs else cells.numeric
    for name in named(f"{layouts.STEPS}|{layouts.COUNTERS}", free):
        is_step = bool(named(layouts.STEPS, [name]))
        if name in asked or cells.frame.groupby(roles.points)[name].nunique().max() < 2:
            continue
        counts = _counts(cells, name, roles.points)
        if counts and not roles.runs and (is_step or not request.points):
            raise UserError(
                f"column {name!r} suggests several rows per run, and steps are not replicates. "
                f"Pass the columns that identify a run as --seed, or --step {name} if each point "
                f"is one run. If each row is an independent run, rename {name!r} to 'run'"
            )
        if counts or is_step:
            warning = (
                f"each row counts as an independent run. If {name!r} counts the steps of a run, "
                f"the verdicts are wrong: pass --step {name}"
            )
            return [warning]
    return []


def _of_steps(
    cells: Cells, layout: Layout, roles: Roles, step: str, metrics: Sequence[str]
) -> Reduced:
    frame, agent = cells.frame.drop_duplicates(), named(layout.agent, cells.names)
    keys = [*roles.points, *(name for name in roles.runs if name != step)]
    at = numbers_of(frame[step], cells.decimal).to_numpy()
    if not np.isfinite(at).all():
        row = frame.index[int(np.isfinite(at).argmin())]
        raise UserError(f"column {step!r} has no value in row {row}: fill it in, or remove the row")
    _expect_one_row(frame, [*keys, step, *agent])
    run = frame.groupby(keys, sort=False).ngroup().to_numpy()
    last = pd.Series(at).groupby(run).idxmax().to_numpy(dtype=np.int64)
    ends, is_last = at[last], at == at[last][run]
    span = f"{ends.min():g}" + (f" to {ends.max():g}" if ends.max() > ends.min() else "")
    notes = [f"{len(frame):,} rows are steps of {len(last):,} runs"]
    values: dict[str, list[float]] = {}
    for metric in metrics:
        expression = None if cells.find(metric) else parse_expression(metric, cells.names)
        if metric == LENGTH and not cells.find(metric):
            values[metric] = ends.tolist()
            continue
        (name,) = cells.columns([expression.series if expression else metric])
        used = np.full(len(frame), True) if expression else is_last
        groups = numbers_of(frame[name][used], cells.decimal).groupby([run[used], at[used]])
        if agent and groups.nunique().max() > 1:
            notes.append(f"{name} is the mean over agents")
        if expression is None:
            notes.append(f"values are those of each run's last {step} ({span})")
            values[metric] = groups.mean().tolist()
            continue
        horizon = int(ends.max()) + 1
        found = [
            expression.evaluate(own, steps=own.index.get_level_values(1), horizon=horizon)
            for _, own in groups.mean().groupby(level=0)
        ]
        values[metric] = np.array(found, dtype=np.float64).tolist()
        if expression.carries_forward(int(ends.min()) + 1, horizon):
            notes.append(f"in {metric}, runs that stopped early keep their last value")
    return Reduced(frame.iloc[last], values, list(dict.fromkeys(notes)), [])


def _expect_one_row(frame: pd.DataFrame, keys: list[str]) -> None:
    repeated = frame[frame.duplicated(keys, keep=False)]
    if len(repeated):
        both = repeated[repeated.groupby(keys, sort=False).ngroup() == 0].iloc[:2]
        raise clash(both, f"have the same {listed(keys)}")


def clash(both: pd.DataFrame, what: str) -> UserError:
    """Return the error for two rows that claim to be the same run."""
    differing = [name for name in both.columns if both[name].nunique() > 1]
    return UserError(
        f"data rows {both.index[0]} and {both.index[1]} {what}. They differ in: "
        f"{listed(differing) or 'nothing'}. If one of these columns is a setting, add it to "
        "--point, separated by a comma. If it tells replicates apart, add it to --seed. If it "
        "counts steps, pass it as --step. Otherwise remove one row"
    )
