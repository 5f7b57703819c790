"""Give each run the values that a figure draws, and say in words what these are."""

from __future__ import annotations

import statistics
from collections.abc import Container, Mapping, Sequence
from typing import TYPE_CHECKING

from quorumlab.sim_core.analysis.categories import category_names, shares_of_category
from quorumlab.sim_core.analysis.named_outcomes import is_numeric_setting, with_formulas
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names, with_metrics
from quorumlab.sim_core.analysis.series import expect_named, with_expressions
from quorumlab.sim_core.analysis.state_counts import count_names
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.metrics.arithmetic import Formula, FormulaError, parse_formula
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.messages import expect_known

if TYPE_CHECKING:
    from quorumlab.sim_core.ledger.store import Ledger


def entries_of(name: str, runs: Sequence[RunRecord]) -> list[str]:
    """Return the shares of a category, or the counts of a state of agents. Other names have none."""
    if name in category_names(runs):
        return shares_of_category(runs, name)
    counts = count_names(runs)
    return [each for each in metric_names(runs) if each in counts and each.startswith(f"{name}.")]


def formula_of(text: str, known: Sequence[str]) -> Formula:
    """Return the formula of a `y`. A known name is taken whole, whatever its signs.

    Raises:
        UserError: It cannot be read.
    """
    try:
        return Formula(text, (text,)) if text in known else parse_formula(text)
    except FormulaError as error:
        raise UserError(f"cannot read {text!r}: {error}") from error


def with_values(
    runs: Sequence[RunRecord], names: Sequence[str], ledger: Ledger | None
) -> Sequence[RunRecord]:
    """Return the runs with a metric for each name. Another program's table has no ledger.

    Raises:
        UserError: An operand is neither a result nor a numeric setting.
    """
    if ledger is not None:
        runs = with_expressions(ledger, runs, names)
    known = metric_names(runs)
    formulas = {name: formula_of(name, known) for name in names if name not in known}
    operands = [operand for formula in formulas.values() for operand in formula.operands]
    results = [name for name in operands if not is_numeric_setting(runs, name)]
    if ledger is not None:
        runs = with_expressions(ledger, runs, results)
        expect_named(ledger, runs, results)
    expect_known("metric", results, metric_names(runs))
    return with_formulas(runs, formulas)


def is_theory(name: str, runs: Sequence[RunRecord]) -> bool:
    """Return whether a name, which the runs do not have yet, is a formula of the parameters alone."""
    known = metric_names(runs)
    operands = formula_of(name, known).operands
    return all(each not in known and is_numeric_setting(runs, each) for each in operands)


def relative(
    runs: Sequence[RunRecord], names: Mapping[str, str], controls: Mapping[str, str]
) -> tuple[list[RunRecord], bool]:
    """Return the runs with ratios to their controls, and whether the runs were paired by seed.

    Args:
        runs: The runs, also those of the controls.
        names: The name of each ratio, by its metric.
        controls: The label of the control, by label.
    """
    finished = [run for run in runs if run.state == State.FINISHED]
    by_seed = {(run.label, run.pairing): run.metrics for run in finished}
    compared = [run for run in finished if controls.get(run.label, run.label) != run.label]
    are_paired = not compared or any((controls[r.label], r.pairing) in by_seed for r in compared)
    values: dict[tuple[str, str], list[float]] = {}
    for run in () if are_paired else finished:
        for metric in names:
            value = run.metrics.get(metric)
            if value is not None:
                values.setdefault((run.label, metric), []).append(value)
    means = {key: statistics.fmean(own) for key, own in values.items()}

    def ratio(run: RunRecord, metric: str) -> float | None:
        control = controls[run.label]
        value = run.metrics.get(metric)
        of_control = means.get((control, metric))
        if are_paired:
            of_control = by_seed.get((control, run.pairing), {}).get(metric)
        return value / of_control if of_control and value is not None else None

    own = (run for run in runs if run.label in controls)
    found = with_metrics(own, lambda run: {new: ratio(run, old) for old, new in names.items()})
    return found, are_paired


def what_it_is(name: str, runs: Sequence[RunRecord], series: Container[str]) -> str:
    """Return what the name of a value leaves open, such as `peak = max(ill)`, or an empty string."""
    definition = meanings_of(runs).defined.get(name)
    metric = name if definition is None else definition.formula
    is_last = metric in series or any(metric in run.courses for run in runs)
    words = f"{metric} at the last step" if is_last else metric
    return f"{name} = {words}" if metric != name else words if is_last else ""
