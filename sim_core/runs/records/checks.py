"""Compare the tables of a run with the hashes in the ledger."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, BinaryIO

from quorumlab.sim_core.runs.files.small_files import StoredFile
from quorumlab.sim_core.runs.records.stored import descriptions, table_file
from quorumlab.sim_core.text.messages import shortened

PARQUET_END = b"PAR1"


def damaged_tables(folder: Path, details: Mapping[str, Any]) -> dict[str, str]:
    """Return the problem of each damaged table in the folder of a result, by name."""
    stored = descriptions(details)
    problems = {
        name: _damage(StoredFile(folder, table_file(name, stored)), description.sha256)
        for name, description in stored.items()
    }
    return {name: problem for name, problem in problems.items() if problem}


def lost_tables(folder: Path, details: Mapping[str, Any]) -> list[str]:
    """Return the tables of a run that are missing or truncated. Faster than `damaged_tables`."""
    stored = descriptions(details)
    return [
        name for name in stored if not _is_complete(StoredFile(folder, table_file(name, stored)))
    ]


def _is_complete(stored: StoredFile) -> bool:
    if not (file := stored.path).is_file():
        return stored.exists()
    if (size := file.stat().st_size) <= len(PARQUET_END):
        return False
    with file.open("rb") as opened:
        opened.seek(size - len(PARQUET_END))
        return opened.read() == PARQUET_END


def _damage(file: StoredFile, sha256: str) -> str:
    import pyarrow as pa  # slow, and most runs have no tables
    import pyarrow.parquet as pq

    from quorumlab.sim_core.runs.records.arrow import table_hash

    if not file.exists():
        return "is missing"
    try:
        return "" if table_hash(pq.ParquetFile(file.source()).read()) == sha256 else "has changed"
    except (OSError, ValueError, pa.ArrowException) as error:
        return f"cannot be read: {shortened(str(error))}"


def differing_columns(stored: Path | BinaryIO, repeated: bytes) -> list[str]:
    """Return the columns of a stored table that differ or are missing in the table of a repeated run."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    from quorumlab.sim_core.runs.records.arrow import table_hash

    tables = (pq.ParquetFile(source).read() for source in (stored, pa.BufferReader(repeated)))
    stored_hashes, repeated_hashes = (
        {name: table_hash(table.select([name])) for name in table.column_names} for table in tables
    )
    return [name for name in stored_hashes if repeated_hashes.get(name) != stored_hashes[name]]


def differing_tables(stored: Mapping[str, Any], repeated: Mapping[str, Any]) -> list[str]:
    """Return the tables in a run's details that its repetition did not reproduce."""
    hashes = {name: table.sha256 for name, table in descriptions(repeated).items()}
    return [
        name for name, table in descriptions(stored).items() if hashes.get(name) != table.sha256
    ]
