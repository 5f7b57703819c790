"""Reporters equal the loop by hand with real libraries, after a kill, on Ray, from cells and from an archive."""

import json
import subprocess
import sys

import pytest

import quorumlab
from tests.integration.flows.python.notebook.test_kernel import kernel_in
from tests.support.commands.projects import ran, write
from tests.support.own_models.interpreters import environment_with
from tests.support.own_models.measured import FILES, REPORTERS, town_by_hand
from tests.support.own_models.replayed import numbers_of_script, stored_numbers
from tests.support.own_models.without_ledger import SEEDS

QUIET = ("orchestrator=none", "tracking=off", "output.plots=false", "experiment.replicates=2")
MESA = """
    import mesa

    class Saver(mesa.Agent):
        wealth = 1

        def step(self):
            if self.wealth:
                self.wealth -= 1
                self.random.choice(list(self.model.agents)).wealth += 1

    class Model(mesa.Model):
        def __init__(self, seed=None):
            super().__init__(seed=seed)
            Saver.create_agents(self, 40)
            self.datacollector = mesa.DataCollector({"richest": lambda m: max(m.agents.get("wealth"))})

        def step(self):
            self.datacollector.collect(self)
            self.agents.shuffle_do("step")

    def by_hand(seed):
        model = Model(seed)
        for _ in range(12):
            model.step()
        return model.agents.get("wealth").count(0)
"""
SIMPY = """
    import random
    import simpy

    class Model(simpy.Environment):
        def simulate(self, seed=0):
            self.generator, self.desk = random.Random(seed), simpy.Resource(self)
            self.process(self.arrivals())
            self.run(until=200)

        def arrivals(self):
            while True:
                yield self.timeout(self.generator.expovariate(1.5))
                self.process(self.customer())

        def customer(self):
            with self.desk.request() as turn:
                yield turn
                yield self.timeout(1)

    def by_hand(seed):
        model = Model()
        model.simulate(seed)
        return len(model.desk.queue)
"""
AGENTPY = """
    import agentpy

    class Model(agentpy.Model):
        def setup(self):
            self.draws = []

        def step(self):
            self.draws.append(self.random.random())

    def by_hand(seed):
        model = Model({"seed": seed, "steps": 12})
        model.run(display=False)
        return sum(model.draws)
"""


@pytest.fixture(autouse=True)
def _project(program, monkeypatch):
    monkeypatch.chdir(program.folder)
    write({name: FILES[name] for name in ("town.py", "measures.py")})


def expect_numbers_by_hand(source, expression, *arguments, python=sys.executable):
    write({"m.py": source, "r.py": f"def measured(model): return {expression}"})
    loop = f"import m; print([m.by_hand(seed) for seed in {SEEDS}])"
    expected = json.loads(subprocess.check_output([python, "-c", loop]))
    done = ran("--python", str(python), *arguments, "collect.reporters=r.py")
    assert (done.values("measured"), done.warnings) == (expected, [])
    assert numbers_of_script(done.runs[1], python) == stored_numbers(done.runs[1])


def test_mesa_model_that_collects_first():
    poor = "len(model.agents.select(lambda each: not each.wealth))"
    expect_numbers_by_hand(MESA, poor, "--model", "m.py:Model", "simulation.steps=12")


@pytest.mark.usefixtures("package_index")
def test_simpy_and_agentpy_in_another_python(tmp_path_factory):
    python = environment_with(tmp_path_factory.mktemp("own"), "simpy", "agentpy")
    arguments = "--model", "m.py:Model.simulate"
    expect_numbers_by_hand(SIMPY, "len(model.desk.queue)", *arguments, python=python)
    arguments = "--model", "m.py:Model", "simulation.steps=12"
    expect_numbers_by_hand(AGENTPY, "sum(model.draws)", *arguments, python=python)


def test_kill_on_processes_and_the_rest_on_ray(program):
    arguments = ("run", "--model", "town.py:Town", REPORTERS, *QUIET, "experiment.name=town")
    arguments += ("simulation.steps=20", "checkpoint.every=5")
    program.kill_at("commit.after", 2, *arguments, "executor=processes", "executor.num_cpus=1")
    done = program.run(*arguments, "executor=ray_local")
    assert done.returncode == 0, done.stderr
    expected = [value for seed in SEEDS for value in town_by_hand(seed, 20)["average"]]
    assert quorumlab.load("town").steps["average"].tolist() == expected
    assert min(run["steps_executed"] for run in program.summary()["runs"]) < 20


def test_model_from_cells(program):
    write({"r.py": "def doubled(model): return 2 * model.money"})
    cell = """
runs = sweep("collect.attributes=[money]", "collect.reporters=r.py").runs
assert list(runs["doubled"]) == [2 * by_hand(k, s) for k in (Saver, Miser) for s in (3, 4)]
"""
    with kernel_in(program.folder) as kernel:
        assert "4 of 4 runs" in kernel.line(cell)


def test_archive_is_reproduced_without_the_project(program, tmp_path_factory):
    done = ran("--model", "town.py:Town", REPORTERS, "simulation.steps=8", name="town")
    assert done.values("ill") == [town_by_hand(seed, 8)["ill"][-1] for seed in SEEDS]
    archive = tmp_path_factory.mktemp("elsewhere") / "town.zip"
    made = program.run("archive", "town", str(archive))
    assert made.returncode == 0, made.stderr
    for name in ("town.py", "measures.py"):
        (program.folder / name).unlink()
    again = program.run("reproduce", str(archive), str(archive.with_suffix("")), "--yes")
    assert again.returncode == 0, again.stdout + again.stderr
