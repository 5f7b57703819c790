"""The length of a run, the moment of reading, randomness and the arguments of step()."""

import sqlite3
import textwrap
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, shared_project
from tests.support.own_models.misleading_models import UNCHECKED
from tests.support.own_models.without_ledger import Project

PLAIN = """
class Year:
    def __init__(self, days=365):
        self.day, self.days, self.running = 0, days, True
    def step(self):
        import rules
        self.day += 1
        rules.apply(self)
        return {"day": self.day}

class Tank:
    def __init__(self, flow=10):
        self.flow, self.wait = flow, 0
    def step(self, hours):
        self.wait += self.flow * hours
        return {"litres": self.wait}

tank = Tank()

def price(firms=2, seed=0):
    return {"price": 10 + 12 / firms}
"""
MESA = """
import mesa

class Plant(mesa.Model):
    def __init__(self, opens=1, seed=None):
        super().__init__(seed=seed)
        self.year, self.output, self.opens, self.running = 2020, 0, opens, True
        self.datacollector = mesa.DataCollector({"year": "year", "output": "output"})
    def step(self):
        self.output += self.steps >= self.opens
        self.datacollector.collect(self)
        self.year += 1

class Late(Plant):
    pass

class Split(Plant):
    def __init__(self, seed=None):
        super().__init__(seed=seed)
        self.datacollector = mesa.DataCollector({"output": "output"})
        self.calendar = mesa.DataCollector({"year": "year"})
        self.opening = mesa.DataCollector({"step": "steps", "twice": lambda m: 2 * m.output})
    def step(self, hours):
        self.opening.collect(self)
        self.output += hours
        self.datacollector.collect(self)
        self.calendar.collect(self)
        self.year += 1

class SplitWithoutArgument(Split):
    def __init__(self, hours, seed=None):
        super().__init__(seed=seed)
        self.hours = hours
    def step(self):
        Split.step(self, self.hours)
"""
RULES = "def apply(world):\n    world.running = world.day < world.days\n"
ONE, TABLES = "experiment.replicates=1", "output.tables=true"


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"m.py": PLAIN, "rules.py": RULES, "plant.py": MESA}):
        yield


def said(*arguments):
    done = call(*arguments, columns=2000)
    assert done.code == 0, done
    return done.out + done.err


def methods(name):
    return Path("workspace/experiments", name, "paper/methods.md").read_text()


def test_flag_that_another_module_clears_ends_the_run():
    found = ran("-m", "--model", "m.py:Year", "parameters.days=100,365", ONE, UNCHECKED)
    assert (found.values("day"), found.warnings) == ([100, 365], [])


def test_clock_after_collect_is_not_read_again():
    plant = ("--model", "plant.py:Plant", ONE, "simulation.steps=100")
    found = ran(*plant)
    assert (found.values("year"), found.values("output"), found.warnings) == ([2119], [100], [])


def test_change_that_the_trial_has_missed_fails_the_run():
    late = "--model", "plant.py:Late", "parameters.opens=30", ONE, UNCHECKED, "simulation.steps=100"
    failed = attempt(*late)
    assert (failed.code, "collect.again=false" in failed.err) == (1, True)
    found = ran(*late, "collect.again=false")
    assert (found.values("year"), found.values("output"), found.warnings) == ([2119], [71], [])


def test_only_a_collector_that_precedes_all_changes_is_read_again():
    found = ran(
        "--model", "plant.py:SplitWithoutArgument", "parameters.hours=3", "simulation.steps=4", ONE
    )
    last = [found.values(name) for name in ("year", "output", "twice")]
    assert (last, found.warnings) == ([[2023], [12], [24]], [])


def test_identical_replicates_are_exact_only_if_declared():
    sweep = "-m", "--model", "m.py:price", "parameters.firms=2,3,4", "metrics.price=lower", TABLES
    found = ran(*sweep, name="price")
    (note,) = (line.strip() for line in found.said.splitlines() if "identical results" in line)
    assert (found.warnings, "comparison.deterministic=true" in note) == ([], True)
    assert found.said.count("no randomness") == 1
    assert "(13.0), followed by firms 3 and firms 2" in found.said
    assert "price falls with firms (from 16 at firms 2 " in found.said
    assert "uses no random" not in methods("price")

    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        guess = "json_set(details, '$.uses_no_randomness', json('true'))"  # as releases stored it
        ledger.execute(f"UPDATE summary SET details = {guess}")
    assert note.removeprefix("note: ") in said("compare", "price")

    declared = ran(*sweep, "comparison.deterministic=true", name="price").said
    for text in (said("compare", "price", "--deterministic"), declared):
        assert ("is the best in this metric" in text, "identical" in text) == (True, False)
    assert "uses no random numbers" in methods("price")


def test_argument_of_step_is_asked_for_and_passed():
    tank = "--model", "m.py:Tank", "simulation.steps=4", ONE
    refused = attempt(*tank)
    assert (refused.code, "parameters.hours=..." in refused.err) == (2, True)
    found = ran("-m", *tank, "parameters.hours=0.5,2", "parameters.flow=5")
    assert (found.values("litres"), found.warnings) == ([10, 40], [])


@pytest.mark.parametrize("name", ["Tank", "tank"])
def test_wrapper_in_the_error_can_be_filled_in(name, tmp_path):
    error = attempt("--model", f"m.py:{name}").err
    wrapper = textwrap.dedent(error.partition("wrapper.py:run\n\n")[2])
    wrapper = wrapper.replace("...", "for hours in (1, 2, 3): model.step(hours)")
    project = Project(tmp_path, {"m.py": PLAIN, "wrapper.py": wrapper})
    assert project.run("wrapper.py:run").metrics == {"wait": 60}
