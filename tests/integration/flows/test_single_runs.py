"""A model runs once for each point only if its first runs prove that it draws no random numbers."""

import pytest

import quorumlab
from quorumlab.sim_core.runs.simulate import simulate
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import first_run, shared_project

SETTINGS = [f"{key}={value}" for key, value in (QUICK | {"output.tables": "true"}).items()]
SOURCES = {
    "nothing": "0.5",
    "solver": "__import__('numpy').linalg.solve([[2.0]], [1.0])[0]",
    "python": "random.random()",
    "numpy": "__import__('numpy').random.rand()",
    "own": "random.Random().random()",
    "own_numpy": "__import__('numpy').random.default_rng().random()",
    "legacy_numpy": "__import__('numpy').random.RandomState().rand()",
    "system": "os.urandom(1)[0]",
    "secrets": "__import__('secrets').randbelow(10)",
    "uuid": "__import__('uuid').uuid4().int",
    "undone": "(lambda s: (random.random(), random.setstate(s))[0])(random.getstate())",
    "program": "os.system('exit 0')",
    "thread": "__import__('threading').Thread(target=int).start() or 1",
}
FILES = {
    "sources.py": "import os, random\n"
    + "".join(f"def {name}(): return {{'y': 2 + 0 * ({code})}}\n" for name, code in SOURCES.items())
    + "def seeded(seed=0): return {'y': 2 + 0 * (seed % 10)}\n",
    "m.py": """
        import random, time

        def price(firms=2, noise=0):
            return {"price": 10 + 12 / firms + (noise and noise * random.random())}

        def clock(x=0):
            return {"y": time.perf_counter_ns()}

        class Late:
            def __init__(self, start=0):
                self.start = start
                self.t = 0
            def step(self):
                self.t += 1
                if self.t == self.start:
                    random.Random().random()
                return {"t": self.t}
    """,
    "script.py": "RATE = 2\nprint('y:', RATE * 3)",
    "grid.py": """
        import mesa

        class Life(mesa.Model):
            def __init__(self, shuffles=False):
                super().__init__()
                self.shuffles = shuffles
                self.total = 0
                self.datacollector = mesa.DataCollector({"total": "total"})
                mesa.Agent.create_agents(self, 3)
            def step(self):
                (self.agents.shuffle_do if self.shuffles else self.agents.do)("step")
                self.total += 2
                self.datacollector.collect(self)
    """,
}


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def command(*words):
    done = call(*words, columns=400)
    assert done.code == 0, done.out + done.err
    return done.out + done.err


def run(model, name, *overrides):
    return command("run", "-m", "--model", model, f"experiment.name={name}", *SETTINGS, *overrides)


def counts(name):
    return quorumlab.load(name).runs.groupby("label", sort=False).size().tolist()


def is_cleared(model, *overrides):
    *_, last = simulate(first_run(model, "check_seed=true", *overrides))
    return last.details.get("draws_nothing", False)


@pytest.mark.parametrize("source", [*SOURCES, "seeded"])
def test_each_source_of_chance_is_seen_although_the_result_is_constant(source):
    assert is_cleared(f"sources.py:{source}") == (source in ("nothing", "solver"))


@pytest.mark.parametrize("shuffles", [False, True])
def test_generator_of_mesa_counts_only_if_it_is_used(shuffles):
    settings = f"parameters.shuffles={shuffles}", "simulation.steps=2"
    assert is_cleared("grid.py:Life", *settings) != shuffles


def test_script_can_be_cleared():
    assert is_cleared("script.py")


def test_differences_are_facts_until_a_point_draws():
    sweep = "parameters.firms=2,3", "metrics.price=lower"
    assert "2 of 1 step" in command("run", "-m", "--model", "m.py:price", *sweep, "--dry-run")
    said = run("m.py:price", "price", *sweep)
    assert ("runs once" in said, "arning" in said, "not tested" in said) == (True, False, False)
    results = quorumlab.load("price")
    assert results.runs["price"].tolist() == [16, 14]
    assert results.compare()["verdict"].tolist() == ["better"]
    command("resume", "price")
    run("m.py:price", "reused", "parameters.firms=2")
    command("verify")
    assert (counts("price"), counts("reused")) == ([1, 1], [1])
    run("m.py:price", "reused", "parameters.firms=2", "parameters.noise=0,1")
    assert counts("reused") == [30, 30]


def test_stated_replicates_hold_and_stay():
    run("m.py:price", "stated", "parameters.firms=4")
    command("resume", "stated", "experiment.replicates=3")
    assert counts("stated") == [3]
    run("m.py:price", "stated", "parameters.firms=4")
    assert counts("stated") == [30]


def test_model_that_reads_the_clock_gets_all_replicates():
    done = call("run", "--model", "m.py:clock", "experiment.name=clock", *SETTINGS)
    assert "runs once" not in done.out


@pytest.mark.parametrize(("start", "before", "after"), [(0, 1, 1), (1, 30, 30), (10, 1, 30)])
def test_draws_count_before_and_after_a_checkpoint(start, before, after):
    name = f"late{start}"
    run("m.py:Late", name, f"parameters.start={start}", "simulation.steps=8", "checkpoint.every=8")
    assert counts(name) == [before]
    command("resume", name, "simulation.steps=12")
    assert counts(name) == [after]
