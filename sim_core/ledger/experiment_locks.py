"""Locks that show which experiments are running. They are only a hint: epochs guard the writes.

A driver takes a shared lock on a file next to the ledger (SQLite) or in a transaction (PostgreSQL).
The system releases it when the driver dies.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from sqlalchemy import Connection, Engine, text
from sqlalchemy.exc import DBAPIError

FOLDER = "drivers"


@contextmanager
def present(engine: Engine, experiment: str) -> Iterator[None]:
    """Mark an experiment as running in this process until the block ends."""
    if engine.dialect.name == "sqlite":
        path = _lock_path(engine, experiment)
        path.parent.mkdir(exist_ok=True)
        with path.open("a+") as file:  # on NFS, a shared lock needs read access
            fcntl.flock(file, fcntl.LOCK_SH)
            yield
        return
    with _transaction(engine) as connection:
        # Without parameters, the server keeps no snapshot, which would hold up its vacuuming.
        connection.exec_driver_sql(
            "SET LOCAL idle_in_transaction_session_timeout = 0; "
            f"SELECT pg_advisory_xact_lock_shared({_key(experiment)})"
        )
        yield


def is_at_work(engine: Engine, experiment: str) -> bool:
    """Return whether some process works on an experiment."""
    if engine.dialect.name == "sqlite":
        path = _lock_path(engine, experiment)
        if not path.exists():
            return False
        with path.open("a+" if os.access(path, os.W_OK) else "r") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
            return False
    with _transaction(engine) as connection:
        taken = text("SELECT pg_try_advisory_xact_lock(:key)")
        return not connection.execute(taken, {"key": _key(experiment)}).scalar_one()


def _lock_path(engine: Engine, experiment: str) -> Path:
    return Path(str(engine.url.database)).parent / FOLDER / experiment


@contextmanager
def _transaction(engine: Engine) -> Iterator[Connection]:
    """Yield a dedicated connection, whose transaction and locks end with the block.

    Locks of a session would stay behind in a pooler such as PgBouncer.
    """
    connection = engine.connect().execution_options(isolation_level="READ COMMITTED")
    connection.detach()
    try:
        yield connection
    finally:
        with suppress(DBAPIError):  # it may have been lost meanwhile, and its locks with it
            connection.close()


def _key(experiment: str) -> int:
    digest = hashlib.sha256(f"quorumlab {experiment}".encode()).digest()
    return int.from_bytes(digest[:8], "big", signed=True)
