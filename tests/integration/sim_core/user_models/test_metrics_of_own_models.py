"""A user's model is described, compared and searched by its own metrics."""

import json
from pathlib import Path

import pytest

from quorumlab.flows.python.reading.load_results import load
from tests.support.commands.inline import call

MODELS = """
import random

def shop(speed=1, seed=None):
    wait = 500 / speed + random.Random(seed + speed).random()
    return {"wait": wait, "precision": speed / 9, "cost": speed - wait / 1000}

def other_shop(speed=1, seed=None):
    return shop(2 * speed, seed)

def cliff(x=0.1, seed=None):
    if x > 0.5:
        raise ValueError("unstable")
    return {"y": x}

class Wave:
    def __init__(self, top=3, seed=None):
        self.top, self.day, self.ill = top, 0, 0

    def step(self):
        self.day += 1
        self.ill += 1 if self.day <= self.top else -1
        self.running = self.ill > 0

    def metrics(self):
        return {"ill": self.ill}
"""
QUICK = (
    "orchestrator=none",
    "tracking=off",
    "output.plots=false",
    "executor=inline",
    "check_seed=false",
)


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("m.py").write_text(MODELS)


def run(model, name, *overrides):
    section = f"experiment.name={name}", "experiment.replicates=5"
    done = call("run", "-m", "--model", f"m.py:{model}", *section, *QUICK, *overrides)
    assert done.code == 0, done.out + done.err
    return done.out


def test_declared_metrics_change_the_wording_and_no_run():
    plain = run("shop", "a", "parameters.speed=1,2", "comparison.metrics=[cost:lower]")
    assert "speed 2 is worse in cost" in plain
    declared = "metrics.wait={better: lower, unit: min, phrase: 'customers wait {} minutes'}"
    worded = run("shop", "a", "parameters.speed=1,2", declared, "metrics.cost=lower")
    for part in ("(10 reused)", "wait (min)", "is better: customers wait 25", "is worse in cost"):
        assert part in worded
    assert "traffic" not in worded


def test_mistyped_declaration_gets_a_warning_and_verdicts_say_what_they_cover():
    shown = run(
        "shop", "a", "parameters.speed=1,2,3,4,5,6", "metrics.wait=lower", "metrics.cots=lower"
    )
    assert "metrics: no metric 'cots': did you mean cost" in shown
    assert "no metric 'wait'" not in shown
    assert "cost rises with speed (from 0.5 at speed 1 " in shown


def test_compare_names_the_edit_between_two_versions_of_a_program():
    run("shop", "a")
    Path("m.py").write_text(MODELS.replace("500", "50"))
    run("shop", "b")
    run("other_shop", "c")
    assert "b against a: m.py changed" in call("compare", "a", "b").out
    assert "different versions" in call("compare", "a", "b", "--across-versions").out
    assert call("compare", "b", "c").code == 0


def test_peak_and_length_of_runs_that_end_alike():
    named = "comparison.metrics=[max(ill):lower,first(ill>2)]"
    run(
        "Wave",
        "a",
        "parameters.top=3,9",
        "experiment.replicates=1",
        named,
        "comparison.cost={mean(ill): 2}",
    )
    found = load("a").runs[["ill", "max(ill)", "length", "first(ill>2)", "cost"]]
    assert found.to_numpy().tolist() == [[0, 3, 6, 3, 3], [0, 9, 18, 3, 9]]
    run("Wave", "b", "parameters.top=200", "experiment.replicates=1")
    call("compare", "b", "a", "--json", "c.json")
    compared = json.loads(Path("c.json").read_text())["comparisons"]
    assert [row["difference"] for row in compared if row["metric"] == "length"] == [-394, -382]


def test_labels_show_the_sign():
    shown = run("shop", "a", "parameters.speed=-2,1,2", "comparison.baseline=speed-2")
    assert "speed 1 is lower in cost: 0.5 vs 1.75 with speed 2" in shown
    assert load("a").runs["label"].unique().tolist() == ["speed--2", "speed-1", "speed-2"]
    assert set(load("a").compare("speed--2")["baseline"]) == {"speed--2"}


@pytest.mark.nightly
def test_a_search_learns_to_avoid_where_runs_fail():
    search = "optimise.factors={parameters.x: {low: 0, high: 1}}", "optimise.metric=y:higher"
    sizes = "optimise.trials=81", "experiment.replicates=1", "optimise.constraints='y >= 0'"
    done = call("optimise", "--json", "--model", "m.py:cliff", *QUICK, *search, *sizes)
    tried = [trial["values"]["parameters.x"] for trial in json.loads(done.out)["trials"]]
    assert sum(x > 0.5 for x in tried) < 81 / 2, "as often as a blind search"
    assert max(x for x in tried if x <= 0.5) > 0.48
