"""The frame of runs: every column that a table of runs or points can have.

A table is a selection of these columns, so an outcome cannot be missing from one of them, and
`columns.named` settles their names. `Frame.table` is `Results.runs`, `runs.parquet` and MLflow's
`replicates.csv`. `views/` has `to_frame()`, `means` and `points`. Outputs that are no data frames,
such as `summary.json` and MLflow's metrics, take their columns from `result_names`.

For a sweep over `spread`, two rows are:

    fields                      factors   results          categories
    label       replicate ...   spread    ill   max(ill)   winner
    spread-0.2  0               0.2       0.0   41.0       red
    spread-0.4  0               0.4       0.0   77.0       blue

The frame holds no values. It reads them from the records, one column at a time.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.results.columns import Column, Kind, named
from quorumlab.sim_core.results.records.categories import categories_of, category_names
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.runs.points.point_values import plain_name
from quorumlab.sim_core.runs.points.slices import PART
from quorumlab.sim_core.settings.metrics.names import (
    COLUMNS,
    COST,
    RESOURCES,
    own_name,
    stored_name,
)
from quorumlab.sim_core.text.escaping import as_text, fits_one_column

if TYPE_CHECKING:
    import pandas as pd

ABSENT = float("nan")
"""The placeholder for a setting that a run does not have. None is a value of a setting."""
FIELDS = {
    "run_id": "run_id",
    "label": "label",
    "replicate": "replicate",
    "draw": "draw",
    "model_seed": "model_seed",
    "state": "state",
    "steps": "steps",
    "ledger_head": "stored.ledger_head",
    "ledger_rows": "stored.ledger_rows",
    "error": "error",
}
"""The columns that describe a run, with the attribute of the record that each one shows."""
LastRows = Mapping[int, Mapping[str, Any]]
"""The values that the model has collected last in each run, by the run's `number`."""


def result_names(records: Sequence[RunRecord]) -> list[str]:
    """Return the metrics and the outcomes of runs, without the candidates that were not chosen."""
    meanings = meanings_of(records)
    return [
        name
        for name in metric_names(records)
        if name not in meanings.added or meanings.outcome(name)
    ]


class Frame:
    """The columns of some runs, in groups."""

    def __init__(self, records: Sequence[RunRecord], last_rows: LastRows | None = None) -> None:
        """Find the columns. Collected values are in files, so a view has to ask for them."""
        self.records = records
        self.fields = [
            Column(Kind.RESERVED, name, attrgetter(path))
            for name, path in FIELDS.items()
            if name != "draw" or any(run.drawn for run in records)
        ]
        has_parts = any(run.origin.parts for run in records)
        self.part = [Column(Kind.PART, PART, attrgetter("origin.part"))] if has_parts else []
        self.factors = [
            Column(Kind.FACTOR, plain_name(key), partial(_factor, key), key)
            for key in _keys((*run.point, *(run.drawn or ())) for run in records)
        ]
        self.parameters = [
            Column(Kind.PARAMETER, name, partial(_parameter, name), f"parameters.{name}")
            for name in _keys(run.config.get("parameters", ()) for run in records)
        ]
        last_rows = last_rows or {}
        self.collected = [
            Column(Kind.COLLECTED, name, partial(_collected, last_rows, name))
            for name in _keys(last_rows.values())
        ]
        self.results = [
            Column(Kind.RESULT, name, partial(_result, name), name)
            for name in result_names(records)
        ]
        self.categories = [
            Column(Kind.CATEGORY, name, partial(_category, name))
            for name in category_names(records)
        ]

    def copies(self) -> set[str]:
        """Return the results such as `metrics.cost` that the runs also have under their own names."""
        meanings = meanings_of(self.records)
        in_use = {*RESOURCES, *meanings.defined, *([COST] if meanings.has_cost else [])}
        keys = {column.key for column in self.results}
        return {key for key in keys if own_name(key) != key and own_name(key) in keys - in_use}

    def select(self, columns: Iterable[Column], taken: Iterable[str] = ()) -> pd.DataFrame:
        """Return a row for each run with some columns, under names that are not `taken`."""
        import pandas as pd

        values = {
            name: pd.Series(
                [column.read(run) for run in self.records],
                dtype=float if column.kind is Kind.RESULT else None,
            )
            for name, column in named(columns, self.records, taken).items()
        }
        return pd.DataFrame(values, index=pd.RangeIndex(len(self.records)), copy=False)

    def table(self) -> pd.DataFrame:
        """Return the fields, the factors by their keys, and all results."""
        run_id, label, *fields, error = self.fields
        factors = [
            self._in_one_type(factor)._replace(kind=Kind.RESERVED, name=factor.key)
            for factor in self.factors
        ]
        # `state` becomes `metrics.state` here, which makes its copy redundant.
        redundant = {key for key in self.copies() if own_name(key) in COLUMNS}
        results = [column for column in self.results if column.key not in redundant]
        columns = [run_id, label, *factors, *fields, *results, error, *self.categories, *self.part]
        return self.select(columns, taken=COLUMNS)

    def plain_factors(self, present: Collection[str]) -> list[Column]:
        """Return the factors to add to a table, except those whose name and key it both has."""
        return [
            self._in_one_type(factor)
            for factor in self.factors
            if factor.name not in present or factor.key not in present
        ]

    def _in_one_type(self, factor: Column) -> Column:
        """Return a factor, with strings as its values if they do not fit a single Parquet type."""

        def given(run: RunRecord) -> Any:
            value = factor.read(run)
            return None if value is ABSENT else value

        if fits_one_column([given(run) for run in self.records]):
            return factor
        return factor._replace(read=lambda run: as_text(given(run)))


def _keys(rows: Iterable[Iterable[str]]) -> list[str]:
    return list(dict.fromkeys(key for row in rows for key in row))


def _factor(key: str, run: RunRecord) -> Any:
    if run.drawn and key in run.drawn:
        return run.drawn[key]
    return run.point.get(key, ABSENT)


def _parameter(name: str, run: RunRecord) -> Any:
    return run.config.get("parameters", {}).get(name, ABSENT)


def _collected(last_rows: LastRows, name: str, run: RunRecord) -> Any:
    """Return the last collected value, or the run's result if a number was read again later."""
    value = last_rows.get(run.number, {}).get(name)
    if not isinstance(value, int | float | None):
        return value
    result = run.metrics.get(stored_name(name), value)
    return value if value == result else result  # an integer or a boolean keeps its type


def _result(name: str, run: RunRecord) -> float | None:
    return run.metrics.get(name)


def _category(name: str, run: RunRecord) -> str | None:
    return categories_of(run).get(name)
