"""`prefect server start`, with transactions that wait while its SQLite file is busy.

python -m quorumlab.flows.services.prefect.server_process [OPTIONS]

Every transaction takes SQLite's write lock when it begins. Taking the lock later would not work:
SQLite does not let a transaction wait for that lock once it has read data, and Prefect's
`with_for_update` deadlocks in nested sessions.

Under `up` and Compose, a login to this server also logs the browser in to MLflow and the dashboard.
"""

from __future__ import annotations

import os
import sys
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

from prefect.server.database.configurations import AioSqliteConfiguration
from prefect.server.database.dependencies import set_database_config
from prefect.settings import PREFECT_API_DATABASE_CONNECTION_URL
from sqlalchemy import make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, AsyncSessionTransaction

from quorumlab.flows.services.login_gate import VARIABLE, offering_cookie


class WaitingSqlite(AioSqliteConfiguration):
    """A database configuration whose transactions take the write lock before they read.

    SQLite does not let a transaction wait for that lock once it has read data. If another
    transaction holds the lock, Prefect responds with status 503.
    """

    @asynccontextmanager
    async def begin_transaction(
        self,
        session: AsyncSession,
        with_for_update: bool = False,  # noqa: FBT001 - Prefect's signature
    ) -> AsyncGenerator[AsyncSessionTransaction]:
        """Begin a transaction, and wait until its session has the lock."""
        # Prefect would also apply `with_for_update` to every session that is opened within the
        # block. Pausing a work queue opens such a session to read, and that session would wait for
        # the lock that the same request holds.
        del with_for_update
        async with session.begin() as transaction:
            await session.execute(text("BEGIN IMMEDIATE"))
            yield transaction


def wait_while_busy() -> None:
    """Let the server of this process use `WaitingSqlite`, if its database is a SQLite file."""
    url = PREFECT_API_DATABASE_CONNECTION_URL.value()
    if make_url(url).get_backend_name() == "sqlite":
        set_database_config(WaitingSqlite(connection_url=url))


def _share_login(password: str) -> None:
    """Add `offering_cookie` to the application that Prefect's command will build."""
    from prefect.server.api import server

    create_app = server.create_app

    def create_with_cookie(*arguments: Any, **options: Any) -> Any:
        return offering_cookie(create_app(*arguments, **options), password)

    server.create_app = create_with_cookie


def serve(*options: str) -> None:
    """Run Prefect's server with the options of `prefect server start`."""
    from prefect.cli import app  # a temporary server does not need this slow import

    wait_while_busy()
    if password := os.environ.get(VARIABLE):
        _share_login(password)
    sys.argv = ["prefect", "server", "start", *options]
    app()


if __name__ == "__main__":
    serve(*sys.argv[1:])
