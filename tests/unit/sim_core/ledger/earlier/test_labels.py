"""A stored baseline finds its point, also if it has the label that 0.1.0 made."""

import sqlite3
from contextlib import closing

from quorumlab import load
from tests.support.commands.inline import call, run_inline
from tests.support.own_models.scripted_model import install, scripted


def test_experiment_whose_baseline_has_no_minus_sign_opens(tmp_path, monkeypatch):
    install(monkeypatch, lambda x, replicate: {"y": x + replicate})
    run_inline(tmp_path, *scripted(1, -2), "+points.x--3=['script.x=-3']")
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as database, database:
        database.execute(
            "UPDATE experiment SET config = json_set(config, '$.comparison.baseline', 'x-3')"
        )
    compared = load("e", workspace=tmp_path).compare(metrics=["y"])
    assert dict(zip(compared["point"], compared["difference"], strict=True)) == {"x1": 4, "x-2": 1}
    assert call("resume", "e", "--workspace", str(tmp_path)).code == 0
