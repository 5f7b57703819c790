"""Results as data frames in which a parameter has the name that the call gave it.

`Results.runs` calls a parameter `parameters.speed`, and `Results.points` has only labels. Released tables
get no new column, since that breaks users' merges. So `to_frame()` and `means` are tables of their own,
which call it `speed`.

A model may report a result under the name of a parameter. The result then keeps the name, as in Mesa's
`batch_run`. With `infected=[1, 5]` at the start and a result `infected`, the values 1 and 5 are in the column
`parameters.infected`. If the result only repeats the parameter, there is one column.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from quorumlab.sim_core.analysis.batch_rows import rows_of_runs
from quorumlab.sim_core.analysis.frames import without_settings
from quorumlab.sim_core.analysis.intervals import Interval
from quorumlab.sim_core.analysis.records import RunRecord, metric_names, part_column
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.metrics.names import RESOURCES, own_name
from quorumlab.sim_core.runs.derived import overlap
from quorumlab.sim_core.runs.run_row import State

SECTION = "parameters."


def rows_frame(workspace: Path, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return the `batch_rows`, with each varied setting that a result would hide."""
    found = list(rows_of_runs(workspace, records))
    frame = pd.DataFrame([row for _, row in found])
    varied = [(_varied(run), row) for run, row in found]
    for key in dict.fromkeys(key for run in records for key in _varied(run)):
        name = key.removeprefix(SECTION)
        if any(key in own and row.get(name) != own[key] for own, row in varied):
            values = pd.Series([own.get(key) for own, _ in varied])
            frame.insert(list(frame).index(name), _full_name(key), values)
    part = part_column(records, frame.columns)
    if part is not None:
        frame[part] = [run.origin.part for run, _ in found]
    return frame


def means_frame(
    results: ExperimentResults, outcomes: ExperimentResults | None = None
) -> pd.DataFrame:
    """Return a row for each point, by its label: what varies, the means, and the other parameters.

    The means of the chosen `outcomes`, such as `max(ill)`, come last.
    """
    runs = {run.label: run for run in results.records}
    points = [runs.get(label) for label in results.labels]
    varied = _columns(_of_point(run) if run else {} for run in points)
    fixed = _columns(_fixed(run, varied) if run else {} for run in points)
    means = _means(results.points, metric_names(results.records))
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
            each.name for each in outcomes.meanings.outcomes if each.name in outcomes.meanings.added
        ]
        by_label = dict(zip(outcomes.labels, outcomes.points, strict=True))
        own = [by_label[label] for label in results.labels]
        columns |= _means(own, [name for name in added if name not in columns])
    part = part_column(results.records, columns)
    if part is not None:
        columns[part] = [run and run.origin.part for run in points]
    # pandas cannot group by a name that both the index and a column have.
    index = pd.Index(results.labels, name=None if "label" in columns else "label")
    return pd.DataFrame(columns, index=index)


def steps_with_plain_names(steps: pd.DataFrame, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return the steps with a last column for the part, and for each swept parameter's plain name if free."""
    names = list(steps.columns)
    settings = [name for name in names if name not in without_settings(names)]
    plain = {key.removeprefix(SECTION): key for key in settings if key.startswith(SECTION)}
    added = {name: steps[key] for name, key in plain.items() if name not in steps}
    part = part_column(records, [*names, *added])
    if part is not None:
        added[part] = steps["label"].map({run.label: run.origin.part for run in records})
    return pd.concat([steps, pd.DataFrame(added)], axis="columns") if added else steps


def _of_point(run: RunRecord) -> dict[str, Any]:
    """Return the settings of a run's point. A parameter called `kind` is stored under its section's key."""
    return {f"{SECTION}kind" if k == "parameters" else k: v for k, v in run.point.items()}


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
    """Return the column of a setting whose plain name a result has, as `Results.steps` calls it."""
    return key if key.startswith(SECTION) else f"settings.{key}"
