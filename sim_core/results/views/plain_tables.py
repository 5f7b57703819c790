"""The views of the frame of runs that `Results` has beside `runs`: `to_frame()`, `means` and `points`.

`Results.runs` calls a parameter `parameters.speed`, and `points` has only labels. `to_frame()` and
`means` call the parameter `speed`, as the caller did. Each view only chooses columns and their order.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import asdict
from functools import partial
from operator import attrgetter
from pathlib import Path
from typing import Any

import pandas as pd

from quorumlab.sim_core.results.columns import Column, Kind, named
from quorumlab.sim_core.results.frame import ABSENT, Frame
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.results import ExperimentResults
from quorumlab.sim_core.results.views.batch_rows import Collections, column_of, n_steps, seed_name
from quorumlab.sim_core.runs.files.small_files import many_reads
from quorumlab.sim_core.runs.points.derived import overlap
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.names import RESERVED, RESOURCES, stored_name


@many_reads()
def rows_frame(workspace: Path, results: ExperimentResults) -> pd.DataFrame:
    """Return a row for each finished run: the columns of `batch_run`, the part and other results."""
    runs = sorted(results.records, key=attrgetter("replicate"))
    finished = [run for run in runs if run.state == State.FINISHED]
    if not finished:
        return pd.DataFrame()
    steps, last_rows = Collections(workspace, finished, "model").last()
    frame = Frame(finished, last_rows)
    numbers = {id(run): number for number, run in enumerate(runs)}
    inputs = [
        Column(Kind.COUNTER, "RunId", lambda run: numbers[id(run)]),
        Column(Kind.COUNTER, "iteration", attrgetter("replicate")),
        Column(Kind.COUNTER, "Step", lambda run: steps.get(run.number, n_steps(run))),
        *_settings(frame),
    ]
    outputs, others = _outputs(frame, results.reported.names)
    columns = [*inputs, *outputs, *frame.part, *others]
    return frame.select(_beside_namesakes(columns, inputs))


def means_frame(results: ExperimentResults) -> pd.DataFrame:
    """Return a row for each point, with the swept settings, the means and the other parameters.

    The means of the outcomes that quorumlab has chosen, such as `max(ill)`, come last.
    """
    frame = Frame(results.records)
    examples = {run.label: run for run in results.records}
    swept = [
        factor._replace(read=partial(_of_point, factor.key))
        for factor in frame.factors
        if any(factor.key in run.point for run in examples.values())
    ]
    varied = [f"parameters.{factor.name}" for factor in frame.factors if factor.is_parameter]
    fixed = [column for column in frame.parameters if not overlap([column.key], varied)]
    means = {column.key: column for column in _results(frame, without=frame.copies())}
    usage = [means.pop(name) for name in RESOURCES if name in means]
    reported = [means.pop(name) for name in results.reported.names if name in means]
    chosen = [means[outcome.name] for outcome in results.meanings.outcomes if outcome.name in means]
    columns = named([*swept, *reported, *fixed, *usage, *chosen, *frame.part], frame.records)

    def of_points(column: Column) -> Any:
        if column.kind is Kind.RESULT:
            return pd.Series(
                [point[column.key].mean for point in results.points], dtype=float
            ).to_numpy()
        return [column.read(examples[key]) if key in examples else None for key in results.labels]

    # pandas cannot group by a name that both the index and a column have.
    index = pd.Index(results.labels, name=None if "label" in columns else "label")
    return pd.DataFrame({name: of_points(column) for name, column in columns.items()}, index=index)


def points_frame(results: ExperimentResults) -> pd.DataFrame:
    """Return a row for each point and result, with the mean and its interval."""
    return pd.DataFrame(
        {"label": label, "metric": name, **asdict(interval)}
        for label, intervals in zip(results.labels, results.points, strict=True)
        for name, interval in intervals.items()
        if name in results.names
    )


def steps_with_plain_names(steps: pd.DataFrame, records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a copy of the steps with columns for the factors by their plain names, and the part."""
    frame = Frame(records)
    added = frame.select([*frame.plain_factors(steps.columns), *frame.part], taken=steps.columns)
    if added.empty:
        return steps.copy()
    runs = pd.MultiIndex.from_tuples([(run.label, run.replicate) for run in records])
    rows = runs.get_indexer(pd.MultiIndex.from_frame(steps[["label", "replicate"]]))
    return pd.concat([steps, added.take(rows).set_axis(steps.index)], axis="columns")


def _settings(frame: Frame) -> list[Column]:
    """Return the parameters, the other factors and the seed, as `batch_run` has them."""
    columns = {column.name: column for column in frame.parameters}
    for factor in frame.factors:
        read = partial(_first_present, factor, columns.get(factor.name, factor))
        columns[factor.name] = factor._replace(read=read)
    seeds = dict.fromkeys(map(seed_name, frame.records))
    return [*columns.values(), *(Column(Kind.SEED, name, partial(_seed, name)) for name in seeds)]


def _outputs(frame: Frame, reported: Collection[str]) -> tuple[list[Column], list[Column]]:
    """Return the results that `batch_run` has, and the other results."""
    if frame.collected:
        prefixed = [stored_name(each.name) for each in frame.collected if each.name in RESERVED]
        others = _results(frame, without={*RESOURCES, *frame.copies(), *prefixed})
        return frame.collected, [*others, *frame.categories]
    metrics = [column for column in _results(frame) if column.key in reported]
    categories = [column for column in frame.categories if column.name not in reported]
    enums = [column for column in frame.categories if column.name in reported]
    return [*metrics, *categories], [*_results(frame, without=reported), *enums]


def _results(frame: Frame, without: Collection[str] = ()) -> list[Column]:
    return [
        column._replace(name=column_of(column.key, frame.records))
        for column in frame.results
        if column.key not in without
    ]


def _beside_namesakes(columns: list[Column], inputs: list[Column]) -> list[Column]:
    """Move each number or collected value to the input of its name, whose place it may take."""
    names = [column.name for column in inputs]

    def place(column: Column) -> int:
        moves = column.name in names and column.kind not in (Kind.CATEGORY, Kind.PART)
        return names.index(column.name) if moves else len(names)

    return sorted(columns, key=place)


def _first_present(factor: Column, parameter: Column, run: RunRecord) -> Any:
    value = factor.read(run)
    return parameter.read(run) if value is ABSENT else value


def _of_point(key: str, run: RunRecord) -> Any:
    return run.point.get(key)


def _seed(name: str, run: RunRecord) -> int | None:
    return run.model_seed if seed_name(run) == name else None
