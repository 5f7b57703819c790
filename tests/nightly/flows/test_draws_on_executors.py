"""Draws do not depend on where runs are executed, or on a kill."""

import shutil

from tests.integration.flows.test_uncertainty import DRAWN, MODEL, SHOP
from tests.support.commands.projects import ran, write


def test_executors_and_a_kill_give_the_same_runs(program, monkeypatch):
    monkeypatch.chdir(program.folder)
    write({"shop.py": SHOP})
    arguments = (
        "run",
        *MODEL,
        DRAWN,
        "experiment.replicates=30",
        "orchestrator=none",
        "tracking=off",
        "output.plots=false",
    )
    expected = ran(
        *MODEL, DRAWN, "experiment.replicates=30", "workspace=workspace", name="inline"
    ).runs
    shutil.rmtree("workspace")
    program.kill_at("commit.rows", 10, *arguments, "executor=processes")
    done = program.run(*arguments, "executor=ray_local")
    assert done.returncode == 0, done.stderr
    found = program.summary()["runs"]
    assert [(r["ledger_head"], r["metrics"]["profit"]) for r in found] == [
        (r["ledger_head"], r["metrics"]["profit"]) for r in expected
    ]
