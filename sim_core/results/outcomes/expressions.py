"""Evaluate expressions such as `max(ill)` on the series and tables of stored runs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain

import numpy as np

from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.model_interface.simulation import Metrics
from quorumlab.sim_core.results.outcomes.formulas import (
    arithmetic_in,
    expect_one_length,
    is_length_a_parameter,
    is_numeric_setting,
    uses_length,
    with_formulas,
)
from quorumlab.sim_core.results.records.categories import with_shares
from quorumlab.sim_core.results.records.metric_columns import MetricColumns, RunMetrics
from quorumlab.sim_core.results.records.record import (
    RunRecord,
    meanings_of,
    metric_names,
    with_metrics,
)
from quorumlab.sim_core.results.series.stored_series import (
    knows_length,
    length_of,
    series_of,
    stored_series,
)
from quorumlab.sim_core.results.tables.containers import check_labels, may_be_of_tables
from quorumlab.sim_core.runs.files.small_files import many_reads
from quorumlab.sim_core.runs.records.stored import descriptions, is_in_empty, list_groups
from quorumlab.sim_core.runs.steps.series import Series
from quorumlab.sim_core.settings.metrics.expressions import (
    FORMS,
    LENGTH,
    RUN_LENGTH,
    Expression,
    Threshold,
    parse_expression,
    parse_threshold,
)
from quorumlab.sim_core.settings.metrics.meanings import directed
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import expect_known

NO_VALUES = np.empty(0)


@many_reads()
def with_expressions(
    ledger: Ledger, records: Sequence[RunRecord], names: Iterable[str]
) -> list[RunRecord]:
    """Return the runs of one experiment with a metric for each expression or formula in `names`.

    A name is a metric that the model reports, or else an expression such as `max(ill)`, or else a
    formula such as `max(ill) / size`. Other names are left for `expect_named` to reject. Caveats are
    added to the `warnings` of the runs.

    Raises:
        ConfigurationError: A name in a formula is ambiguous; see `formulas.setting_of`.
    """
    wanted = list(directed(names))
    # Without steps, `length>5` is a formula of the parameter, and no threshold on the steps.
    is_parameter = any(map(is_length_a_parameter, records[:1]))
    plain = [name for name in wanted if name == LENGTH or not (is_parameter and uses_length(name))]
    runs = _with_plain_expressions(ledger, records, plain)
    known = metric_names(runs) if wanted else []
    formulas = {
        name: formula for name in wanted if name not in known and (formula := arithmetic_in(name))
    }
    if not formulas:
        return runs
    operands = list(chain.from_iterable(formula.operands for formula in formulas.values()))
    with_operands = _with_plain_expressions(ledger, runs, operands)
    known = metric_names(with_operands)
    unknown = {name for name in operands if not (name in known or is_numeric_setting(runs, name))}
    formulas = {
        name: formulas[name] for name in formulas if unknown.isdisjoint(formulas[name].operands)
    }
    return with_formulas(with_operands, formulas) if formulas else runs


def _with_plain_expressions(
    ledger: Ledger, records: Sequence[RunRecord], wanted: Sequence[str]
) -> list[RunRecord]:
    reported = metric_names(records) if wanted else []
    wanted = [name for name in wanted if name not in reported]
    if any("=" in name for name in wanted):
        records = with_shares(records, wanted)
        reported = metric_names(records)
        wanted = [name for name in wanted if name not in reported]
    if not wanted:
        return list(records)
    thresholds = {text: threshold for text in wanted if (threshold := parse_threshold(text))}
    if thresholds:
        others = [thresholds[text].metric if text in thresholds else text for text in wanted]
        return _with_thresholds(with_expressions(ledger, records, others), thresholds)
    ended = [record for record in records if record.metrics]
    stored = stored_series(ledger, ended, with_columns=True)
    for parsed in filter(None, (parse_expression(text, stored) for text in wanted)):
        if all(is_in_empty(run.details, parsed.series) for run in ended) and ended:
            stored.setdefault(parsed.series, parsed.series)
    expressions = {
        text: replace(parsed, series=stored[parsed.series], clock=stored.get(parsed.clock or ""))
        for text in wanted
        if (parsed := parse_expression(text, stored)) is not None
        and parsed.series in stored
        and (parsed.clock is None or parsed.clock in stored)
    }
    lengths = [text for text in wanted if text in (LENGTH, RUN_LENGTH)]
    rest = [text for text in wanted if text not in (*expressions, *lengths)]
    if may_be_of_tables(ended, rest):
        from quorumlab.sim_core.results.tables.table_metrics import TableMetrics  # imports pandas

        records = TableMetrics(ledger.workspace, records).added(rest)
    needs_length = bool(lengths) or any(expression.window for expression in expressions.values())
    needs_all = needs_length and not all(map(knows_length, ended))
    used = {
        name
        for expression in expressions.values()
        for name in (expression.series, expression.clock)
        if name
    }
    axes = meanings_of(ended).axes
    needed = {*stored.values()} if needs_all else used | {axes[name] for name in used & axes.keys()}
    read = ((run, {}) for run in ended) if needed == set() else series_of(ledger, ended, needed)
    columns = MetricColumns()
    values: dict[int, RunMetrics] = {}
    caveats: dict[int, list[Doubt]] = {}
    for record, series in read:
        results, doubts = _evaluate(expressions, record, series)
        for text in lengths:
            results[text] = float(length_of(record, series))
        values[record.number] = columns.add(results)
        if doubts:
            caveats[record.number] = doubts
    counts = Counter(caveat for run_caveats in caveats.values() for caveat in run_caveats)
    counted = {
        caveat: replace(caveat, message=f"{caveat.message} in {count:,} of {len(ended):,} runs")
        for caveat, count in counts.items()
    }
    runs = with_metrics(records, lambda record: values.get(record.number, {}))
    for index, run in enumerate(runs):
        if run.number in caveats:
            runs[index] = run.with_warnings([counted[caveat] for caveat in caveats[run.number]])
    return runs


def _with_thresholds(
    records: Sequence[RunRecord], thresholds: Mapping[str, Threshold]
) -> list[RunRecord]:
    known = metric_names(records)
    thresholds = {
        text: threshold for text, threshold in thresholds.items() if threshold.metric in known
    }

    def events(run: RunRecord) -> Metrics:
        if not run.metrics:
            return {}
        return {
            text: threshold.evaluate(run.metrics.get(threshold.metric))
            for text, threshold in thresholds.items()
        }

    return with_metrics(records, events)


@lru_cache(maxsize=1_024)
def _caveat(code: str, text: str, problem: str) -> Doubt:
    """Return a warning about an expression. It is cached, so that all affected runs share it."""
    return Doubt(code, f"{text} {problem}", (text,))


def _evaluate(
    expressions: Mapping[str, Expression], record: RunRecord, series: Series
) -> tuple[Metrics, list[Doubt]]:
    """Return the value of each expression for one run, and the warnings about those values."""
    results: Metrics = {}
    caveats = []
    for text, expression in expressions.items():
        if record.stored.scales.get(expression.series, 1) is None:  # the warning on units says why
            results[text] = None
            continue
        results[text] = _value(expression, record, series)
        values = series.get(expression.series, NO_VALUES)
        if results[text] is None:
            reason = (
                "no step meets the condition"
                if expression.condition
                else "no step has a value for it"
            )
            if expression.clock is not None:
                reason = f"{expression.clock} does not rise, or has another length,"
            caveats.append(_caveat("undefined", text, f"is undefined: {reason}"))
        elif np.count_nonzero(~np.isnan(values)) == 1 and not _is_list(record, expression.series):
            problem = "comes from a single value, not from a series,"
            caveats.append(_caveat("single-value", text, problem))
    return results, caveats


def _value(expression: Expression, run: RunRecord, series: Series) -> float | None:
    """Return the value of an expression for one run, on the axis of its series."""
    name = expression.series
    values = series.get(name, NO_VALUES)
    if expression.function == "sum" and is_in_empty(run.details, name) and np.isnan(values).all():
        return 0.0
    axis = run.meanings.axes.get(name)
    after_end = run.meanings.after_end_of(name)
    if run.horizon <= 1 and not (run.first_step or _is_list(run, name)):
        after_end = None
    if expression.clock is not None:
        times = series.get(expression.clock, NO_VALUES)
        is_axis = axis == expression.clock
        return expression.over_time(values, times, is_axis=is_axis, after_end=after_end)
    if run.horizon <= 1:
        places = series.get(axis) if axis and len(series.get(axis, ())) == len(values) else None
        return expression.evaluate(values, places, after_end=after_end)

    n_places = max(1, length_of(run, series) + run.first_step)
    values = np.concatenate([values[:n_places], np.full(max(0, n_places - len(values)), np.nan)])
    planned_end = None if run.horizon == OPEN else run.horizon - 1 + run.first_step
    return expression.evaluate(values, after_end=after_end, planned_end=planned_end)


def _is_list(run: RunRecord, series: str) -> bool:
    return any(series in each.series and not each.counts_rows for each in list_groups(run.details))


def _of_tables(ledger: Ledger, records: Sequence[RunRecord], name: str) -> str | None:
    """Return the expression in a name, if it refers to no series and the runs have tables."""
    if "(" not in name or not any(descriptions(record.details) for record in records):
        return None
    threshold = parse_threshold(name)
    if threshold is not None:
        name = threshold.metric
    stored = stored_series(ledger, records, with_columns=True)
    expression = parse_expression(name, stored)
    return (
        name
        if name not in stored and (expression is None or expression.series not in stored)
        else None
    )


def expect_named(
    ledger: Ledger, records: Sequence[RunRecord], names: Iterable[str], key: str = ""
) -> None:
    """Check that the runs with results have these metrics.

    Args:
        ledger: The ledger of the runs.
        records: The runs.
        names: The names of metrics or expressions.
        key: The setting that names the metrics, for error messages.

    Raises:
        UserError: a name is neither a metric nor an expression over a series.
    """
    names = directed(names)
    expect_one_length(records, names, key)
    if LENGTH in names and any(is_length_a_parameter(run) for run in records if run.metrics):
        raise ConfigurationError(
            f"{LENGTH} is a parameter, and no result. To use it like one, name an outcome, as in "
            f"outcomes.size={LENGTH}. The length of the model's series is {RUN_LENGTH}",
            key=key,
        )
    known = metric_names(records) if names else []
    for name in names:
        check_labels(records, name, key)
        table_expression = _of_tables(ledger, records, name)
        if table_expression:
            from quorumlab.sim_core.results.tables.table_metrics import (
                TableMetrics,  # imports pandas
            )

            TableMetrics(ledger.workspace, records).expect_steps(table_expression)
        if not known or name in known:
            continue
        threshold = parse_threshold(name)
        if threshold is not None:
            expect_named(ledger, records, [threshold.metric], key)
        if (formula := arithmetic_in(name)) is not None:
            results = [name for name in formula.operands if not is_numeric_setting(records, name)]
            expect_named(ledger, with_expressions(ledger, records, results), results, key)
        if name in records[0].meanings.lists:
            raise ConfigurationError(
                f"{name} is a list in each run, and has no clock, so its name stands for no number",
                key=key,
                advice=f"Write last({name}), mean({name}) or max({name})",
            )
        if name in records[0].meanings.columns:
            raise ConfigurationError(
                f"{name} has a value for each row of a table whose rows are not steps in time",
                key=key,
                advice="Name the columns that identify a row with within=[COLUMN,...], and ask for "
                f"another column. Or reduce the rows to one number, as in mean({name})",
            )
        stored = stored_series(ledger, records, with_columns=True)
        expression = parse_expression(name, stored)
        if expression is not None:
            expect_known(
                "series", [*filter(None, (expression.series, expression.clock))], list(stored), key
            )
        try:
            expect_known("metric", [name], known, key)
        except UserError as error:
            if name in stored or "(" in name:
                raise ConfigurationError(
                    error, code=error.code, subjects=error.subjects, advice=FORMS
                ) from error
            raise
