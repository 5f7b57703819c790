"""Give the tables of many runs the same columns and types. One may have 0 where another has 0.5."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

import pyarrow as pa


def common_schema(schemas: Iterable[pa.Schema]) -> pa.Schema:
    """Return all columns, each with a type that holds the values of every run."""
    types: dict[str, list[pa.DataType]] = {}
    for schema in schemas:
        for column in schema:
            types.setdefault(column.name, []).append(column.type)
    return pa.schema({name: _common_type(own) for name, own in types.items()})


def _common_type(types: Sequence[pa.DataType]) -> pa.DataType:
    if any(map(pa.types.is_integer, types)) or any(map(pa.types.is_floating, types)):
        types = [each for each in types if not pa.types.is_boolean(each)]
    try:
        schemas = [pa.schema({"": each}) for each in types]
        return pa.unify_schemas(schemas, promote_options="permissive").field(0).type
    except (pa.ArrowTypeError, pa.ArrowInvalid):
        return pa.string()


def conformed(table: pa.Table, schema: pa.Schema) -> pa.Table:
    """Return a table with a schema of `common_schema`, or with some of its columns."""
    if table.schema.equals(schema):
        return table
    columns = [
        _cast(table[each.name], each.type)
        if each.name in table.column_names
        else pa.nulls(table.num_rows, each.type)
        for each in schema
    ]
    return pa.Table.from_arrays(columns, schema=schema)


def _cast(values: pa.ChunkedArray, kind: pa.DataType) -> Any:
    if values.type == kind:
        return values
    if pa.types.is_string(kind):
        return pa.array([each if each is None else str(each) for each in values.to_pylist()], kind)
    if pa.types.is_nested(kind):
        return pa.array(values.to_pylist(), kind)
    return values.cast(kind, safe=False)
