"""Resolve the entries of `y`, compute their values for each run, and describe them."""

from __future__ import annotations

import math
from collections.abc import Callable, Container, Mapping, Sequence
from typing import TYPE_CHECKING

import numpy as np
import pandas as pd

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.figures.tables.table import Entry
from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.measurements import per_measurement
from quorumlab.sim_core.results.outcomes.expressions import expect_named, with_expressions
from quorumlab.sim_core.results.outcomes.formulas import (
    expect_one_length,
    is_length_a_parameter,
    is_length_ambiguous,
    is_numeric_setting,
    with_formulas,
)
from quorumlab.sim_core.results.records.categories import category_names, shares_of_category
from quorumlab.sim_core.results.records.record import (
    RunRecord,
    meanings_of,
    metric_names,
    with_metrics,
)
from quorumlab.sim_core.results.records.state_counts import count_names
from quorumlab.sim_core.runs.points.derived import overlap
from quorumlab.sim_core.settings.metrics.arithmetic import (
    Formula,
    FormulaError,
    Undefined,
    parse_formula,
)
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.text.messages import expect_known

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.store import Ledger


def entries_of(name: str, runs: Sequence[RunRecord]) -> list[Entry]:
    """Return the entries of a `y`. A category or a state of agents stands for all its values."""
    if name in category_names(runs):
        names = shares_of_category(runs, name)
    else:
        counts = count_names(runs)
        names = [
            metric
            for metric in metric_names(runs)
            if metric in counts and metric.startswith(f"{name}.")
        ]
    return [Entry(metric, metric[len(name) + 1 :]) for metric in names] or [Entry(name, name)]


def category_of(entries: Sequence[Entry], runs: Sequence[RunRecord]) -> str | None:
    """Return the category of which all entries are shares, such as `winner` for `winner=red`."""
    for name in category_names(runs):
        if all(
            entry.name.startswith(f"{name}=") and entry.name[len(name) + 1 :][:1] != "="
            for entry in entries
        ):
            return name
    return None


def with_rest(
    runs: Sequence[RunRecord], entries: Sequence[Entry], category: str, labels: Container[str]
) -> tuple[Sequence[RunRecord], list[Entry]]:
    """Return the runs and entries, extended by the share of runs that match none of the entries.

    Without that share, one win in ten games would fill half of a bar whose other games had no
    winner.

    Args:
        runs: The runs, which get a metric for each possible new entry.
        entries: The entries for the values of the category.
        category: The name of the category.
        labels: The points that are drawn. An entry is added only if it occurs in their runs.
    """
    is_complete = {*shares_of_category(runs, category)} <= {entry.name for entry in entries}
    taken = {entry.words for entry in entries}
    words = ["a number", "no value"] if is_complete else ["other"]
    rest = [
        Entry(f"{category} is {word}", f"({word})" if word in taken else word, is_rest=True)
        for word in words
    ]

    def shares(run: RunRecord) -> dict[str, float | None]:
        named = [run.metrics.get(entry.name) for entry in entries]
        if None in named:  # the run has failed, or has not kept its string
            return {entry.name: None for entry in rest} if run.metrics else {}
        is_number = is_complete and run.metrics.get(category) is not None
        rest_entry = rest[0] if is_number else rest[-1]
        return {entry.name: float(entry is rest_entry and not any(named)) for entry in rest}

    extended_runs = with_metrics(runs, shares)
    drawn = [run for run in extended_runs if run.label in labels]
    return extended_runs, [
        *entries,
        *(entry for entry in rest if any(run.metrics.get(entry.name) for run in drawn)),
    ]


def formula_of(text: str, known: Container[str]) -> Formula:
    """Return the formula of a `y`. A known name is taken whole, whatever its characters.

    Raises:
        UserError: The formula cannot be parsed.
    """
    try:
        return Formula(text, (text,)) if text in known else parse_formula(text)
    except FormulaError as error:
        raise UserError(f"cannot read {text!r}: {error}") from error


def evaluated(formula: Formula, operands: Mapping[str, Values], shape: tuple[int, ...]) -> Values:
    """Evaluate a formula on arrays that broadcast to `shape`. Undefined values are NaN."""
    if formula.only_operand is not None:
        return np.broadcast_to(operands[formula.only_operand], shape)

    def value(*row: float) -> float:
        try:
            return formula.evaluate(dict(zip(operands, row, strict=True)).get)
        except Undefined:
            return math.nan

    if not operands:
        return np.full(shape, value())
    columns = np.broadcast_arrays(*operands.values())
    values = np.fromiter(
        map(value, *(column.ravel().tolist() for column in columns), strict=True), float
    )
    return np.broadcast_to(values.reshape(columns[0].shape), shape)


def with_values(
    runs: Sequence[RunRecord], names: Sequence[str], ledger: Ledger | None
) -> Sequence[RunRecord]:
    """Return the runs with a metric for each name. Another program's table has no ledger.

    Raises:
        UserError: An operand is neither a result nor a numeric setting.
    """
    expect_one_length(runs, {*names} - {*metric_names(runs)})
    if ledger is not None:
        runs = with_expressions(ledger, runs, names)
    known = metric_names(runs)
    formulas = {name: formula_of(name, known) for name in names if name not in known}
    if not formulas:
        return runs
    operands = [operand for formula in formulas.values() for operand in formula.operands]
    results = [name for name in operands if not is_numeric_setting(runs, name)]
    if ledger is not None:
        runs = with_expressions(ledger, runs, results)
        expect_named(ledger, runs, results)
    expect_known("metric", results, metric_names(runs))
    return with_formulas(runs, formulas)


def is_fixed_setting(name: str, runs: Sequence[RunRecord]) -> bool:
    """Return whether a name is a numeric setting that is not drawn, and so is fixed per point."""
    drawn = {key for run in runs[:1] for key in run.drawn or ()}
    return is_numeric_setting(runs, name) and not overlap([name, f"parameters.{name}"], drawn)


def is_theory(name: str, runs: Sequence[RunRecord]) -> bool:
    """Return whether a name, which the runs do not have yet, is a formula of the parameters alone."""
    known = metric_names(runs)
    if name in known or any(name.startswith(f"{category}=") for category in category_names(runs)):
        return False
    formula = formula_of(name, known)
    results = set(known)
    if any(map(is_length_a_parameter, runs[:1])):
        results.discard(LENGTH)
    elif any(map(is_length_ambiguous, runs[:1])):
        results.add(LENGTH)  # `with_values` refuses it
    return all(each not in results and is_fixed_setting(each, runs) for each in formula.operands)


def values_of(runs: Sequence[RunRecord], metric: str) -> pd.DataFrame:
    """Return the columns `label` and `value`, with a row per run, or per measurement that runs share."""
    runs = per_measurement(runs, metric)
    values = np.array([run.metrics.get(metric) for run in runs], dtype=float)
    return pd.DataFrame({"label": [run.label for run in runs], "value": values})


def what_it_is(name: str, runs: Sequence[RunRecord], is_last_value: Callable[[str], bool]) -> str:
    """Return a note that explains a name, such as `peak = max(ill)`, or an empty string."""
    definition = meanings_of(runs).defined.get(name)
    metric = name if definition is None else definition.formula
    is_last = is_last_value(metric)
    words = f"{metric} at the last step" if is_last else metric
    return f"{name} = {words}" if metric != name else words if is_last else ""
