"""The views of the frame of runs that `Results` has beside `runs`: `to_frame()`, `means` and `points`.

`Results.runs` calls a parameter `parameters.speed`, and `points` has only labels. `to_frame()` and
`means` call the parameter `speed`, as the caller did.

A model may report a result under the name of a parameter. The result then keeps the name, as in Mesa's
`batch_run`. With `infected=[1, 5]` at the start and a result `infected`, the values 1 and 5 are in the column
`parameters.infected`. If the result only repeats the parameter, there is one column.

`to_frame()` has one row for each run, so that a mean over its rows is a mean over runs. It begins with the
columns of `batch_run` that describe a whole run, and adds the other results of the frame, such as outcomes.
If a column with different values already has a result's name, the result is in `metrics.NAME`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from pandas.api.types import is_numeric_dtype

from quorumlab.sim_core.results.frame import ABSENT, Frame
from quorumlab.sim_core.results.means.intervals import Interval
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.results import ExperimentResults
from quorumlab.sim_core.results.series.steps import without_settings
from quorumlab.sim_core.results.views.batch_rows import column_of, last_rows
from quorumlab.sim_core.runs.points.derived import overlap
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.names import PREFIX, RESOURCES, own_name

SECTION = "parameters."
RUN = ["label", "replicate"]
"""The columns that identify a run within an experiment."""


def rows_frame(workspace: Path, results: ExperimentResults) -> pd.DataFrame:
    """Return a row for each finished run, with its settings, its part and its results."""
    rows = dict(last_rows(workspace, results.reported.records))
    if not rows:
        return pd.DataFrame()
    finished = [results.records[index] for index in rows]
    frame = Frame.of(finished)
    table = pd.DataFrame(list(rows.values()))
    for stored_key, factor in frame.factors.items():
        key = _key_of(str(stored_key))
        name = key.removeprefix(SECTION)
        pairs = zip(factor, rows.values(), strict=True)
        if any(value is not ABSENT and row.get(name) != value for value, row in pairs):
            values = pd.Series([None if value is ABSENT else value for value in factor])
            table.insert(list(table).index(name), _full_name(key), values)
    columns = dict(table.items()) | frame.part_column(table.columns)
    for name, other_name, values in _results(frame, finished):
        for column in (name, other_name):
            if _agree(columns.setdefault(column, values), values):
                break
    return pd.DataFrame(columns)


def _results(frame: Frame, runs: Sequence[RunRecord]) -> Iterator[tuple[str, str, pd.Series]]:
    """Yield the name, a fallback name and the values of each result and category."""
    metrics = [str(name) for name in frame.results if name not in RESOURCES]
    for metric in metrics:
        name = own_name(column_of(metric, runs))
        yield name, PREFIX + name, frame.results[metric]
    for name in map(str, frame.categories):
        is_enum = name in map(own_name, metrics)  # the metric holds the enum's code
        yield name, f"{name}.name" if is_enum else PREFIX + name, frame.categories[name]


def _agree(column: pd.Series, values: pd.Series) -> bool:
    if is_numeric_dtype(column) and is_numeric_dtype(values):
        return np.allclose(column.astype(float), values, rtol=1e-9, atol=0, equal_nan=True)
    pairs = zip(column.tolist(), values.tolist(), column.isna() & values.isna(), strict=True)
    return all(
        are_missing or (np.isscalar(existing) and existing == value)
        for existing, value, are_missing in pairs
    )


def points_frame(results: ExperimentResults) -> pd.DataFrame:
    """Return a row for each point and result, with the mean and its interval."""
    return pd.DataFrame(
        {"label": label, "metric": name, **asdict(interval)}
        for label, intervals in zip(results.labels, results.points, strict=True)
        for name, interval in intervals.items()
        if name in results.names
    )


def means_frame(results: ExperimentResults) -> pd.DataFrame:
    """Return a row per point label, with the varied settings, means and other parameters.

    The means of the outcomes that quorumlab has chosen, such as `max(ill)`, come last.
    """
    runs = {run.label: run for run in results.records}
    points = [runs.get(label) for label in results.labels]
    varied = _columns(_of_point(run) if run else {} for run in points)
    fixed = _columns(_fixed(run, varied) if run else {} for run in points)
    of_metrics = _means(results.points, results.reported.names)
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
    outcomes = [outcome.name for outcome in results.meanings.outcomes]
    chosen = [name for name in outcomes if name in results.meanings.added and name not in columns]
    columns |= _means(results.points, chosen)
    for name, parts in Frame.of(list(runs.values())).part_column(columns).items():
        columns[name] = parts.set_axis(list(runs)).reindex(results.labels).tolist()
    # pandas cannot group by a name that both the index and a column have.
    index = pd.Index(results.labels, name=None if "label" in columns else "label")
    return pd.DataFrame(columns, index=index)


def steps_with_plain_names(steps: pd.DataFrame, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return the steps with added columns for plain parameter names, the part and drawn inputs."""
    names = list(steps.columns)
    settings = [name for name in names if name not in without_settings(names)]
    plain = {key.removeprefix(SECTION): key for key in settings if key.startswith(SECTION)}
    added = {name: steps[key] for name, key in plain.items() if name not in steps}
    frame = Frame.of(records)
    of_runs = frame.part_column({*names, *added})
    of_runs |= frame.plain_factors({*names, *added, *of_runs})
    if of_runs:
        runs, owners = (pd.MultiIndex.from_frame(table[RUN]) for table in (frame.runs, steps))
        rows = runs.get_indexer(owners)
        added |= {name: values.take(rows).set_axis(steps.index) for name, values in of_runs.items()}
    return pd.concat([steps, pd.DataFrame(added)], axis="columns") if added else steps


def _key_of(stored: str) -> str:
    """Return the key of a factor. A parameter called `kind` is stored under the key of its section."""
    return f"{SECTION}kind" if stored == "parameters" else stored


def _of_point(run: RunRecord) -> dict[str, Any]:
    return {_key_of(key): value for key, value in run.point.items()}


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
