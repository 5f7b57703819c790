"""Models with steps are driven as their libraries do, and read as of the end of each step."""

import io

import numpy as np
import pandas as pd
import pytest

from tests.support.own_models.mesa_examples import environment_with_mesa
from tests.support.own_models.without_ledger import SEEDS, Project, warnings_of

MODELS = """
import mesa
from mesa import DataCollector

class Town(mesa.Model):
    '''Its kinds share a class, so that Mesa is imported once.'''
    metrics = {}
    def __init__(self, kind, reporters=True, **keywords):
        super().__init__(**keywords)
        self.__class__ = globals()[kind]
        self._user_step = type(self).step.__get__(self)
        self._people = [mesa.Agent(self), mesa.Agent(self)]
        if reporters:
            self.n, self.log = 0, self.collector()
    def collector(self): return DataCollector({"n": "n"})

class Before(Town):
    def step(self):
        self.log.collect(self)
        self.n += 1
        self.running = self.n < 3
class Sparse(Town):
    def step(self):
        self.n += 1
        if self.n % 3 == 0: self.log.collect(self)
class Twice(Town):
    def step(self):
        self.log.collect(self)
        self.n += 1
        self.log.collect(self)
class Resets(Town):
    def step(self):
        self.n += 7
        self.log.collect(self)
        self.n = 0
class Wave(Town):
    def step(self):
        self.n += 1 if self.steps == 1 else -1
        self.log.collect(self)
        self.running = self.n > 0
class Draws(Town):
    def collector(self): return DataCollector({"n": "n", "poll": self.random.random})
    def step(self):
        self.log.collect(self)
        self.n = self.random.random()
class Wages(Town):
    def collector(self): return DataCollector(agent_reporters={"cash": "cash"})
    def step(self):
        for person in self._people: person.cash = person.unique_id * self.steps
        self.log.collect(self)
class Silent(Town):
    @property
    def served(self): return 2 * self.steps
"""
COUNT = """
import agentpy

class Count(agentpy.Model):
    def setup(self): self.total = 0
    def step(self): self.total += self.p.get("gain", 2)
    def update(self): self.record("so_far", self.total)
    def end(self): self.report("total")
"""


@pytest.fixture(scope="module")
def town(tmp_path_factory):
    project = Project(tmp_path_factory.mktemp("town"), {"m.py": MODELS})
    return lambda kind, *more: project.run(
        "m.py:Town", f"parameters.kind={kind}", "simulation.steps=4", *more
    )


@pytest.mark.parametrize(
    ("kind", "series", "final", "length"),
    [
        ("Before", [1, 2, 3, np.nan], 3, 3),
        ("Sparse", [np.nan, np.nan, 3, np.nan], 4, 4),
        ("Twice", [1, 2, 3, 4], 4, 4),
        ("Resets", [7, 7, 7, 7], 7, 4),
        ("Wave", [1, 0, np.nan, np.nan], 0, 2),
    ],
)
def test_values_are_those_of_each_step_wherever_the_model_collects(
    town, kind, series, final, length
):
    found = town(kind)
    np.testing.assert_equal(dict(found.series), {"n": series})
    assert (found.metrics, found.details["length"]) == ({"n": final}, length)
    assert bool(warnings_of(found)) == (kind == "Resets")


def test_model_without_a_seed_gets_one_and_reading_it_draws_no_numbers(town):
    exec(MODELS, names := {})
    model = names["Town"]("Draws", rng=SEEDS[0])
    by_hand = [model.step() or model.n for _ in range(4)]
    assert list(town("Draws").series["n"]) == by_hand


def test_agent_reporters_are_summarised_and_kept(town):
    found = town("Wages")
    assert found.metrics == {"cash.mean": 6, "cash.min": 4, "cash.max": 8, "agents": 2}
    table = pd.read_csv(io.BytesIO(found.files["log.agents.csv"]))
    assert table.to_dict("list") == {"Step": [4, 4], "AgentID": [1, 2], "cash": [4, 8]}


def test_model_without_reporters_has_its_attributes_read(town):
    bare = "parameters.reporters=false"
    assert town("Silent", bare).metrics == {"served": 8, "agents": 2}
    assert town("Silent", bare, "collect.attributes=[served]").metrics == {"served": 8}
    assert "only metric is the number of agents" in warnings_of(town("Town", bare))


def test_grass_grows_by_scheduled_events(tmp_path):
    """Mesa 3.3's `simulator.run_for(40)` leaves 127.7 sheep with these seeds. `step()` leaves none."""
    runs = Project(tmp_path, {}).runs(
        "mesa.examples.advanced.wolf_sheep.model:WolfSheep",
        *("parameters.grass_regrowth_time=5", "parameters.initial_wolves=5", "simulation.steps=40"),
        n=3,
    )
    assert round(np.mean([run.metrics["Sheep"] for run in runs]), 1) == 127.7


@pytest.mark.nightly
def test_agentpy_model_is_set_up_stepped_and_ended(package_index, tmp_path):
    python = environment_with_mesa(tmp_path / "environment", "agentpy==0.1.5")
    project = Project(tmp_path / "project", {"m.py": COUNT}, python)
    found = project.run("m.py:Count", "simulation.steps=5")
    assert found.metrics == {"total": 10, "so_far": 10}
    assert list(found.series["so_far"]) == [2, 4, 6, 8, 10]
    assert (
        project.run("m.py:Count", "parameters.steps=2", "parameters.gain=3").metrics["total"] == 6
    )
