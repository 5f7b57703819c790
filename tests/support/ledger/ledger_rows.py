"""Rows of a ledger: read from any database, or changed in SQLite without the program."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping, Sequence
from typing import Any

from sqlalchemy import Table, select

from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import LedgerModel, all_tables, row_tables
from quorumlab.sim_core.runs.simulate import RunSpec

CONTENT = row_tables()
COSTS = {"wall_seconds", "cpu_seconds", "peak_rss_mb", "timed_by"}
"""Columns that differ each time a run is executed."""


def run_of(ledger: Ledger, spec: RunSpec, name: str = "experiment") -> dict[str, Any]:
    """Return the row of a run of an experiment."""
    [row] = (each for each in ledger.runs_of(name) if each.run_key == spec.run_key)
    return row


def rows_of(ledger: Ledger, tables: Sequence[Table] = all_tables()) -> dict[str, list[Any]]:
    """Return the rows of tables in the order of their keys, without the costs of runs."""
    with ledger.reading() as connection:
        return {
            table.name: connection.execute(
                select(
                    *(c for c in table.columns if c.name.removesuffix("_so_far") not in COSTS)
                ).order_by(*table.primary_key)
            ).all()
            for table in tables
        }


def set_value(
    database: sqlite3.Connection, table: str, row: Mapping[str, Any], column: str, value: Any
) -> None:
    """Set a column of one row."""
    keys = [key.name for key in LedgerModel.metadata.tables[table].primary_key]
    where = " AND ".join(f"{key} = ?" for key in keys)
    values = (value, *(row[key] for key in keys))
    assert database.execute(f"UPDATE {table} SET {column} = ? WHERE {where}", values).rowcount == 1


def one_bit_off(value: Any) -> Any:
    """Return a value of the same type that is stored differently."""
    if isinstance(value, bytes):
        return value[:-1] + bytes([value[-1] ^ 1])
    if isinstance(value, int):
        return value ^ 64  # no key of this run is that large
    return 0.5 if value is None else value * (1 + 2**-20) if value else 2.0**-20
