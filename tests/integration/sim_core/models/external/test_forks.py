"""What an import leaves behind, and a fork would lose or share, does not break the runs."""

import duckdb
import pytest

from tests.support.commands.projects import ran, shared_project
from tests.support.own_models.without_ledger import SEEDS

FILES = {
    "with_thread.py": """
        import _thread, queue

        asked, answered = queue.SimpleQueue(), queue.SimpleQueue()

        def serve():
            while True:
                answered.put(asked.get())

        _thread.start_new_thread(serve, ())  # like a native one, `threading` does not list it

        def run(seed=0):
            asked.put(seed)
            return answered.get(timeout=5)
    """,
    "with_duckdb.py": """
        import duckdb

        DB = duckdb.connect("data.duckdb")

        def run(seed=0):
            return DB.sql("select sum(x) from t").fetchall()[0][0] + seed
    """,
}


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def test_thread_that_was_started_at_import():
    found = ran("--model", "with_thread.py:run")
    assert (found.values("result"), found.warnings) == (list(SEEDS), [])


def test_database_that_was_locked_at_import():
    with duckdb.connect("data.duckdb") as database:
        database.sql("create table t as select unnest([1, 2, 4]) as x")
    found = ran("--model", "with_duckdb.py:run")
    assert (found.values("result"), found.warnings) == ([7 + seed for seed in SEEDS], [])
