"""Keep the connections to MLflow's SQLite file open during a publication, and no longer.

MLflow uses seven connections for each run, and opening one costs more than its statements. But one
that outlives the publication would keep writing to a file that a user has deleted since.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, ClassVar
from weakref import WeakSet

from sqlalchemy import URL, Engine, QueuePool, event, make_url
from sqlalchemy.dialects import plugins
from sqlalchemy.engine import CreateEnginePlugin

PLUGIN = "quorumlab"


class KeepConnections(CreateEnginePlugin):
    """SQLAlchemy's way to configure an engine that another library creates from an address."""

    engines: ClassVar[WeakSet[Engine]] = WeakSet()

    def __init__(self, url: URL, kwargs: dict[str, Any]) -> None:
        """Choose the pool."""
        super().__init__(url, kwargs)
        kwargs.update(poolclass=QueuePool, pool_pre_ping=False)

    def update_url(self, url: URL) -> URL:
        """Return the address as it is: the plug-in has no options."""
        return url

    def engine_created(self, engine: Engine) -> None:
        """Remember the engine, which MLflow keeps until the process ends."""
        self.engines.add(engine)
        event.listen(engine, "connect", flush_at_checkpoints)


def flush_at_checkpoints(connection: sqlite3.Connection, _: object) -> None:
    """Do not wait for the disk at each commit. In WAL mode, that cannot damage the file."""
    if connection.execute("PRAGMA journal_mode").fetchone()[0] == "wal":  # not on a network drive
        connection.execute("PRAGMA synchronous=NORMAL")


@contextmanager
def keeping_connections(address: str) -> Iterator[str]:
    """Yield the address to give MLflow for a file in WAL mode. The block's commits are durable."""
    plugins.register(PLUGIN, __name__, KeepConnections.__name__)
    try:
        yield f"{address}?plugin={PLUGIN}"
        for engine in _engines(address):
            with engine.connect() as connection:
                connection.exec_driver_sql("PRAGMA wal_checkpoint")
    finally:
        for engine in _engines(address):
            engine.dispose()


def _engines(address: str) -> list[Engine]:
    return [each for each in KeepConnections.engines if each.url == make_url(address)]
