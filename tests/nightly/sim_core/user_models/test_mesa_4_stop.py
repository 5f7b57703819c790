"""Mesa 4.0.0a3 ends runs with `stop()`, has dataclasses as scenarios, and a new recorder."""

import json
import os
import subprocess

import pytest

import quorumlab
from tests.support.commands.projects import attempt, ran, write
from tests.support.own_models.interpreters import environment_with
from tests.support.own_models.replayed import numbers_of_script, stored_numbers
from tests.support.own_models.without_ledger import SEEDS

MODELS = """
import dataclasses
import mesa
from mesa.experimental.data_collection import AgentColumn, Recorder
from mesa.experimental.mesa_signals import ModelSignals
from mesa.experimental.scenarios import Scenario

class Tank(mesa.Model):
    def __init__(self, drain=2, rng=None):
        super().__init__(rng=rng)
        self.drain, self.level, self.is_full = drain, 12, False
        self.datacollector = mesa.DataCollector({"level": "level"})
    def step(self):
        self.level -= self.drain
        self.datacollector.collect(self)
        if self.level <= 0:
            self.stop()

def built(rng=None):
    return Tank(rng=rng)

class WithRun(Tank):
    def run(self):
        while not self.stopped:
            self.run_for(1)

class WithEndlessRun(WithRun):
    def stop(self):
        pass

class Watched(Tank):
    def __init__(self, rng=None):
        super().__init__(rng=rng)
        self.observe("model", ModelSignals.TIME_ADVANCING, self.watch)
    def watch(self, signal):
        if self.level <= 6:
            self.stop()

class Prices(Scenario):
    n: int
    taxes: dict = dataclasses.field(default_factory=lambda: {"low": 1, "high": 2})

class Saver(mesa.Agent):
    age = AgentColumn(int, default=0)
    wealth = 1.0

class Bank(mesa.Model):
    def __init__(self, scenario: Prices = Prices):
        super().__init__(scenario=scenario)
        Saver.create_agents(self, scenario.n)
        self.recorder = Recorder(self)
        self.recorder.record(self.states.track_model("bank", "total"), interval=2)
        self.recorder.record(self.states.track_agents(self.agents, "savers", "wealth"))
        self.recorder.record(self.states.track_agents_numpy(Saver, "ages"))
    @property
    def total(self):
        return sum(agent.wealth for agent in self.agents)
    def step(self):
        for agent in self.agents:
            agent.wealth += self.random.random() * sum(self.scenario.taxes.values())
            agent.age += 1
"""
BY_HAND = """
import importlib, json, numbers, sys
module, name, scenario, parameters, steps, seeds = json.loads(sys.argv[1])
found = vars(importlib.import_module(module))
for seed in seeds:
    model = found[name](scenario=found[scenario](rng=seed, **parameters))
    model.run_for(steps)
    columns = model.datacollector.model_vars if hasattr(model, "datacollector") else {"total": [model.total]}
    last = {k: float(v[-1]) for k, v in columns.items() if isinstance(v[-1], numbers.Real)}
    print(json.dumps([model.time, {k: v if v == v else None for k, v in last.items()}]))
"""
EXAMPLES = {
    "basic.boltzmann_wealth_model": ("BoltzmannWealth", "BoltzmannScenario", {"n": 30}),
    "basic.schelling": ("Schelling", "SchellingScenario", {"homophily": 0.2}),
    "advanced.wolf_sheep": ("WolfSheep", "WolfSheepScenario", {"initial_sheep": 40}),
    "advanced.epstein_civil_violence": (
        "EpsteinCivilViolence",
        "EpsteinScenario",
        {"max_iters": 4},
    ),
    "advanced.pd_grid": ("PdGrid", "PrisonersDilemmaScenario", {"width": 8}),
    "advanced.sugarscape_g1mt": (
        "SugarscapeG1mt",
        "SugarScapeScenario",
        {"initial_population": 20},
    ),
    "experimental.tram_model": ("TransitSystem", "TramScenario", {"n_stations": 3}),
}


@pytest.fixture(scope="module")
def python(tmp_path_factory, package_index):
    try:
        return str(environment_with(tmp_path_factory.mktemp("venv"), "mesa==4.0.0a3", "networkx"))
    except subprocess.CalledProcessError:
        pytest.skip("needs Mesa 4.0.0a3: name a folder with its wheel in PIP_FIND_LINKS")


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODELS})


def by_hand(python, *arguments):
    """Return the time and the last collected values of each replicate."""
    command = [python, "-c", BY_HAND, json.dumps([*arguments, list(SEEDS)])]
    printed = subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": "0"})
    return list(map(json.loads, printed.splitlines()))


@pytest.mark.parametrize(
    ("name", "settings", "steps"),
    [
        ("Tank", ["simulation.steps=10"], 6),
        ("Tank", [], 6),
        ("Tank", ["simulation.steps=4"], 4),
        ("Tank", ["simulation.steps=10", "stop_when=never"], 6),
        ("Tank", ["simulation.steps=10", "stop_when=is_full", "collect.every=4"], 6),
        ("built", ["simulation.steps=10"], 6),
        ("WithRun", [], 6),
        ("WithEndlessRun", ["simulation.steps=10"], 10),
        ("Watched", ["simulation.steps=10"], 3),
    ],
    ids=lambda value: ",".join(value) if isinstance(value, list) else None,
)
def test_run_ends_when_the_model_stops(python, name, settings, steps):
    found = ran("--model", f"m.py:{name}", "--python", python, "outcomes.days=length", *settings)
    assert (found.values("days"), found.warnings) == ([steps] * 2, [])
    assert found.values("level") == [12 - 2 * steps] * 2
    assert numbers_of_script(found.runs[0], python)["level"] == 12 - 2 * steps


def test_model_that_never_stops_needs_steps(python):
    write({"still.py": "import mesa\nclass M(mesa.Model):\n    def step(self): self.x = 1"})
    done = attempt("--model", "still.py:M", "--python", python)
    assert (done.code, "does not call `stop()`" in done.err) == (2, True), done.err


def test_fields_of_a_scenario_are_parameters_and_its_recorder_is_read(python):
    words = ("--model", "m.py:Bank", "--python", python, "checkpoint.every=2")
    words += ("parameters.n=3", "parameters.taxes.high=5")
    ran(*words, "simulation.steps=2")
    found = ran(*words, "simulation.steps=5", name="bank")
    parameters = {"n": 3, "taxes": {"low": 1, "high": 5}}
    totals = [last["total"] for _, last in by_hand(python, "m", "Bank", "Prices", parameters, 5)]
    assert (found.values("total"), found.warnings) == (totals, [])
    assert found.values("wealth.mean") == pytest.approx([total / 3 for total in totals])
    assert found.values("age.max") == [5, 5]
    results = quorumlab.load("bank")
    assert results.table("bank").query("replicate == 0")["step"].tolist() == [0, 2, 4, 5]
    ages = results.table("ages").query("replicate == 0").groupby("step")["age"].sum()
    assert ages.to_dict() == {step: 3 * step for step in range(6)}
    assert numbers_of_script(found.runs[0], python) == stored_numbers(found.runs[0])


@pytest.mark.parametrize("example", EXAMPLES)
def test_example_gives_what_it_gives_by_hand(python, example):
    name, scenario, parameters = EXAMPLES[example]
    module = f"mesa.examples.{example}.model"
    words = [f"parameters.{key}={value}" for key, value in parameters.items()]
    words += ["simulation.steps=12", "outcomes.days=length"]
    found = ran("--model", f"{module}:{name}", "--python", python, *words)
    expected = by_hand(python, module, name, scenario, parameters, 12)
    for run, (time, last) in zip(found.runs, expected, strict=True):
        assert last
        assert {key: run["metrics"][key] for key in ("days", *last)} == {"days": time, **last}
