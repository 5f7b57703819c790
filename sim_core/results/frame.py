"""The runs as a data frame."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.results.records.categories import categories_of, category_names
from quorumlab.sim_core.results.records.record import RunRecord, part_column
from quorumlab.sim_core.runs.points.point_values import plain_name
from quorumlab.sim_core.settings.metrics.names import COLUMNS, PREFIX
from quorumlab.sim_core.text.escaping import as_text, fits_one_column

if TYPE_CHECKING:
    import pandas as pd


ABSENT = float("nan")
"""The placeholder in a table for a setting or a metric that a run does not have."""


def runs_frame(records: Sequence[RunRecord]) -> pd.DataFrame:
    """Return a row per run: identity, point and drawn values, seed, state, metrics, categories."""
    import pandas as pd

    shapes = dict.fromkeys(
        (tuple(run.point), tuple(run.drawn or ()), tuple(run.metrics)) for run in records
    )
    drawn = {key for _, keys, _ in shapes for key in keys}
    settings = {key for keys, _, _ in shapes for key in keys} | drawn
    taken = COLUMNS | settings | {"model_seed"} | ({"draw"} if drawn else set())
    run_columns = [
        "replicate",
        "draw",
        "model_seed",
        "state",
        "steps",
        "ledger_head",
        "ledger_rows",
    ]
    if not drawn:
        run_columns.remove("draw")
    readers: dict[str, Callable[[RunRecord], Any]] = {}
    for (
        point_keys,
        drawn_keys,
        metrics,
    ) in shapes:  # columns are in the order of their first appearance
        readers |= {name: attrgetter(name) for name in ("run_id", "label")}
        readers |= {key: partial(_setting, key) for key in (*point_keys, *drawn_keys)}
        readers |= {
            name: attrgetter(f"stored.{name}" if name.startswith("ledger") else name)
            for name in run_columns
        }
        readers |= {
            PREFIX + metric if metric in taken else metric: partial(_metric, metric)
            for metric in metrics
        }
        readers["error"] = attrgetter("error")
    for name in category_names(records):
        column = PREFIX + name if name in taken else name
        while column in readers:  # such as the code of an `IntEnum`
            column += ".name"
        readers[column] = partial(_category, name)
    part = part_column(records, readers)
    if part is not None:
        readers[part] = attrgetter("origin.part")
    columns = {}
    for name, read in readers.items():  # hold only one column as Python objects at a time
        values = list(map(read, records))
        if name in settings:
            values = _in_one_type(values)
        columns[name] = pd.Series(values)
    return pd.DataFrame(columns)


def plain_factors(records: Sequence[RunRecord], taken: Collection[str]) -> pd.DataFrame:
    """Return a row per run with the swept and drawn settings by their plain names.

    These are additional columns for a table that already has the columns `taken`. If a plain name
    is taken, the setting keeps its key. If the key is also taken, the table already has the
    setting.
    """
    import pandas as pd

    columns = {}
    for key in dict.fromkeys(key for run in records for key in (*run.point, *(run.drawn or ()))):
        name = next((name for name in (plain_name(key), key) if name not in taken), None)
        if name is not None:
            columns[name] = pd.Series(_in_one_type([_setting(key, run) for run in records]))
    return pd.DataFrame(columns, index=pd.RangeIndex(len(records)))


def _setting(key: str, record: RunRecord) -> Any:
    if record.drawn and key in record.drawn:
        return record.drawn[key]
    return record.point.get(key, ABSENT)


def _metric(name: str, record: RunRecord) -> float | None:
    return record.metrics.get(name, ABSENT)


def _category(name: str, record: RunRecord) -> str | None:
    return categories_of(record).get(name)


def _in_one_type(values: list[Any]) -> list[Any]:
    """Return the values of a setting, as strings if they do not fit a single Parquet type."""
    given = [None if value is ABSENT else value for value in values]
    return values if fits_one_column(given) else list(map(as_text, given))
