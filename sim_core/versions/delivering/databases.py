"""Recognise databases whose latest changes are in a journal beside them."""

from __future__ import annotations

from pathlib import Path

from quorumlab.sim_core.model_interface.outputs import Output, Outputs
from quorumlab.sim_core.versions.mentions import absolute
from quorumlab.sim_core.versions.private_copy.stamps import stamp_of

JOURNALS = ("-wal", "-journal", ".wal")
"""What SQLite and DuckDB add to the name of a database for changes that are not yet in it."""
INDEX = "-shm"


def database_of(output: Output, outputs: Outputs, path: Path) -> Path | None:
    """Return the database to which an output belongs, if it is its journal or its index."""
    for ending in (*JOURNALS, INDEX):
        if output.has_content and output.name.endswith(ending) and path.name != ending:
            database = Path(str(path).removesuffix(ending))
            name = output.name.removesuffix(ending)
            if database.is_file() or any(e.name == name and e.has_content for e in outputs.entries):
                return database
    return None


def unclosed_databases(outputs: Outputs, start: Path) -> set[Path]:
    """Return the databases that a run has left with changes in a journal."""
    journals = (each for each in outputs.entries if each.size and each.name.endswith(JOURNALS))
    found = (database_of(each, outputs, absolute(each.name, start)) for each in journals)
    return {database for database in found if database is not None}


def is_open_database(path: Path) -> bool:
    """Return whether the user's file has a journal. An empty write-ahead log shows a reader."""
    stamps = {ending: stamp_of(f"{path}{ending}") for ending in JOURNALS}
    return any(stamp and (stamp.size or "wal" in ending) for ending, stamp in stamps.items())
