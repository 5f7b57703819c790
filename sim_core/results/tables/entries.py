"""Make the rows of `key` and `value` for a run whose dictionary was small, and gave metrics instead.

A key that is a number or a string is read from the metric's name. A run notes all other keys, such as
tuples, in its details: the `names` that they have in its metrics, and the `column` of their values.
"""

from __future__ import annotations

import pyarrow as pa

from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.records.arrow import decoded
from quorumlab.sim_core.runs.records.stored import KEYS, SMALL


def noted_keys(run: RunRecord, name: str) -> tuple[list[str], pa.Array]:
    """Return the metrics of a run's dictionary whose keys it has noted, and those keys."""
    noted = run.details[KEYS][name]
    return [f"{name}.{each}" for each in noted["names"]], decoded(noted["column"])


def entries_of(run: RunRecord, name: str, like: pa.Schema) -> pa.Table:
    """Return a run's small dictionary as a table, with the other runs' types where they fit."""
    if name in run.details.get(KEYS, ()):
        metrics, keys = noted_keys(run, name)
    else:
        metrics = run.details[SMALL][name]
        names = [metric.removeprefix(f"{name}.") for metric in metrics]
        keys = _as(pa.array(names), like.field("key").type)
    values = pa.array([run.metrics.get(metric) for metric in metrics])
    replicates = pa.array([run.replicate] * len(metrics), like.field("replicate").type)
    return pa.table(
        {"replicate": replicates, "key": keys, "value": _as(values, like.field("value").type)}
    )


def _as(column: pa.Array, kind: pa.DataType) -> pa.Array:
    try:
        return column.cast(kind)
    except pa.ArrowInvalid, pa.ArrowNotImplementedError:
        return column  # such as 0.5 among integers; `common_schema` finds a type for both
