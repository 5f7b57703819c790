"""The ledger's descriptions of a run's tables, and the paths of their files.

This module is quick to import.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from quorumlab.sim_core.text.escaping import for_file

TABLES = "tables"
"""The key of the tables in a run's details, and their folder among the files of a run or an experiment."""
EMPTY = "empty_tables"
"""The key under which the details name the tables without columns. These have no file."""
LAST_COLLECTED = "last_collected"
"""The key of the values that a model last collected, if its results were read some steps later."""
FINAL_AGENTS = "final_agents"
"""A run has this table if its final metrics are later than its last collection."""
OF_THE_RUN = ("run_id", "label", "replicate", "model_seed")
"""Columns that quorumlab adds. If a table already has such a column, that column gets a prefix."""


class Description(NamedTuple):
    """A table of a run, in the ledger."""

    rows: int
    sha256: str
    """The hash of the table's content. It does not depend on which library has written the file."""
    schema: str
    """A short hash of its columns and their types."""
    last_step: float | None
    """The step of the last collection, or None for a table without steps."""


def descriptions(details: Mapping[str, Any]) -> dict[str, Description]:
    """Return the tables in a run's details, by name. A plug-in may use that key for something else."""
    tables = details.get(TABLES)
    return {
        name: Description(**fields)
        for name, fields in (tables.items() if isinstance(tables, dict) else ())
        if isinstance(fields, dict) and fields.keys() == set(Description._fields)
    }


def table_file(name: str, names: Iterable[str]) -> str:
    """Return the file of a table among those of its run, given the names of all its tables."""
    return f"{TABLES}/{for_file(name, names)}.parquet"
