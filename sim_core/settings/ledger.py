"""Ledger and retention settings. They never affect results."""

from __future__ import annotations

from typing import Annotated, Literal, get_args

from pydantic import Field, field_validator

from quorumlab.sim_core.errors import HasPassword
from quorumlab.sim_core.schema import Frozen, Positive

Detail = Literal["decisions", "votes", "alerts", "all"]
DETAILS: tuple[str, ...] = get_args(Detail)


class LedgerBase(Frozen):
    """Settings common to SQLite and PostgreSQL."""

    detail: Detail = "decisions"
    """Which kinds of the built-in model's entries the ledger stores as rows. The hashes always
    cover all kinds."""
    segments_at_once: int = Field(500, ge=1, le=1_000)
    """The largest number of segments that wait to be written, and that one transaction commits."""
    statement_timeout_seconds: Positive | None = 600.0
    """The time after which quorumlab stops a read query. Null sets no limit."""
    lock_timeout_seconds: Positive = 30.0
    """How long quorumlab waits for a lock or a free connection. PostgreSQL also ends a transaction
    that is idle for this long."""


class SqliteLedger(LedgerBase):
    """WORKSPACE/ledger.db in write-ahead mode."""

    kind: Literal["sqlite"] = "sqlite"
    synchronous: Literal["NORMAL", "FULL"] = "NORMAL"
    """SQLite's pragma `synchronous`. With NORMAL, committed results survive a killed process. With
    FULL, they also survive a power loss."""
    cache_mb: int = Field(16, ge=1, le=65_536)
    """The size of each connection's page cache."""
    mmap_mb: int = Field(0, ge=0, le=1_048_576)
    """How much of the file SQLite may map into memory. 0 turns memory mapping off."""
    temp_store: Literal["FILE", "MEMORY"] = "MEMORY"
    """Where SQLite keeps temporary tables and sorts rows."""
    wal_checkpoint_pages: int = Field(1_000, ge=1, le=1_000_000)
    """The size of the write-ahead log, in pages, at which SQLite copies the log into the
    database."""


class PostgresLedger(LedgerBase):
    """A PostgreSQL database."""

    kind: Literal["postgresql"] = "postgresql"
    url: str | None = None
    """The address of the database, as `postgresql://USER@HOST:PORT/DATABASE`. The default is the
    value of QUORUMLAB_LEDGER_URL. Put the password in PGPASSWORD or ~/.pgpass, and not in the
    address."""
    pool_size: int = Field(4, ge=1, le=1_000)
    """The number of connections in the pool."""
    max_overflow: int = Field(8, ge=0, le=1_000)
    """The number of further connections that quorumlab may open when all those of the pool are in
    use."""

    @field_validator("url")
    @classmethod
    def _check_url(cls, text: str | None) -> str | None:
        return None if text is None else checked_url(text)


def checked_url(text: str) -> str:
    """Validate and return a PostgreSQL URL.

    Raises:
        ValueError: the URL is invalid or contains a password.

    >>> checked_url("postgresql://me@localhost/ledger")
    'postgresql://me@localhost/ledger'
    """
    from sqlalchemy.engine import make_url
    from sqlalchemy.exc import ArgumentError

    try:
        url = make_url(text)
    except ArgumentError as error:
        raise ValueError("must have the form postgresql://USER@HOST:PORT/DATABASE") from error
    if url.drivername not in ("postgresql", "postgresql+psycopg") or not url.database:
        raise ValueError("must have the form postgresql://USER@HOST:PORT/DATABASE")
    if url.password is not None or "password" in url.query:
        raise HasPassword(
            "contains a password, which would be stored with the experiment. Remove it and set the "
            "environment variable PGPASSWORD, or use ~/.pgpass"
        )
    return text


LedgerConfig = Annotated[SqliteLedger | PostgresLedger, Field(discriminator="kind")]


class RetentionConfig(Frozen):
    """Workspace clean-up. Data needed to resume, verify or extend runs is always kept."""

    every_hours: Positive | None = None
    """quorumlab cleans up the workspace at the end of a command, if this many hours have passed
    since the last clean-up. With null, only `quorumlab clean` cleans up."""
    max_workspace_mb: int | None = Field(None, ge=1)
    """If the workspace is larger than this, a clean-up deletes the plots and tables of old
    experiments. Null sets no limit."""
    keep_days: float = Field(30.0, ge=0)
    """The age at which an experiment counts as old. `quorumlab resume` recreates its deleted plots
    and tables."""
