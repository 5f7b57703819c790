"""Keep the connections to MLflow's SQLite file open during a publication, and then close them.

MLflow uses seven connections for each run, and opening a connection takes longer than executing its
statements. The connections must still be closed after the publication, because an open connection
could keep writing to a file that the user has since deleted.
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
    """A SQLAlchemy plugin that enables connection pooling in the engine that MLflow creates."""

    engines: ClassVar[WeakSet[Engine]] = WeakSet()

    def __init__(self, url: URL, kwargs: dict[str, Any]) -> None:
        """Select a pool that keeps connections open."""
        super().__init__(url, kwargs)
        kwargs.update(poolclass=QueuePool, pool_pre_ping=False)

    def update_url(self, url: URL) -> URL:
        """Return the URL unchanged, because the plugin has no options."""
        return url

    def engine_created(self, engine: Engine) -> None:
        """Remember the engine, which MLflow keeps until the process ends."""
        self.engines.add(engine)
        event.listen(engine, "connect", flush_at_checkpoints)


def flush_at_checkpoints(connection: sqlite3.Connection, _: object) -> None:
    """Skip the disk sync at each commit in WAL mode, where doing so cannot corrupt the file."""
    if connection.execute("PRAGMA journal_mode").fetchone()[0] == "wal":  # not on a network drive
        connection.execute("PRAGMA synchronous=NORMAL")


@contextmanager
def keeping_connections(address: str) -> Iterator[str]:
    """Yield a tracking URI with which MLflow pools its connections to a SQLite file in WAL mode.

    The commits made in the block are synced to disk when the block ends.
    """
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
    return [engine for engine in KeepConnections.engines if engine.url == make_url(address)]
