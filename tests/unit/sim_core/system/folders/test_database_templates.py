"""Only an unused database becomes a template."""

import sqlite3
from contextlib import closing

import pytest

from quorumlab.sim_core.system.folders import database_templates as templates


@pytest.mark.parametrize("rows", [[], [("a user's",)]])
def test_rows_of_a_user_reach_no_other_workspace(rows, tmp_path, monkeypatch):
    monkeypatch.setattr(templates, "cache_folder", lambda: tmp_path / "cache")
    with closing(sqlite3.connect(tmp_path / "new.db")) as database, database:
        database.execute("CREATE TABLE flow (name)")
        database.executemany("INSERT INTO flow VALUES (?)", rows)
    templates.keep_as_template(tmp_path / "new.db", "prefect", ["flow"])
    kept = list((tmp_path / "cache").iterdir())
    assert kept == ([] if rows else [templates.kept_template("prefect")])
