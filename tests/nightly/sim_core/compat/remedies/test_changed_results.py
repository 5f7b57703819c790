"""Results of 0.3.0 that another command has changed.

Quarantines, and results that more detail erased, are in `releases/test_used_workspaces.py`.
"""

import sqlite3
from contextlib import closing

import pytest

import quorumlab
from tests.nightly.sim_core.compat.remedies.commands import today, values
from tests.support.commands.projects import write

STOCK = """
    class Stock:
        def __init__(self, price=2):
            self.price, self.demand, self.sales = price, [3] * 8, 0

        def step(self):
            self.sales += self.price * self.demand.pop()

        def metrics(self):
            return {"sales": self.sales}
"""
SALES = "run --model m.py:Stock experiment.replicates=1"


def test_earlier_command_gets_the_results_from_before_a_failed_extension(v030):
    write({"m.py": STOCK})
    v030(f"{SALES} simulation.steps=5")
    v030("resume old simulation.steps=10", code=1)
    assert values("state") == ["failed"]
    assert "(1 reused)" in today(f"{SALES} simulation.steps=5 experiment.name=new")
    assert values("sales", "new") == [2 * 3 * 5]


def test_sql_shows_a_failure_only_in_the_experiment_that_had_it(v030):
    def states(column):
        query = f"SELECT experiment, {column} FROM experimentrun JOIN run ON run.id = run"
        with closing(sqlite3.connect("workspace/ledger.db")) as ledger:
            return dict(ledger.execute(query))

    write({"m.py": STOCK})
    v030(f"{SALES} simulation.steps=5")
    v030(f"{SALES} simulation.steps=10 experiment.name=longer", code=1)
    assert states("run.state") == {"old": "failed", "longer": "failed"}
    today("status")
    assert states("run_state") == {"old": "finished", "longer": "failed"}


def test_resume_brings_back_the_results_that_a_replay_erased(v030):
    write({"m.py": STOCK})
    v030(f"{SALES} simulation.steps=3")
    v030(f"{SALES} simulation.steps=6 experiment.name=longer")
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        ((key,),) = ledger.execute("SELECT run_key FROM run")
        ledger.execute("UPDATE run SET state = 'quarantined', error = 'damaged'")
    v030(f"replay {key}")
    assert quorumlab.load("old").state == "interrupted"
    assert "sales" not in quorumlab.load("old").runs
    today("resume old")
    assert (values("sales"), values("sales", "longer")) == ([2 * 3 * 3], [2 * 3 * 6])


def test_new_workspace_measures_the_time_that_a_longer_experiment_added_to(v030):
    model = """
        import time

        class Clock:
            def __init__(self, unused=0):
                self.t = 0

            def step(self):
                self.t += 1
                time.sleep(3 * (self.t == 3))
                return {"t": self.t}
    """
    write({"m.py": model})
    command = "run -m --model m.py:Clock parameters.unused=0,1 experiment.replicates=2"
    command += " check_seed=false simulation.steps=2"
    v030(command)
    v030(f"{command} parameters.unused=1 simulation.steps=3 experiment.name=longer")
    assert min(values("wall_seconds")[2:]) > 3
    assert "longer experiment" in today("compare old --metric wall_seconds")
    today(f"{command} --workspace ../new")
    assert quorumlab.load("old", workspace="../new").runs["wall_seconds"].max() < 3


def test_fresh_runs_replace_steps_that_are_a_mix_of_two(v030):
    model = """
        import random

        class Walk:
            def __init__(self, noise=1, seed=0):
                self.speed, self.x = 1 + noise * random.SystemRandom().random(), 0.0

            def step(self):
                self.x += self.speed

            def metrics(self):
                return {"x": self.x}
    """
    write({"m.py": model})
    command = "run -m --model m.py:Walk parameters.noise=1,0 experiment.replicates=1"
    v030(f"{command} simulation.steps=10")
    v030(f"{command} simulation.steps=5 experiment.name=shorter")
    today("verify", code=1)
    today(f"{command} simulation.steps=10 experiment.name=new fresh=true")
    today("verify new")
    for result, (_, steps) in zip(
        values("x", "new"), quorumlab.load("new").steps.groupby("run_id", sort=False), strict=True
    ):
        assert steps["x"].tolist() == pytest.approx([result * n / 10 for n in range(1, 11)])
