"""The series of stored runs, whatever their model, and the metrics that expressions make of them."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from quorumlab.sim_core.analysis.records import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.analysis.units import converted_series
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.ledger.series import by_step, read_series, series_names
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.metrics.expressions import FORMS, LENGTH, Expression, parse_expression
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.metrics.names import under_own_names
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_interface.simulation import Metrics
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.series import Series
from quorumlab.sim_core.text.messages import expect_known

RUNS_AT_ONCE = 50


def series_of(
    ledger: Ledger, records: Sequence[RunRecord], names: Collection[str] | None = None
) -> Iterator[tuple[RunRecord, Series]]:
    """Yield each run of one experiment with its series. `names` are those that are needed."""
    for first in range(0, len(records), RUNS_AT_ONCE):
        part = records[first : first + RUNS_AT_ONCE]
        horizons = {record.number: record.horizon for record in part}
        table = OwnEntries.of(stored_model(part[0].config["model"])).step_metrics(
            ledger, list(horizons)
        )
        if table is None:
            found = dict(read_series(ledger, horizons, names))
        else:
            wanted = [c for c in table.columns.drop(["run", "step"]) if names is None or c in names]
            found = {
                int(rows["run"].iloc[0]): {c: by_step(rows["step"], rows[c]) for c in wanted}
                for _, rows in table[table["step"] < table["run"].map(horizons)].groupby("run")
            }
        for record in part:
            yield record, converted_series(found.get(record.number, {}), record.scales)


def stored_series(ledger: Ledger, records: Sequence[RunRecord]) -> dict[str, str]:
    """Return the stored name of each series of one experiment, by the names that users may write."""
    if not records:
        return {}
    table = OwnEntries.of(stored_model(records[0].config["model"])).step_metrics(
        ledger, [records[0].number]
    )
    if table is None:
        names = series_names(ledger, [record.number for record in records])
    else:
        names = list(table.columns.drop(["run", "step"]))
    return under_own_names({name: name for name in names}, taken=())


def length_of(record: RunRecord, series: Series) -> int:
    """Return the steps until a run stopped: as its model says, or until its last value."""
    if _knows_length(record):
        return min(int(record.details[LENGTH]), record.horizon)
    defined = [np.flatnonzero(~np.isnan(values)) for values in series.values()]
    return max((int(steps[-1]) + 1 for steps in defined if len(steps)), default=record.steps)


def _knows_length(record: RunRecord) -> bool:
    return record.horizon > 1 and isinstance(record.details.get(LENGTH), int)


def with_expressions(
    ledger: Ledger, records: Sequence[RunRecord], names: Iterable[str]
) -> list[RunRecord]:
    """Return the runs of one experiment with a metric for each expression among `names`.

    A metric that the model reports wins over an expression with the same text. Names that are
    neither are left to `expect_named`. Caveats are added to the `warnings` of the runs.
    """
    reported = metric_names(records)
    wanted = [name for name in directed(names) if name not in reported]
    if not wanted:
        return list(records)
    ended = [record for record in records if record.metrics]
    stored = stored_series(ledger, ended)
    expressions = {
        text: replace(found, series=stored[found.series])
        for text in wanted
        if (found := parse_expression(text, stored)) is not None and found.series in stored
    }
    needs_length = LENGTH in wanted or any(each.window for each in expressions.values())
    needs_all = needs_length and not all(map(_knows_length, ended))
    needed = None if needs_all else {each.series for each in expressions.values()}
    values: dict[int, Metrics] = {}
    caveats: dict[int, list[str]] = {}
    for record, series in series_of(ledger, ended, needed):
        values[record.number], caveats[record.number] = _evaluate(expressions, record, series)
        if LENGTH in wanted:
            values[record.number][LENGTH] = float(length_of(record, series))
    counts = Counter(caveat for own in caveats.values() for caveat in own)
    return [
        replace(record, metrics=record.metrics | values.get(record.number, {})).with_warnings(
            [f"{c} in {counts[c]:,} of {len(ended):,} runs" for c in caveats.get(record.number, ())]
        )
        for record in records
    ]


def _evaluate(
    expressions: Mapping[str, Expression], record: RunRecord, series: Series
) -> tuple[Metrics, list[str]]:
    """Return the value of each expression for one run, and what a reader must know about them."""
    horizon = record.horizon if record.horizon > 1 else None
    found: Metrics = {}
    caveats = []
    for text, expression in expressions.items():
        if record.scales.get(expression.series, 1) is None:  # the warning on units says why
            found[text] = None
            continue
        values = series.get(expression.series, np.empty(0))
        if horizon is not None:
            length = max(1, length_of(record, series))
            values = np.pad(values, (0, horizon - len(values)), constant_values=np.nan)[:length]
        found[text] = expression.evaluate(values, horizon=horizon)
        if found[text] is None:
            reason = "meets the condition" if expression.condition else "has a value for it"
            caveats.append(f"{text} is undefined: no step {reason}")
        elif expression.carries_forward(len(values), horizon):
            caveats.append(f"{text} carries the final state forward after an early stop")
        elif np.count_nonzero(~np.isnan(values)) == 1:
            caveats.append(f"{text} comes from a single value, not from a series,")
    return found, caveats


def with_hidden_peaks(ledger: Ledger, records: Sequence[RunRecord]) -> list[RunRecord]:
    """Return runs with a warning for each metric that ends alike everywhere but peaks differently.

    The first replicates of the first points show that well enough.
    """
    ended, meanings = [record for record in records if record.metrics], meanings_of(records)
    sample = [record for record in ended if record.replicate == 0][:RUNS_AT_ONCE]
    shown = meanings.main(metric_names(sample))
    alike = [name for name in shown if len({record.metrics.get(name) for record in ended}) == 1]
    if len(sample) < 2 or not alike or any(map(parse_expression, meanings.named)):
        return list(records)
    found = [series for _, series in series_of(ledger, sample, alike)]
    warnings = []
    for name in alike:
        values = (Expression("max", name).evaluate(series.get(name, [])) for series in found)
        if len(peaks := {value for value in values if value is not None}) > 1:
            warnings.append(
                f"{name} ends at the same value in all runs, but peaks at {min(peaks):g} in one and "
                f"at {max(peaks):g} in another. Compare with --metric {shlex.quote(f'max({name})')}"
            )
    return [record.with_warnings(warnings) for record in records]


def expect_named(
    ledger: Ledger, records: Sequence[RunRecord], names: Iterable[str], key: str = ""
) -> None:
    """Check that runs with results have these metrics. `key` is the setting that names them.

    Raises:
        UserError: one is neither a metric nor an expression over a series.
    """
    known = metric_names(records)
    for name in directed(names):
        if not known or name in known:
            continue
        stored = stored_series(ledger, records)
        if (expression := parse_expression(name, stored)) is not None:
            expect_known("series", [expression.series], list(stored), key)
        try:
            expect_known("metric", [name], known, key)
        except UserError as error:
            if name in stored or "(" in name:
                raise ConfigurationError(f"{str(error).rstrip('?')}. {FORMS}") from error
            raise
