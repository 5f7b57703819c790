"""Make the rows of `key` and `value` for a run whose dictionary was small, and gave metrics instead."""

from __future__ import annotations

from collections.abc import Collection, Iterable

import pyarrow as pa

from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.records.stored import SMALL


def has_plain_entries(schema: pa.Schema) -> bool:
    """Return whether the values are numbers, and keys of this type can be read from the names of metrics."""
    key = schema.field("key").type
    value = schema.field("value").type
    if not (
        pa.types.is_integer(value) or pa.types.is_floating(value) or pa.types.is_boolean(value)
    ):
        return False
    if pa.types.is_list(key):
        return bool(pa.types.is_integer(key.value_type) or pa.types.is_string(key.value_type))
    return not (pa.types.is_nested(key) or pa.types.is_duration(key))


def can_be_split(keys: Iterable[str], like: pa.Schema, lengths: Collection[int]) -> bool:
    """Return whether dots only separate the items of tuples, and are not part of a string in one.

    Args:
        keys: The keys as the names of metrics have them.
        like: The schema of the other runs' tables.
        lengths: The lengths of the tuples in those tables.
    """
    kind = like.field("key").type
    if not (pa.types.is_list(kind) and pa.types.is_string(kind.value_type)):
        return True
    return len(lengths) == 1 and all(key.count(".") + 1 in lengths for key in keys)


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
