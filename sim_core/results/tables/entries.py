"""Make the rows of `key` and `value` for a run whose dictionary was small, and gave metrics instead."""

from __future__ import annotations

import pyarrow as pa

from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.records.stored import SMALL


def has_plain_entries(schema: pa.Schema) -> bool:
    """Return whether the values are numbers, and each key can be read from the name of its metric."""
    key = schema.field("key").type
    value = schema.field("value").type
    if not (
        pa.types.is_integer(value) or pa.types.is_floating(value) or pa.types.is_boolean(value)
    ):
        return False
    if pa.types.is_list(key):  # dots separate the items in a name, so none may contain a dot
        return bool(pa.types.is_integer(key.value_type))
    return not pa.types.is_nested(key)


def entries_of(run: RunRecord, name: str, like: pa.Schema) -> pa.Table:
    """Return a run's small dictionary as a table, with the other runs' types where they fit."""
    metrics = run.details[SMALL][name]
    keys = [metric.removeprefix(f"{name}.") for metric in metrics]
    has_tuples = pa.types.is_list(like.field("key").type)
    columns = {
        "replicate": pa.array([run.replicate] * len(keys)),
        "key": pa.array([key.split(".") for key in keys] if has_tuples else keys),
        "value": pa.array([run.metrics[metric] for metric in metrics]),
    }
    return pa.table({name: _as(column, like.field(name).type) for name, column in columns.items()})


def _as(column: pa.Array, kind: pa.DataType) -> pa.Array:
    try:
        return column.cast(kind)
    except pa.ArrowInvalid:  # such as 0.5 among integers; `common_schema` finds a type for both
        return column
