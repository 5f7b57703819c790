"""Evaluate formulas such as `cases / size` for each run, from its metrics and its numeric settings.

Named outcomes, the `y` of a figure, `--metric` and `load(metrics=...)` all use this module.
`metrics/arithmetic.py` parses the formulas, and `expressions.with_expressions` reads their operands.

A result goes before a setting of the same name, since the model has chosen both names. But `length`, the
number of steps, is a name of quorumlab's. If a model with steps has a parameter of that name, the plain name
is refused, and the user writes `parameters.length` or `run.length`. A model without steps, such as a
function, has only the parameter.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from functools import partial

from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.results.records.interventions import change_step
from quorumlab.sim_core.results.records.metric_columns import RunMetrics
from quorumlab.sim_core.results.records.record import RunRecord, with_metrics
from quorumlab.sim_core.runs.points.derived import ABSENT
from quorumlab.sim_core.runs.points.draws import DRAWN, stored_setting
from quorumlab.sim_core.runs.points.namesakes import (
    TWO_LENGTHS,
    ambiguous_length,
    ambiguous_name,
    overwritten_by,
)
from quorumlab.sim_core.settings.metrics.arithmetic import (
    Formula,
    FormulaError,
    Number,
    Undefined,
    parse_formula,
)
from quorumlab.sim_core.settings.metrics.expressions import LENGTH, parse_threshold

STEPS = "simulation.steps"


def with_formulas(runs: Sequence[RunRecord], formulas: Mapping[str, Formula]) -> list[RunRecord]:
    """Return the runs with a metric for each formula. The runs must already have all operands.

    Raises:
        ConfigurationError: A name is ambiguous; see `setting_of`.
    """
    reasons = Counter[tuple[str, str]]()
    return with_metrics(
        runs, lambda run: formula_values(formulas, run, reasons) if run.metrics else {}
    )


def formula_values(
    formulas: Mapping[str, Formula],
    run: RunRecord,
    reasons: Counter[tuple[str, str]],
    tolerated: tuple[type[Exception], ...] = (Undefined,),
) -> dict[str, float | None]:
    """Return a run's outcomes, and count the `tolerated` errors that leave outcomes undefined."""
    outcomes: dict[str, float | None] = {}
    for name, formula in formulas.items():
        value_of = partial(_operand, run, outcomes)
        try:
            outcomes[name] = float(formula.evaluate(value_of))
        except tolerated as reason:
            outcomes[name] = None
            reasons[name, str(reason)] += 1
    return outcomes


def is_length_a_parameter(run: RunRecord) -> bool:
    """Return whether `length` can only mean a parameter, because the run has no steps."""
    return run.horizon == 1 and _has_length_parameter(run)


def is_length_ambiguous(run: RunRecord) -> bool:
    """Return whether `length` could mean a parameter as well as the run's number of steps."""
    return run.horizon > 1 and _has_length_parameter(run)


def _has_length_parameter(run: RunRecord) -> bool:
    """Return whether the run has a parameter `length`, and no result of that name goes before it."""
    if run.meanings.reports_length or LENGTH in run.meanings.defined:
        return False
    return isinstance(plain_setting(run, LENGTH), int | float)


def uses_length(name: str) -> bool:
    """Return whether a name is the plain `length`, or a threshold or a formula with it.

    >>> [uses_length(name) for name in ("length", "length>5", "2*length", "parameters.length>5")]
    [True, True, True, False]
    """
    threshold = parse_threshold(name)
    formula = arithmetic_in(name)
    parts = [threshold.metric] if threshold else formula.operands if formula else []
    return name == LENGTH or any(map(uses_length, parts))


def expect_one_length(runs: Sequence[RunRecord], names: Iterable[str], key: str = "") -> None:
    """Check that no name that the user has written has a `length` with two meanings.

    Raises:
        ConfigurationError: One has. `key` is the setting with the names.
    """
    if any(map(uses_length, names)) and any(
        is_length_ambiguous(run) for run in runs if run.metrics
    ):
        raise ambiguous_length(key)


def _operand(run: RunRecord, outcomes: RunMetrics, name: str) -> Number | None:
    if name == LENGTH and is_length_ambiguous(run):  # a stored formula may be unchecked
        raise Undefined(TWO_LENGTHS)
    is_parameter = name == LENGTH and is_length_a_parameter(run)
    for values in () if is_parameter else (outcomes, run.metrics):
        if name in values:
            return values[name]
    threshold = parse_threshold(name)
    if threshold is not None and threshold.metric in outcomes:  # such as `missing(peak)`
        return threshold.evaluate(outcomes[threshold.metric])
    value = setting_of(run, name)
    return value if isinstance(value, int | float) else None


def setting_of(run: RunRecord, name: str, key: str = "") -> object:
    """Return the run's setting for a name, or `ABSENT`. `key` is the formula's key, for errors.

    Raises:
        ConfigurationError: Both a parameter and the run's intervention have that name.
    """
    other = overwritten_by(run.config, name)
    if other is not None and change_step(run) is not None:
        raise ambiguous_name(name, other, key)
    return plain_setting(run, name)


def plain_setting(run: RunRecord, name: str) -> object:
    """Return the run's setting for a name, before any intervention, or `ABSENT`."""
    if name == STEPS:  # no run key covers it
        return run.steps if run.horizon == OPEN else run.horizon
    settings = {**run.config, DRAWN: run.drawn} if run.drawn else run.config
    values = (stored_setting(settings, key) for key in (f"parameters.{name}", name))
    return next((value for value in values if value is not ABSENT), run.variables.get(name, ABSENT))


def is_numeric_setting(runs: Sequence[RunRecord], name: str) -> bool:
    """Return whether a name stands for a setting that is a number at some point."""
    examples = {run.label: run for run in runs}.values()
    return any(isinstance(plain_setting(run, name), int | float) for run in examples)


def arithmetic_in(name: str) -> Formula | None:
    """Return the formula in a name, or None if it is a single operand, a constant or unreadable.

    Names often have a hyphen, so a plain difference needs spaces around its sign.

    >>> arithmetic_in("a - b").operands, arithmetic_in("a-b")
    (('a', 'b'), None)
    >>> arithmetic_in("max(ill) / size").operands, arithmetic_in("max(ill)"), arithmetic_in("P(x")
    (('max(ill)', 'size'), None, None)
    """
    if " - " not in name and re.fullmatch(r"[\w. -]+", name):
        return None
    try:
        formula = parse_formula(name)
    except FormulaError:
        return None
    return formula if formula.operands and formula.only_operand is None else None
