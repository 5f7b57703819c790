"""Runs with a shared warm-up equal the loop by hand after a kill, on Ray, from cells and from an archive."""

import subprocess
import sys

import pytest

import quorumlab
from tests.integration.flows.test_interventions import (
    MARKET,
    POLICIES,
    TAXES,
    by_hand,
)
from tests.support.commands.projects import write

QUIET = ("orchestrator=none", "tracking=off", "output.plots=false", "experiment.replicates=2")
EXPECTED = [by_hand(replicate, tax=tax) for tax in (0, 0.25, 0.5) for replicate in (0, 1)]
LARGE = """
    import os
    from market import Market

    class Large(Market):
        def __init__(self, seed=0):
            super().__init__(seed=seed)
            self.ballast = os.urandom(6 * 2**20)
"""
SCRIPT = """
    import quorumlab
    from market import Market

    FEE = 0.0

    class Local(Market):
        pass

    def waive(model, extra=0.0):
        assert isinstance(model, Market)
        model.copied_fee = FEE + extra

    if __name__ == "__main__":
        FEE = 2.0
        for name, model in (("imported", Market), ("local", Local)):
            change = {"step": 40, "apply": waive, "extra": [0.0, 1.0]}
            quorumlab.run("tracking=off", "output.plots=false", model=model, steps=50, replicates=2, intervention=change, name=name)
"""


@pytest.fixture(autouse=True)
def _project(program, monkeypatch):
    monkeypatch.chdir(program.folder)
    write({"market.py": MARKET, "policies.py": POLICIES, "large.py": LARGE})


@pytest.mark.parametrize("model", ["market.py:Market", "large.py:Large"])
def test_kill_on_processes_and_the_rest_on_ray(program, model):
    arguments = ("run", "-m", "--model", model, *TAXES[3:], *QUIET, "checkpoints=true")
    program.kill_at("commit.after", 2, *arguments, "executor=processes")
    done = program.run(*arguments, "executor=ray_local")
    assert done.returncode == 0, done.stderr
    runs = program.summary()["runs"]
    assert [run["metrics"]["cash"] for run in runs] == EXPECTED
    # One run for each seed may simulate the warm-up: as a leader, or for the check.
    assert sum(run["steps_executed"] > 10 for run in runs) <= 2
    assert any(run["steps_shared"] == 40 for run in runs)
    assert program.run("replay", runs[-1]["run_id"]).returncode == 0


def test_function_of_a_script_gets_the_values_that_the_script_has():
    write({"study.py": SCRIPT})
    subprocess.run([sys.executable, "study.py"], check=True)
    for name in ("imported", "local"):
        found = quorumlab.load(name).runs["cash"].tolist()
        assert found == [by_hand(replicate, fee=fee) for fee in (2.0, 3.0) for replicate in (0, 1)]


def test_archive_is_reproduced_without_the_project(program, tmp_path_factory, monkeypatch):
    change = (
        "intervention.step=40",
        "intervention.apply=policies.py:waive",
        "intervention.fee=0,2",
    )
    done = program.run("run", *TAXES[:5], *change, *QUIET, "experiment.name=fees")
    assert done.returncode == 0, done.stderr
    archive = tmp_path_factory.mktemp("elsewhere") / "fees.zip"
    done = program.run("archive", "fees", str(archive))
    assert done.returncode == 0, done.stderr
    for name in ("market.py", "policies.py"):
        (program.folder / name).unlink()
    done = program.run("reproduce", str(archive), str(archive.with_suffix("")), "--yes")
    assert done.returncode == 0, done.stdout + done.stderr
