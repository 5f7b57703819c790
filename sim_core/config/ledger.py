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
    """Kinds of entries to store as rows. Hashes always cover all kinds."""
    segments_at_once: int = Field(500, ge=1, le=1_000)
    """Maximum number of segments in the write queue and in one transaction."""
    statement_timeout_seconds: Positive | None = 600.0
    """Timeout for read queries. Null disables it."""
    lock_timeout_seconds: Positive = 30.0
    """Timeout when waiting for a lock or a free connection. PostgreSQL also ends transactions that
    are idle for this long."""


class SqliteLedger(LedgerBase):
    """WORKSPACE/ledger.db in write-ahead mode."""

    kind: Literal["sqlite"] = "sqlite"
    synchronous: Literal["NORMAL", "FULL"] = "NORMAL"
    """SQLite's `synchronous` pragma. NORMAL survives a killed process; FULL also survives power loss."""
    cache_mb: int = Field(16, ge=1, le=65_536)
    """Page cache of each connection."""
    mmap_mb: int = Field(0, ge=0, le=1_048_576)
    """Maximum size of the memory-mapped part of the file. 0 disables memory mapping."""
    temp_store: Literal["FILE", "MEMORY"] = "MEMORY"
    """Storage for temporary tables and sorting."""
    wal_checkpoint_pages: int = Field(1_000, ge=1, le=1_000_000)
    """Size of the write-ahead log that triggers a WAL checkpoint."""


class PostgresLedger(LedgerBase):
    """A PostgreSQL database."""

    kind: Literal["postgresql"] = "postgresql"
    url: str | None = None
    """`postgresql://USER@HOST:PORT/DATABASE`. Defaults to QUORUMLAB_LEDGER_URL. Put the password in
    PGPASSWORD or ~/.pgpass, not in the URL."""
    pool_size: int = Field(4, ge=1, le=1_000)
    """Size of the connection pool."""
    max_overflow: int = Field(8, ge=0, le=1_000)
    """Extra connections allowed when the pool is exhausted."""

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
    """Interval between automatic clean-ups at the end of commands. Null leaves it to `quorumlab clean`."""
    max_workspace_mb: int | None = Field(None, ge=1)
    """Workspace size above which plots and tables of old experiments are deleted. Null means no limit."""
    keep_days: float = Field(30.0, ge=0)
    """Age at which an experiment counts as old. `quorumlab resume` recreates its plots and tables."""
