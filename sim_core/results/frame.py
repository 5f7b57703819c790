"""The frame of runs: a row for each run, with its factors and all its results.

Every table of runs or points is a view of this frame, so an outcome cannot be missing from one of
them. `Frame.table` is `Results.runs`, `runs.parquet` and MLflow's `replicates.csv`. `views/` has
`to_frame()`, `means` and `points`. Outputs that are no data frames, such as `summary.json` and
MLflow's metrics, take their columns from `result_names`.

A factor and a result may have the same name, and each view has its own rule for that. The frame
therefore keeps its columns in groups. For a sweep over `spread`, two rows are:

    runs                        factors             results          categories
    label       replicate ...   parameters.spread   ill   max(ill)   winner
    spread-0.2  0               0.2                 0.0   41.0       red
    spread-0.4  0               0.4                 0.0   77.0       blue

The frame is built for an output, and then released. Between the stages, the driver holds only the
records, whose numbers are already stored in columns (`records/metric_columns.py`).
"""

from __future__ import annotations

from collections.abc import Collection, Container, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.results.records.categories import categories_of, category_names
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of, metric_names
from quorumlab.sim_core.runs.points.point_values import plain_name
from quorumlab.sim_core.runs.points.slices import PART
from quorumlab.sim_core.settings.metrics.names import COLUMNS, PREFIX
from quorumlab.sim_core.text.escaping import as_text, fits_one_column

if TYPE_CHECKING:
    import pandas as pd

ABSENT = float("nan")
"""The placeholder for a factor that a run does not have. None is a value of a factor."""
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
    PART: "origin.part",
}
"""The columns of `Frame.runs`, with the attribute of the record that each one shows."""


def result_names(records: Sequence[RunRecord]) -> list[str]:
    """Return the metrics and the outcomes of runs, without the candidates that were not chosen."""
    meanings = meanings_of(records)
    return [
        name
        for name in metric_names(records)
        if name not in meanings.added or meanings.outcome(name)
    ]


@dataclass(frozen=True)
class Frame:
    """Groups of columns with the same rows, one for each run."""

    runs: pd.DataFrame
    """The `FIELDS`. `draw` is there only with uncertain inputs, and `part` only with parts."""
    factors: pd.DataFrame
    """The swept and the drawn settings by key, as the objects that the study has given."""
    results: pd.DataFrame
    """The `result_names`. A value that is undefined or missing is NaN."""
    categories: pd.DataFrame

    @classmethod
    def of(cls, records: Sequence[RunRecord]) -> Frame:
        """Return the frame of some runs. Only one column is held as Python objects at a time."""
        import pandas as pd

        fields = dict(FIELDS)
        if not any(run.drawn for run in records):
            del fields["draw"]
        if not any(run.origin.parts for run in records):
            del fields[PART]
        keys = dict.fromkeys(key for run in records for key in (*run.point, *(run.drawn or ())))
        runs = {name: pd.Series(map(attrgetter(path), records)) for name, path in fields.items()}
        factors = {
            key: pd.Series([_factor(run, key) for run in records], dtype=object) for key in keys
        }
        results = {
            name: pd.Series([run.metrics.get(name) for run in records], dtype=float)
            for name in result_names(records)
        }
        categories = {
            name: pd.Series([categories_of(run).get(name) for run in records])
            for name in category_names(records)
        }
        rows = pd.RangeIndex(len(records))
        groups = runs, factors, results, categories
        return cls(*(pd.DataFrame(columns, index=rows, copy=False) for columns in groups))

    def table(self) -> pd.DataFrame:
        """Return all columns side by side. A result whose name is taken gets a prefix."""
        import pandas as pd

        runs = {str(name): values for name, values in self.runs.items()}
        error = runs.pop("error")
        runs.pop(PART, None)
        taken = {*COLUMNS, *runs, *self.factors}
        columns = {name: runs.pop(name) for name in ("run_id", "label")}
        columns |= {str(key): _in_one_type(values) for key, values in self.factors.items()} | runs
        for name in self.results:
            columns[f"{PREFIX}{name}" if name in taken else str(name)] = self.results[name]
        columns["error"] = error
        for name in self.categories:
            column = f"{PREFIX}{name}" if name in taken else str(name)
            while column in columns:  # such as the code of an `IntEnum`
                column += ".name"
            columns[column] = self.categories[name]
        return pd.DataFrame(columns | self.part_column(columns), copy=False)

    def part_column(self, taken: Container[str]) -> dict[str, pd.Series]:
        """Return the column of the study's parts under a free name, if the study has parts."""
        if PART not in self.runs:
            return {}
        return {f"study.{PART}" if PART in taken else PART: self.runs[PART]}

    def plain_factors(self, taken: Collection[str]) -> dict[str, pd.Series]:
        """Return the factors by their plain names, for a table that has the columns `taken`.

        If a plain name is taken, the factor keeps its key. If the key is also taken, the table
        already has the factor.
        """
        columns = {}
        for key in map(str, self.factors):
            name = next((name for name in (plain_name(key), key) if name not in taken), None)
            if name is not None:
                columns[name] = _in_one_type(self.factors[key])
        return columns


def _factor(record: RunRecord, key: str) -> Any:
    if record.drawn and key in record.drawn:
        return record.drawn[key]
    return record.point.get(key, ABSENT)


def _in_one_type(factor: pd.Series) -> pd.Series:
    """Return the values of a factor, as strings if they do not fit a single Parquet type."""
    import pandas as pd

    values = factor.tolist()
    given = [None if value is ABSENT else value for value in values]
    return pd.Series(values if fits_one_column(given) else list(map(as_text, given)))
