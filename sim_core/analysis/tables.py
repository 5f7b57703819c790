"""Import results of other programs from a table with one row per run."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from statistics import median
from typing import TYPE_CHECKING

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.simulation import Metrics

if TYPE_CHECKING:
    import pandas as pd

MLFLOW = "mlflow:"
"""Prefix that marks the name of an MLflow experiment."""
ENDINGS = (".csv", ".csv.gz", ".tsv", ".parquet")
SEED_COLUMNS = ("seed", "replicate")
STEP_COLUMNS = ("step", "epoch", "iteration")
INDEX_COLUMN = "Unnamed: 0"
"""Row numbers that pandas writes by default."""
OUTLIER_FACTOR, MIN_RUNS_FOR_OUTLIER = 10, 5
"""An outlier is this many times as far from the median as any other run of its point."""


@dataclass(frozen=True)
class TableRun:
    """A table row with the fields that comparisons need."""

    label: str
    seed: int
    """Index of the row's seed value, or the row index if there is no seed column."""
    metrics: Metrics
    row: int
    """Row number, from 1 and without the header."""
    replicate: int = 0
    state: str = "finished"
    error: str | None = None

    @property
    def is_empty(self) -> bool:
        """Whether no metric has a value."""
        return all(value is None for value in self.metrics.values())


def is_table(name: str) -> bool:
    """Return whether a name refers to a table instead of a workspace experiment.

    >>> is_table("results.csv"), is_table("mlflow:mine"), is_table("quick")
    (True, True, False)
    """
    return name.startswith(MLFLOW) or name.endswith(ENDINGS)


def guess_columns(table: pd.DataFrame, seed: str | None) -> tuple[str, str | None]:
    """Return the point column, which is the only one with text, and the seed column if there is one.

    Raises:
        UserError: the point column is not obvious.
    """
    seed = seed or next((name for name in table.columns if name.lower() in SEED_COLUMNS), None)
    texts = [name for name in table.select_dtypes(exclude="number").columns if name != seed]
    if len(texts) != 1:
        raise UserError(
            "--point is missing. Pass the columns that identify a variant, from: "
            + ", ".join(table.columns)
        )
    if not seed and (steps := [name for name in table.columns if name.lower() in STEP_COLUMNS]):
        raise UserError(
            f"column {steps[0]!r} suggests several rows per run, but they are not independent. "
            "Keep one row per run, and pass --point"
        )
    return texts[0], seed


def runs_of_table(
    table: pd.DataFrame, points: Sequence[str], seed: str | None, metrics: Sequence[str]
) -> tuple[list[str], list[TableRun], list[str]]:
    """Return the point labels in order of first appearance, the runs and the metric names.

    Args:
        table: A row for each run.
        points: Columns that together identify a point.
        seed: Seed column. Runs with the same seed are paired.
        metrics: Columns to compare. Defaults to all other numeric columns.

    Raises:
        UserError: a column is missing, incomplete or not numeric, or a point has a duplicate seed.
    """
    columns = [str(name) for name in table.columns]
    keys = [*points, *([seed] if seed else [])]
    expect_known("column", [*keys, *metrics], columns)
    for name in keys:
        missing = table[name].isna() | (table[name].astype(str) == "")
        if missing.any():
            raise UserError(
                f"column {name!r} has no value in row {missing.argmax() + 1}: fill it in, or remove the row"
            )
    values: dict[str, list[float]] = {}
    for name in metrics or [name for name in columns if name not in (*keys, INDEX_COLUMN)]:
        try:
            values[name] = table[name].astype(float).tolist()
        except (TypeError, ValueError) as error:
            parsed = [_normalised(str(cell).replace(",", ".")) for cell in table[name].dropna()]
            if metrics or 2 * sum(isinstance(cell, float) for cell in parsed) >= len(parsed):
                raise UserError(
                    f"column {name!r} must contain only numbers: {error}. Empty the cells with text, "
                    "or choose other columns with --metric"
                ) from error
    if not values:
        raise UserError("the table has no numeric column to compare")
    labels = [
        ",".join(str(cell).strip() for cell in row)
        for row in zip(*(table[name] for name in points), strict=True)
    ]
    seeds: Iterable[int] = range(len(table))
    if seed:  # 1 and 1.0 are one seed; a float would lose the digits of a large one
        seeds = table.groupby(table[seed].astype(str).str.strip().str.removesuffix(".0")).ngroup()
    runs: dict[tuple[str, int], TableRun] = {}
    for row, (label, number, cells) in enumerate(
        zip(labels, seeds, zip(*values.values(), strict=True), strict=True), 1
    ):
        numbers = {n: v if math.isfinite(v) else None for n, v in zip(values, cells, strict=True)}
        run, earlier = TableRun(label, int(number), numbers, row), runs.get((label, number))
        if earlier is None or earlier.is_empty:  # a failed run may have been repeated
            runs[label, number] = run
        elif not run.is_empty:
            both = table.iloc[[earlier.row - 1, row - 1]].astype(str)
            differing = [name for name in columns if both[name].nunique() > 1]
            raise UserError(
                f"data rows {earlier.row} and {row} both belong to point {label} with the same {seed}. "
                f"They differ in: {', '.join(differing) or 'nothing'}. If one of these columns is a "
                "setting, add it to --point, separated by a comma. Otherwise remove one row"
            )
    return list(dict.fromkeys(labels)), list(runs.values()), list(values)


def table_warnings(runs: Sequence[TableRun], metrics: Sequence[str]) -> Iterator[str]:
    """Yield likely mistakes in a table: two spellings of one point, and extreme outliers."""
    points: dict[str, list[TableRun]] = {}
    for run in runs:
        points.setdefault(run.label, []).append(run)
    spellings: dict[object, str] = {}
    for label, own in points.items():
        first = spellings.setdefault(tuple(map(_normalised, label.split(","))), label)
        if first != label:
            yield f"{first} and {label} count as two points. If they are one, spell them alike"
        for metric in metrics:
            values = {run.row: v for run in own if (v := run.metrics[metric]) is not None}
            if len(values) < MIN_RUNS_FOR_OUTLIER:
                continue
            centre = median(values.values())
            *_, (second, _), (largest, row) = sorted(
                (abs(v - centre), r) for r, v in values.items()
            )
            if largest > OUTLIER_FACTOR * second > 0:
                yield f"data row {row}: {metric} is {values[row]:g}, far from the other runs of {label}"


def _normalised(cell: str) -> float | str:
    try:
        return float(cell)
    except ValueError:
        return cell.lower()
