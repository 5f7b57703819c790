"""Map the runs of a figure to a frame with a row for each cell.

Means and their intervals are those of the answer (`results/means/intervals.py`).
`inference/descriptive` computes the other estimators, their error bars and the ratios.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence

import numpy as np
import pandas as pd

from quorumlab.sim_core.figures.tables.axes import drawable
from quorumlab.sim_core.figures.tables.marks import Subject, settings_of
from quorumlab.sim_core.figures.tables.table import Entry
from quorumlab.sim_core.figures.tables.values import evaluated, formula_of, values_of
from quorumlab.sim_core.inference.descriptive.estimates import relative
from quorumlab.sim_core.inference.descriptive.ratios import Pairs, divided, ratios_of
from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.intervals import Interval, Samples
from quorumlab.sim_core.results.means.measurements import per_measurement
from quorumlab.sim_core.results.means.per_draw import per_draw
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.run_row import ENDED, State

NUMBERS = ["value", "low", "high", "runs", "missing"]
"""The columns that a mark is drawn from. `missing` counts the runs without a value."""


def cell_means(subject: Subject, entry: Entry) -> pd.DataFrame:
    """Return the `NUMBERS` of an entry at each cell, relative to the controls if there are any.

    Two more columns say why a ratio lacks its value (`has_zero_control`) or its interval
    (`is_unbounded`).
    """
    means = _of_theory(subject, entry) if entry.is_theory else _of_runs(subject, entry)
    means = means.assign(has_zero_control=False, is_unbounded=False)
    if subject.controls is None or entry.is_theory:
        return means
    controls = subject.controls.labels
    if subject.estimate.needs_runs or subject.estimate.errorbar == "none":
        divisors = estimates_at(subject, entry, controls)["value"]
        ratios = relative(numbers_of(means), divisors, subject.estimate)
        return means.assign(**ratios, has_zero_control=divisors == 0)
    return means.assign(**_ratios_of_means(subject, entry, controls))


def numbers_of(means: pd.DataFrame) -> dict[str, Values]:
    """Return the `NUMBERS` of `cell_means` as arrays."""
    return {name: means[name].to_numpy(float, copy=True) for name in NUMBERS}


def _of_runs(subject: Subject, entry: Entry) -> pd.DataFrame:
    labels = subject.labels
    intervals = subject.source.means_of_survivors(entry.name)
    # A run that has not ended yet does not count as a missing value.
    ended = (run for run in per_draw(subject.source.runs) if run.state in ENDED)
    n_missing = Counter(run.label for run in ended if not _has_value(run, entry.name))
    means = pd.DataFrame(
        {
            "value": _column(intervals, labels, "mean"),
            "low": _column(intervals, labels, "ci_low"),
            "high": _column(intervals, labels, "ci_high"),
            "runs": _column(intervals, labels, "n"),
            "missing": [float(n_missing[label]) for label in labels],
        }
    )
    if subject.estimate.needs_runs:
        means = means.assign(**estimates_at(subject, entry, labels))
    return means.assign(low=np.nan, high=np.nan) if subject.estimate.errorbar == "none" else means


def _ratios_of_means(subject: Subject, entry: Entry, controls: Sequence[str]) -> dict[str, Values]:
    """Return the columns that change when each mean is divided by that of its control."""
    labels = subject.labels
    intervals = subject.source.means_of_survivors(entry.name)
    of_cells, of_controls = (
        Samples(*(drawable(_column(intervals, points, field)) for field in ("n", "mean", "sd")))
        for points in (labels, controls)
    )
    ratios = ratios_of(of_cells, of_controls, _pairs(subject, entry.name, controls))
    is_control = np.array(labels) == np.array(controls)
    return {
        "value": divided(_column(intervals, labels, "mean"), _column(intervals, controls, "mean")),
        "low": np.where(is_control, np.nan, ratios.low),
        "high": np.where(is_control, np.nan, ratios.high),
        "has_zero_control": of_controls.mean == 0,
        "is_unbounded": ratios.is_unbounded & (of_controls.mean != 0) & ~is_control,
    }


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


def _has_value(run: RunRecord, metric: str) -> bool:
    value = run.metrics.get(metric)
    return run.state == State.FINISHED and value is not None and not math.isnan(value)


def _column(means: Mapping[str, Interval], labels: Sequence[str], field: str) -> Values:
    return np.array([getattr(means[label], field) for label in labels], dtype=float)


def _of_theory(subject: Subject, entry: Entry) -> pd.DataFrame:
    formula = formula_of(entry.name, ())

    def at(labels: Sequence[str]) -> Values:
        operands = {name: settings_of(subject, labels, name) for name in formula.operands}
        return evaluated(formula, operands, (len(labels),))

    values = at(subject.labels)
    if subject.controls is not None:
        values = divided(values, at(subject.controls.labels))
    return pd.DataFrame(
        {"value": values, "low": np.nan, "high": np.nan, "runs": 0.0, "missing": 0.0}
    )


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
