"""The estimate of an entry at each cell, or its ratio to the control's estimate.

Means and their intervals are those of the answer (`results/means/intervals.py`), and `inference/estimates.py`
computes the other estimators and error bars. Nothing is averaged here.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pandas as pd

from quorumlab.sim_core.figures.tables.axes import Axis, drawable
from quorumlab.sim_core.figures.tables.marks import UNBOUNDED, ZERO_CONTROL, Subject, settings_of
from quorumlab.sim_core.figures.tables.table import Entry
from quorumlab.sim_core.figures.tables.values import evaluated, formula_of, values_of
from quorumlab.sim_core.figures.tables.wording import values_axis
from quorumlab.sim_core.inference.descriptive.estimates import relative
from quorumlab.sim_core.inference.descriptive.ratios import Pairs, divided, ratios_of
from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.intervals import Interval, Samples
from quorumlab.sim_core.results.means.measurements import per_measurement
from quorumlab.sim_core.results.means.per_draw import per_draw
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.run_row import ENDED, State


class CellMeans(NamedTuple):
    """An entry at each cell."""

    numbers: dict[str, Values]
    """`value`, `low`, `high`, `runs`, and `missing` for the number of runs without a value."""
    notes: list[str]


def cell_means(subject: Subject, entry: Entry) -> CellMeans:
    """Return an entry's numbers at each cell of a figure."""
    if entry.is_theory:
        return _of_theory(subject, entry)
    labels = subject.labels
    means = subject.source.means_of_survivors(entry.name)
    # A run that has not ended yet does not count as a missing value.
    runs = (run for run in per_draw(subject.source.runs) if run.state in ENDED)
    n_missing = Counter(run.label for run in runs if not _has_value(run, entry.name))
    fields = {"value": "mean", "low": "ci_low", "high": "ci_high", "runs": "n"}
    numbers = {name: _column(means, labels, field) for name, field in fields.items()}
    numbers["missing"] = np.array([n_missing[label] for label in labels], dtype=float)
    estimate = subject.estimate
    if estimate.needs_runs:
        numbers |= estimates_at(subject, entry, labels)
    if estimate.errorbar == "none":
        numbers |= dict.fromkeys(("low", "high"), np.full(len(labels), np.nan))
    if subject.controls is None:
        return CellMeans(numbers, [])
    controls = subject.controls.labels
    if estimate.needs_runs or estimate.errorbar == "none":
        divisors = estimates_at(subject, entry, controls)["value"]
        numbers |= relative(numbers, divisors, estimate)
        return CellMeans(numbers, [ZERO_CONTROL] if (divisors == 0).any() else [])
    samples, of_controls = (
        Samples(*(drawable(_column(means, point_labels, field)) for field in ("n", "mean", "sd")))
        for point_labels in (labels, controls)
    )
    ratios = ratios_of(samples, of_controls, _pairs(subject, entry.name, controls))
    is_control = np.array(labels) == np.array(controls)
    numbers["value"] = divided(numbers["value"], _column(means, controls, "mean"))
    numbers["low"] = np.where(is_control, np.nan, ratios.low)
    numbers["high"] = np.where(is_control, np.nan, ratios.high)
    notes = {
        ZERO_CONTROL: of_controls.mean == 0,
        UNBOUNDED: ratios.is_unbounded & (of_controls.mean != 0) & ~is_control,
    }
    return CellMeans(numbers, [note for note, holds in notes.items() if holds.any()])


def estimates_at(subject: Subject, entry: Entry, labels: Sequence[str]) -> dict[str, Values]:
    """Return `value`, `low` and `high` of some points, by the figure's estimator and error bar."""
    runs = single_runs(subject, entry, labels)
    ranks = runs.groupby("label").cumcount()
    by_point = runs.assign(rank=ranks).pivot(index="rank", columns="label", values="value")
    return subject.estimate.of(by_point.reindex(columns=list(labels)).to_numpy(float))


def single_runs(subject: Subject, entry: Entry, labels: Sequence[str] = ()) -> pd.DataFrame:
    """Return `label` and `value` of the runs that have a value, one for each draw.

    By default, these are the runs of the figure's points.
    """
    wanted = set(labels or subject.labels)
    runs = per_draw([run for run in subject.source.runs if run.label in wanted])
    return values_of([run for run in runs if run.state == State.FINISHED], entry.name).dropna()


def axis_of(subject: Subject, values: Values, runs: pd.DataFrame, *, is_log: bool) -> Axis:
    """Return the axis for the values. Intervals are cut at 0 only if no single run is negative.

    Args:
        subject: The resolved contents of the figure.
        values: The values that the axis must show.
        runs: The single runs, with the column `value`.
        is_log: Whether to use a logarithmic scale.
    """
    axis = values_axis(subject, values, is_log=is_log)
    is_signed = (runs["value"] < 0).any() and subject.estimate.estimator not in ("sd", "rms")
    return replace(axis, least=-np.inf) if axis.least == 0 and is_signed else axis


def _has_value(run: RunRecord, metric: str) -> bool:
    value = run.metrics.get(metric)
    return run.state == State.FINISHED and value is not None and not math.isnan(value)


def _column(means: Mapping[str, Interval], labels: Sequence[str], field: str) -> Values:
    return np.array([getattr(means[label], field) for label in labels], dtype=float)


def _of_theory(subject: Subject, entry: Entry) -> CellMeans:
    formula = formula_of(entry.name, ())

    def at(labels: Sequence[str]) -> Values:
        operands = {name: settings_of(subject, labels, name) for name in formula.operands}
        return evaluated(formula, operands, (len(labels),))

    values = at(subject.labels)
    if subject.controls is not None:
        values = divided(values, at(subject.controls.labels))
    nothing = np.full(len(values), np.nan)
    zeros = np.zeros(len(values))
    numbers = {"value": values, "low": nothing, "high": nothing, "runs": zeros, "missing": zeros}
    return CellMeans(numbers, [])


def _pairs(subject: Subject, metric: str, controls: Sequence[str]) -> Pairs:
    """Return, for each cell, the spread of its runs and of its control's runs with the same seeds."""
    runs = per_measurement(per_draw(subject.source.runs), metric)
    rows = [
        (run.label, str(run.pairing), run.metrics.get(metric))
        for run in runs
        if run.state == State.FINISHED
    ]
    values = pd.DataFrame(rows, columns=["label", "seed", "value"])
    values["value"] = drawable(values["value"].to_numpy(float, na_value=np.nan))
    values = values.dropna().drop_duplicates(["label", "seed"])
    cells = pd.DataFrame({"label": subject.labels, "control": controls}).reset_index(names="cell")
    of_controls = values.rename(columns={"label": "control", "value": "other"})
    pairs = cells.merge(values, on="label").merge(of_controls, on=["control", "seed"])
    groups = pairs.assign(difference=pairs["value"] - pairs["other"]).groupby("cell")
    spreads = groups[["value", "other", "difference"]].std().reindex(cells["cell"])
    sizes = groups.size().reindex(cells["cell"], fill_value=0)
    return Pairs(np.array(sizes, dtype=float), *spreads.to_numpy(float).T)
