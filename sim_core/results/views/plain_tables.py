"""Results as data frames in which parameters have the names that the caller gave them.

`Results.runs` calls a parameter `parameters.speed`, and `Results.points` has only labels. `to_frame()`
and `means` call the parameter `speed`.

A model may report a result under the name of a parameter. The result then keeps the name, as in Mesa's
`batch_run`. With `infected=[1, 5]` at the start and a result `infected`, the values 1 and 5 are in the column
`parameters.infected`. If the result only repeats the parameter, there is one column.

`to_frame()` has one row for each run, so that a mean over its rows is a mean over runs. It begins with the
columns of `batch_run` that describe a whole run, and adds the other results, such as named outcomes.
If a column with different values already has a result's name, the result is in `metrics.NAME`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from pandas.api.types import is_numeric_dtype

from quorumlab.sim_core.results.frame import plain_factors
from quorumlab.sim_core.results.means.intervals import Interval
from quorumlab.sim_core.results.records.categories import categories_of, category_names
from quorumlab.sim_core.results.records.record import RunRecord, metric_names, part_column
from quorumlab.sim_core.results.results import ExperimentResults
from quorumlab.sim_core.results.series.steps import without_settings
from quorumlab.sim_core.results.views.batch_rows import column_of, last_rows
from quorumlab.sim_core.runs.points.derived import overlap
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.names import PREFIX, RESOURCES, own_name

SECTION = "parameters."


def rows_frame(workspace: Path, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a row for each finished run, with its settings, its part and its results."""
    run_rows = list(last_rows(workspace, records))
    frame = pd.DataFrame([row for _, row in run_rows])
    varied = [(_varied(run), row) for run, row in run_rows]
    for key in dict.fromkeys(key for run in records for key in _varied(run)):
        name = key.removeprefix(SECTION)
        if any(key in settings and row.get(name) != settings[key] for settings, row in varied):
            values = pd.Series([settings.get(key) for settings, _ in varied])
            frame.insert(list(frame).index(name), _full_name(key), values)
    part = part_column(records, frame.columns)
    if part is not None:
        frame[part] = [run.origin.part for run, _ in run_rows]
    return _with_results(frame, [run for run, _ in run_rows]) if run_rows else frame


def _with_results(frame: pd.DataFrame, runs: Sequence[RunRecord]) -> pd.DataFrame:
    """Return the rows of these runs with their missing results added."""
    columns = dict(frame.items())
    for (name, other_name), values in _results(runs):
        for column in (name, other_name):
            if _agree(columns.setdefault(column, values), values):
                break
    return pd.DataFrame(columns)


def _results(runs: Sequence[RunRecord]) -> Iterator[tuple[tuple[str, str], pd.Series]]:
    """Yield the name, a fallback name and the values of each metric and category."""
    metrics = [name for name in metric_names(runs) if name not in RESOURCES]
    for metric in metrics:
        name = own_name(column_of(metric, runs))
        values = [run.metrics.get(metric) for run in runs]
        yield (name, PREFIX + name), pd.Series(values, dtype=float)
    for name in category_names(runs):
        is_enum = name in map(own_name, metrics)  # the metric holds the enum's code
        other_name = f"{name}.name" if is_enum else PREFIX + name
        yield (name, other_name), pd.Series([categories_of(run).get(name) for run in runs])


def _agree(column: pd.Series, values: pd.Series) -> bool:
    if is_numeric_dtype(column) and is_numeric_dtype(values):
        return np.allclose(column.astype(float), values, rtol=1e-9, atol=0, equal_nan=True)
    pairs = zip(column.tolist(), values.tolist(), column.isna() & values.isna(), strict=True)
    return all(
        are_missing or (np.isscalar(existing) and existing == value)
        for existing, value, are_missing in pairs
    )


def means_frame(
    results: ExperimentResults, outcomes: ExperimentResults | None = None
) -> pd.DataFrame:
    """Return a row per point label, with the varied settings, means and other parameters.

    The means of the chosen `outcomes`, such as `max(ill)`, come last.
    """
    runs = {run.label: run for run in results.records}
    points = [runs.get(label) for label in results.labels]
    varied = _columns(_of_point(run) if run else {} for run in points)
    fixed = _columns(_fixed(run, varied) if run else {} for run in points)
    of_metrics = _means(results.points, metric_names(results.records))
    means = {column_of(name, [*runs.values()]): values for name, values in of_metrics.items()}
    for key in varied:
        name = key.removeprefix(SECTION)
        if name in means and _repeats(results.records, name, key):
            del means[name]

    columns = {}
    for key, values in varied.items():
        name = key.removeprefix(SECTION)
        columns[_full_name(key) if name in means else name] = values
    usage = {name: means.pop(name) for name in RESOURCES if name in means}
    columns |= means
    for key, values in fixed.items():
        columns.setdefault(key.removeprefix(SECTION), values)
    columns |= {name: values for name, values in usage.items() if name not in columns}
    if outcomes is not None:
        added = [
            outcome.name
            for outcome in outcomes.meanings.outcomes
            if outcome.name in outcomes.meanings.added
        ]
        by_label = dict(zip(outcomes.labels, outcomes.points, strict=True))
        outcome_points = [by_label[label] for label in results.labels]
        columns |= _means(outcome_points, [name for name in added if name not in columns])
    part = part_column(results.records, columns)
    if part is not None:
        columns[part] = [run and run.origin.part for run in points]
    # pandas cannot group by a name that both the index and a column have.
    index = pd.Index(results.labels, name=None if "label" in columns else "label")
    return pd.DataFrame(columns, index=index)


def steps_with_plain_names(steps: pd.DataFrame, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return the steps with added columns for plain parameter names, the part and drawn inputs."""
    names = list(steps.columns)
    settings = [name for name in names if name not in without_settings(names)]
    plain = {key.removeprefix(SECTION): key for key in settings if key.startswith(SECTION)}
    added = {name: steps[key] for name, key in plain.items() if name not in steps}
    part = part_column(records, [*names, *added])
    if part is not None:
        added[part] = steps["label"].map({run.label: run.origin.part for run in records})
    factors = plain_factors(records, {*names, *added})
    if not factors.empty:
        runs = pd.MultiIndex.from_tuples([(run.label, run.replicate) for run in records])
        run_indices = runs.get_indexer(pd.MultiIndex.from_frame(steps[["label", "replicate"]]))
        added |= {
            str(name): values.take(run_indices).set_axis(steps.index)
            for name, values in factors.items()
        }
    return pd.concat([steps, pd.DataFrame(added)], axis="columns") if added else steps


def _of_point(run: RunRecord) -> dict[str, Any]:
    """Return the settings of a run's point.

    A parameter called `kind` is stored under the key of its section.
    """
    return {
        f"{SECTION}kind" if key == "parameters" else key: value for key, value in run.point.items()
    }


def _varied(run: RunRecord) -> dict[str, Any]:
    return {**_of_point(run), **(run.drawn or {})}


def _fixed(run: RunRecord, varied: Iterable[str]) -> dict[str, Any]:
    """Return the parameters of which no part is swept or drawn."""
    changing = [*varied, *(run.drawn or ())]
    given = {SECTION + name: value for name, value in run.config.get("parameters", {}).items()}
    return {key: value for key, value in given.items() if not overlap([key], changing)}


def _columns(rows: Iterable[Mapping[str, Any]]) -> dict[str, list[Any]]:
    rows = list(rows)
    keys = dict.fromkeys(key for row in rows for key in row)
    return {key: [row.get(key) for row in rows] for key in keys}


def _means(points: Sequence[Mapping[str, Interval]], names: Sequence[str]) -> dict[str, Any]:
    """Return the means of each metric. `metrics.cost` is left out where it is a copy of `cost`."""
    means = {name: [point[name].mean for point in points] for name in names}
    return {
        name: pd.Series(values, dtype=float).to_numpy()
        for name, values in means.items()
        if own_name(name) == name or means.get(own_name(name)) != values
    }


def _repeats(records: Sequence[RunRecord], metric: str, key: str) -> bool:
    finished = (run for run in records if run.state == State.FINISHED)
    return all(run.metrics.get(metric) == _of_point(run).get(key) for run in finished)


def _full_name(key: str) -> str:
    """Return the column name, as in `Results.steps`, of a setting that a result would hide."""
    return key if key.startswith(SECTION) else f"settings.{key}"
