"""Prefect's server does not wait for itself when it uses SQLite."""

import asyncio
import gc
import sqlite3
from contextlib import closing

import pytest
from sqlalchemy import text
from sqlalchemy.exc import IntegrityError

from quorumlab.flows.services.prefect.database import may_have_automations


@pytest.mark.parametrize("refused", [{"x": None}, [{"x": None}] * 2], ids=["one", "many"])
def test_old_error_is_collected_while_its_connection_waits_for_the_lock(tmp_path, refused):
    from quorumlab.flows.services.prefect.server_process import WaitingSqlite  # it takes seconds

    config = WaitingSqlite(connection_url=f"sqlite+aiosqlite:///{tmp_path}/prefect.db")

    async def insert(rows):
        session = await config.session(await config.engine())
        async with session, config.begin_transaction(session):
            await session.execute(text("INSERT INTO t VALUES (:x)"), rows)

    async def serve():
        with pytest.raises(IntegrityError) as error:
            await insert(refused)
        other.execute("BEGIN IMMEDIATE")
        waiting = asyncio.create_task(insert({"x": 1}))
        await asyncio.sleep(0.3)
        del error
        gc.collect()
        other.rollback()
        await waiting

    with closing(sqlite3.connect(tmp_path / "prefect.db")) as other:
        other.execute("CREATE TABLE t (x NOT NULL)")
        asyncio.run(serve())
        assert other.execute("SELECT x FROM t").fetchall() == [(1,)]


def test_automations_are_ruled_out_only_by_an_empty_table(tmp_path):
    file = tmp_path / "prefect.db"
    assert may_have_automations(file)
    assert not file.exists()
    with closing(sqlite3.connect(file, autocommit=True)) as database:
        database.execute("CREATE TABLE automation (name)")
        assert not may_have_automations(file)
        database.execute("INSERT INTO automation VALUES ('mail on failure')")
        assert may_have_automations(file)
