"""Import results of other programs from a table with one row per run."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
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


@dataclass(frozen=True)
class TableRun:
    """A table row with the fields that comparisons need."""

    label: str
    seed: int
    """Index of the row's seed value, or the row index if there is no seed column."""
    metrics: Metrics
    replicate: int = 0
    state: str = "finished"
    error: str | None = None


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
    for name in metrics or [name for name in columns if name not in keys]:
        try:
            values[name] = table[name].astype(float).tolist()
        except (TypeError, ValueError) as error:
            if metrics:
                raise UserError(f"column {name!r} must contain only numbers: {error}") from error
    if not values:
        raise UserError("the table has no numeric column to compare")
    labels = [
        ",".join(map(str, row)) for row in zip(*(table[name] for name in points), strict=True)
    ]
    seeds = table.groupby(seed).ngroup() if seed else range(len(table))
    seen: dict[tuple[str, int], int] = {}
    runs = []
    for row, (label, number, cells) in enumerate(
        zip(labels, seeds, zip(*values.values(), strict=True), strict=True), 1
    ):
        if seen.setdefault((label, number), row) != row:
            raise UserError(
                f"rows {seen[label, number]} and {row} both belong to point {label} with the same {seed}. "
                "If they differ in another column, add it to --point"
            )
        row_metrics = {
            n: v if math.isfinite(v) else None for n, v in zip(values, cells, strict=True)
        }
        runs.append(TableRun(label, int(number), row_metrics))
    return list(dict.fromkeys(labels)), runs, list(values)
