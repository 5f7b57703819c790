"""Time courses: the mean of series over the steps, as curves or as stacked shares.

A formula such as `ill / size` is computed for each run and step before any mean is taken. It may use
`step`, so a formula of the parameters draws theory beside the curves.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import altair as alt
import numpy as np
import pandas as pd

from quorumlab.sim_core.analysis.comparison.formatting import some
from quorumlab.sim_core.analysis.curves import CARRIED, point_curves
from quorumlab.sim_core.analysis.frames import StepsOf, without_settings
from quorumlab.sim_core.analysis.named_outcomes import is_numeric_setting, setting_of
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.analysis.spans import span_notes
from quorumlab.sim_core.config.experiment import TimeConfig
from quorumlab.sim_core.config.figures import STEP
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.charts.theme import (
    MAX_DRAWN,
    PALETTE,
    metric_label,
    with_intervals,
)
from quorumlab.sim_core.findings.charts.views import ENTRY
from quorumlab.sim_core.findings.figures.frame import Frame, layer, number_axis, runs_per_point
from quorumlab.sim_core.findings.figures.values import formula_of
from quorumlab.sim_core.metrics.arithmetic import Formula, Undefined
from quorumlab.sim_core.metrics.names import COLUMNS
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.escaping import printable
from quorumlab.sim_core.text.messages import expect_known

MAX_X_VALUES = 300
MAX_VALUES = 60_000
MAX_BANDS = 12
"""More curves get no bands, which would hide each other."""


def series_names(steps_of: StepsOf, runs: Sequence[RunRecord]) -> list[str]:
    """Return the series that the first of some runs have."""
    columns = without_settings(next(iter(steps_of(runs))).columns)
    return [name for name in columns if name not in COLUMNS]


@dataclass(frozen=True)
class Courses:
    """Reads steps with a column for each formula that a figure draws."""

    steps_of: StepsOf
    runs: Sequence[RunRecord]
    """All finished runs, also those of the controls."""
    formulas: Mapping[str, str]
    """The formula of each column."""
    controls: Mapping[str, str]

    def __call__(self, runs: Sequence[RunRecord]) -> Iterator[pd.DataFrame]:
        """Yield the steps of some runs, as `StepsOf` does."""
        if not self.controls:
            yield from self._computed(runs)
            return
        labels = set(self.controls.values())
        columns = list(self.formulas)
        index = ["label", "seed", STEP]
        parts = self._with_seeds([run for run in self.runs if run.label in labels])
        divisors = pd.concat(steps.set_index(index)[columns] for steps in parts).replace(0, np.nan)
        for steps in self._with_seeds(runs):
            places = steps[index].assign(label=steps["label"].map(self.controls).astype(object))
            own = divisors.reindex(pd.MultiIndex.from_frame(places))
            ratios = {name: steps[name] / own[name].to_numpy() for name in columns}
            yield steps.drop(columns="seed").assign(**ratios)

    def _with_seeds(self, runs: Sequence[RunRecord]) -> Iterator[pd.DataFrame]:
        seeds = {run.run_id: str(run.pairing) for run in runs}
        for steps in self._computed(runs):
            yield steps.assign(seed=steps["run_id"].map(seeds).astype(object))

    def _computed(self, runs: Sequence[RunRecord]) -> Iterator[pd.DataFrame]:
        by_id = {run.run_id: run for run in runs}
        for every in self.steps_of(runs):
            steps = every[every["run_id"].isin(by_id)]
            series = [name for name in without_settings(steps.columns) if name not in COLUMNS]
            columns = {
                name: _column(formula_of(text, series), steps, series, by_id)
                for name, text in self.formulas.items()
                if name not in series
            }
            yield steps.assign(**columns)


def _column(
    formula: Formula, steps: pd.DataFrame, series: Sequence[str], runs: Mapping[str, RunRecord]
) -> pd.Series[float]:
    operands = {}
    for name in formula.operands:
        if name in (*series, STEP):
            operands[name] = steps[name].astype(float)
        else:  # a setting, or a series that only other runs have
            settings = {key: setting_of(run, name) for key, run in runs.items()}
            numbers = {key: v for key, v in settings.items() if isinstance(v, int | float)}
            operands[name] = steps["run_id"].map(numbers).astype(float)
    if formula.only_operand is not None:
        return operands[formula.only_operand]

    def value(*row: float) -> float:
        try:
            return formula.evaluate(dict(zip(operands, row, strict=True)).get)
        except Undefined:
            return math.nan

    values = list(map(value, *(own.tolist() for own in operands.values()))) if operands else value()
    return pd.Series(values, index=steps.index, dtype=float)


def expect_series(texts: Sequence[str], series: Sequence[str], runs: Sequence[RunRecord]) -> None:
    """Check that formulas use only series, numeric settings and the step.

    Raises:
        UserError: One uses something else.
    """
    operands = (name for text in texts for name in formula_of(text, series).operands)
    results = [name for name in operands if name != STEP and not is_numeric_setting(runs, name)]
    expect_known("series", results, series)


def over_steps(frame: Frame, courses: Courses, time: TimeConfig, title: str) -> alt.TopLevelMixin:
    """Return the chart.

    Raises:
        UserError: No run has two steps.
    """
    table, notes = _means(frame, courses)
    n_runs = runs_per_point(table["n"])
    is_apart = bool(frame.roles.unbalanced)
    is_averaged = bool(frame.roles.averaged) and not is_apart
    if is_averaged:
        table = _averaged(table, frame)
    table[STEP] = time.at(table[STEP])
    x = number_axis(STEP, time.unit, table[STEP], is_log="x" in frame.figure.log)
    x["scale"] = x["scale"] | {"padding": 0}
    x["axis"] = {"grid": False}
    note = f"mean over {some(frame.roles.averaged)}" if is_averaged else "mean"
    if frame.figure.kind == "shares":
        return _stacked(
            frame, table, x, title, "; ".join([f"shares of the {note}", n_runs, *notes])
        )
    first = next(iter(frame.names))
    axis = (
        "value"
        if len(frame.names) > 1
        else metric_label(first, meanings_of(frame.runs).of(first)).axis
    )
    axis = "ratio to the control" if frame.figure.relative_to else axis
    y = number_axis("mean", axis, table["mean"], is_log="y" in frame.figure.log)
    styles = frame.styles() | ({} if is_averaged else {"detail": {"field": "label"}})
    layers = [layer({"type": "line"}, x=x, y=y, **styles)]
    n_curves = 0 if is_averaged else len(table[["label", ENTRY]].drop_duplicates())
    if 0 < n_curves <= MAX_BANDS and table["low"].notna().any():
        if y["scale"]["type"] == "log":
            table["low"] = table["low"].clip(lower=table["mean"].min() / 2)
        band = {"type": "area", "opacity": min(0.18, 0.6 / n_curves)}
        own = {"color": styles["color"], "detail": [{"field": "label"}, {"field": ENTRY}]}
        layers.insert(0, layer(band, x=x, y=y | {"field": "low"}, y2={"field": "high"}, **own))
        note += " with 95 % interval"
    if is_apart:
        note += f"; a curve for each {' and '.join(frame.roles.averaged)}"
    return frame.chart(layers, table, title, "; ".join([note, n_runs, *notes]))


def _means(frame: Frame, courses: Courses) -> tuple[pd.DataFrame, list[str]]:
    """Return a row for each cell, series and step, and the notes on these means."""
    cells = frame.cells
    labels = set(cells["label"])
    runs = [run for run in frame.runs if run.state == State.FINISHED and run.label in labels]
    most = max(20, min(MAX_X_VALUES, MAX_VALUES // (len(cells) * len(frame.names))))
    found = point_curves(courses, runs, lambda _: list(frame.names), MAX_DRAWN, most)
    meanings = meanings_of(runs)
    tables = []
    for name, curves in found.items():
        parts = (
            pd.DataFrame({"label": x, STEP: c.steps, "mean": c.mean, "sd": c.sd, "n": c.n})
            for x, c in curves.items()
        )
        means = with_intervals(
            pd.concat(parts, ignore_index=True).astype({"n": int}),
            meanings.of(name),
            is_binary=all(curve.are_events for curve in curves.values()),
            is_never_negative=all(curve.is_never_negative for curve in curves.values()),
        )
        tables.append(means.assign(**{ENTRY: printable(frame.names[name])}))
    if not tables or pd.concat(tables).dropna(subset="mean")[STEP].nunique() < 2:
        raise UserError("x: step needs a series with values at two steps or more")
    every = [curve for curves in found.values() for curve in curves.values()]
    notes = span_notes(max(curve.width for curve in every))
    if any(curve.is_carried for curve in every):
        notes.append(CARRIED)
    return cells.merge(pd.concat(tables), on="label"), notes


def _averaged(table: pd.DataFrame, frame: Frame) -> pd.DataFrame:
    """Return the mean of the cells' means, at the steps at which all cells of a curve have one."""
    keys = ["all", *frame.keys]
    sizes = frame.cells.assign(all=0).groupby(keys).size().rename("cells").reset_index()
    groups = table.assign(all=0).groupby([*keys, ENTRY, STEP], sort=False)["mean"]
    means = groups.agg(["mean", "count"]).reset_index().merge(sizes, on=keys)
    return means.assign(mean=means["mean"].where(means["count"] == means["cells"]))


def _stacked(
    frame: Frame, table: pd.DataFrame, x: dict[str, object], title: str, note: str
) -> alt.TopLevelMixin:
    totals = table.groupby([*frame.keys, STEP])["mean"].transform("sum")
    places = {printable(words): place for place, words in enumerate(frame.names.values())}
    table = table.assign(share=table["mean"] / totals, place=table[ENTRY].map(places))
    y = {"field": "share", "type": "quantitative", "title": "share", "scale": {"domain": [0, 1]}}
    colours = frame.entries(PALETTE)
    colours["legend"] |= {"symbolType": "square", "symbolSize": 100}
    area = layer({"type": "area"}, x=x, y=y, color=colours, order={"field": "place"})
    return frame.chart([area], table, title, note)
