"""The answer about a user's model is about the right numbers, wherever it is asked for."""

import json
import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, shared_project, write

PLAIN = """
import math, random

class Plant:
    def __init__(self, gain=1, seed=0):
        self.rng, self.gain, self.t = random.Random(f"{seed} {gain}"), gain, 0
    def step(self):
        self.t += 1
        wave = 40 * math.sin(self.t * (0.6 + 0.016 * self.gain))
        return {"gain used": self.gain, "stock": 50 + 10 * self.gain + wave + self.rng.gauss(0, 2)}

class Search:
    def __init__(self, tries=1, seed=0):
        self.rng, self.tries, self.offers = random.Random(seed), tries, [1, 2, 3]
        self.price, self.by_rng = {"patient": 0.0, "log": [], "hasty": {"net": 0}}, {self.rng: 1}
    def step(self):
        self.price["patient"] += self.tries + self.rng.random() / 9
        self.price["hasty"]["net"] += 1
        self.price["log"].append(len(self.price["log"]) ** 2)

class Walk:
    def __init__(self, seed=0):
        self.rng, self.x = random.Random(seed), 0.0
    def step(self):
        self.x += self.rng.random()

def queue(load=0.5, seed=0):
    rng, waits = random.Random(seed), [0.0]
    for _ in range(3000):
        waits.append(max(0, waits[-1] + rng.expovariate(1 / load) - rng.expovariate(1)))
    return waits
"""
MESA = """
import mesa

class Street(mesa.Model):
    def __init__(self, gap=1, period=1, seed=None):
        super().__init__(seed=seed)
        self.gap, self.period = gap, period
        for _ in range(3):
            mesa.Agent(self).sales = 0
        self.datacollector = mesa.DataCollector(agent_reporters={"sales": "sales"})
    def step(self):
        for k, shop in enumerate(self.agents):
            shop.sales += 10 + (k - 1) * self.gap
        if self.steps % self.period == 0:
            self.datacollector.collect(self)
            self.agents.set("sales", 0)
"""
PLANT = ("-m", "--model", "plain.py:Plant", "parameters.gain=1,2,3,4", "simulation.steps=100")
ANSWER = "stock, averaged over the last 50 steps, rises with gain"


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"plain.py": PLAIN, "street.py": MESA}):
        yield


@pytest.fixture(scope="module")
def plant():
    return ran(*PLANT, "experiment.replicates=5", "output.tables=true", name="plant")


@pytest.mark.parametrize(("first", "width"), [(0, 0.005), (-200, 1)])
def test_steps_that_no_window_can_name_are_averaged_whole(first, width):
    rng, times = np.random.default_rng(1), first + width * np.arange(100)
    rows = [(x, k, t, x + rng.normal()) for x in (1, 2, 3) for k in range(5) for t in times]
    table = pd.DataFrame(rows, columns=["x", "seed", "time", "y"])
    table.to_csv("odd.csv", index=False)
    said, means = call("compare", "odd.csv", columns=200).out, table.groupby("x").y.mean()
    assert (
        f"y, averaged over the whole run, rises with x (from {means[1]:.3g} at x 1 to {means[3]:.3g} at 3)"
        in said
    )


def test_fluctuating_series_is_judged_by_its_second_half(plant):
    results = quorumlab.load("plant")
    late = results.steps.query("step > 50").groupby("label").stock.mean()
    assert (
        f"• {ANSWER} (from {late.iloc[0]:.3g} at gain 1 to {late.iloc[-1]:.3g} at 4)" in plant.said
    )
    assert "• gain used only repeats a setting" in plant.said
    assert not plant.warnings
    pasted = call("compare", "plant", "--metric", "mean(stock[51:])", columns=200).out
    assert (
        f"rises with gain (from {late.iloc[0]:.3g} at gain 1 to {late.iloc[-1]:.3g} at 4)" in pasted
    )


def test_runs_have_metrics_and_outcomes_and_comparisons_have_the_outcomes(plant):
    results = quorumlab.load("plant")
    for names in (results.runs, results.points.metric, plant.runs[0]["metrics"]):
        assert {"stock", "mean(stock[51:])"} <= {*names}
        assert {name for name in names if "(" in name} == {"mean(stock[51:])", "std(stock[51:])"}
    for table in (results.effects, results.compare()):
        assert {"stock", "mean(stock[51:])"} & {*table.metric} == {"mean(stock[51:])"}
    for name, title in (("stock", "stock"), ("cpu_seconds", "cpu seconds")):
        assert results.plot(name).title["text"] == title


def test_table_of_steps_gets_the_same_outcomes(plant):
    steps = quorumlab.load("plant").steps
    steps[["parameters.gain", "replicate", "step", "stock"]].to_csv(
        "workspace/steps.csv", index=False
    )
    (means,) = re.findall(rf"{ANSWER} (\(.*?\))", plant.said)
    said = call("compare", "workspace/steps.csv", columns=200).out
    assert f"stock, averaged over the steps from 51 on, rises with gain {means}" in said


@pytest.mark.usefixtures("plant")
def test_two_experiments_get_one_choice_even_if_their_lengths_differ():
    ran(*PLANT[:-1], "simulation.steps=60", "experiment.replicates=5", name="short")
    call("compare", "short", "--against", "plant", "--json", "workspace/changes.json")
    written = json.loads(Path("workspace/changes.json").read_text())
    rows = pd.DataFrame(written["comparisons"])
    row = rows.query("metric == 'mean(stock[-30:])'").iloc[0]
    for name, start, mean in (("plant", 71, row.baseline_mean), ("short", 31, row["mean"])):
        steps = quorumlab.load(name).steps.query("label == 'gain-1'")
        assert mean == pytest.approx(steps.stock[steps.step >= start].mean())


def test_edit_is_judged_by_the_outcomes():
    write({"edited.py": PLAIN})
    command = "-m", "--model", "edited.py:Plant", "parameters.gain=1,2", "simulation.steps=100"
    ran(*command, "experiment.replicates=5", name="before")
    write({"edited.py": PLAIN.replace("wave = 40", "wave = 80")})
    ran(*command, "experiment.replicates=5", name="after")
    said = call("compare", "after", "--against", "before", columns=300).out
    assert "the standard deviation of stock over the last 50 steps is higher than before" in said


def test_list_of_waits_stands_for_its_mean():
    done = ran("-m", "--model", "plain.py:queue", "parameters.load=0.2,0.3,0.5", "experiment.replicates=5", "output.tables=true")  # fmt: skip
    (means,) = re.findall(
        r"averaged over all its values, rises with load \(from (\S+) at .* to (\S+) at ", done.said
    )
    assert list(map(float, means)) == pytest.approx([x**2 / (1 - x) for x in (0.2, 0.5)], rel=0.15)
    assert not done.warnings


def test_dictionaries_of_a_stepped_model_are_read_and_the_rest_is_named():
    done = ran("-m", "--model", "plain.py:Search", "parameters.tries=1,2,4", "simulation.steps=10")
    assert np.floor(done.values("price.patient")).tolist() == [10, 10, 20, 20, 40, 40]
    assert done.values("price.hasty.net") == [10] * 6
    assert not done.warnings
    (note,) = re.findall(r"(?m)^note: (.*)", done.said)
    assert "Left out: offers, price.log, by_rng." in note
    assert done.binding["metrics"].startswith("price.patient, price.hasty.net, from its")
    assert "NAME.-1" in note
    named = ran(
        "--model", "plain.py:Search", "simulation.steps=4", "collect.attributes=[price.log.-1]"
    )
    assert named.values("price.log.-1") == [9, 9]


def test_attributes_get_no_note_if_nothing_is_left_out():
    done = ran("--model", "plain.py:Walk", "simulation.steps=3")
    assert not done.warnings
    assert "Left out" not in done.said


def test_spread_among_agents_replaces_their_extremes():
    command = "-m", "--model", "street.py:Street", "parameters.gap=1,2,4", "simulation.steps=3"
    said = ran(*command, "output.tables=true", name="gaps").said.partition("How do")[2]
    assert (
        "the standard deviation of sales among agents rises with gap (from 1 at gap 1 to 4 at 4)"
        in said
    )
    assert "sales.max" not in said.partition("note:")[0]
    for file in Path("workspace/run_files").rglob("*"):
        if file.is_file():
            file.unlink()
    assert "The spread among agents is left out" in call("compare", "gaps", columns=300).out


@pytest.mark.parametrize("sweep", [(), ("-m", "parameters.gap=1,2,4")])
def test_counter_that_is_read_within_its_period_gets_a_caution(sweep):
    settings = "parameters.period=7", "simulation.steps=16", "output.tables=true"
    said = ran("--model", "street.py:Street", *sweep, *settings).said
    assert "the model last collected 70" in said
