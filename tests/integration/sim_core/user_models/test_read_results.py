"""What a model prints, writes or returns reaches the results with its meaning."""

import json
from pathlib import Path

import pandas as pd
import pytest

from quorumlab.flows.python.reading.load_results import load
from tests.support.commands.inline import call

MODELS = """
import random

def worded(ms):
    return f"{ms / 1000} s" if ms >= 1000 else f"{ms} ms"

def prints(ms=500, seed=0):
    print("latency:", worded(3 * ms))
    print("latency:", worded(ms + (seed // ms) % 10))

def returns(ms=500, seed=0):
    return {"latency": worded(ms + (seed // ms) % 10)}

def words(n=1, seed=0):
    print(f"size: {n + seed % 7}", "kg" if n == 1 else "km")
    print(f"score: {n + seed % 7}", "meh" if n == 1 else "splendid")
    print(f"seen: {n}", "patient" if n == 1 else "patients")
    print(f"wait: {n + seed % 7}", "(ok)" if n == 1 else "(long)")

class Columns:
    def __getattr__(self, name):
        raise KeyError(name)

class Savings:
    def __init__(self):
        self.people, self.total = Columns(), 0.0

    def step(self):
        self.total += 1.5
"""
QUICK = "orchestrator=none", "tracking=off", "output.plots=false", "executor=inline"


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("m.py").write_text(MODELS)


def run(model, name, *overrides):
    done = call(
        "run",
        "-m",
        "--model",
        model,
        f"experiment.name={name}",
        *QUICK,
        "experiment.replicates=5",
        *overrides,
    )
    assert done.code == 0, done.out + done.err
    return done.out


def means(frame, metric):
    return frame.groupby("label", sort=False)[metric].mean().tolist()


def test_printed_units_are_converted_in_verdicts_series_and_files():
    shown = run("m.py:prints", "a", "parameters.ms=500,2000", "metrics.latency=lower")
    assert "ms 2000 is worse" in shown
    assert "latency (ms)" in shown
    results = load("a", metrics=["max(latency)", "sum(latency>1000)"])
    assert means(results.runs, "latency") == pytest.approx([505, 2005], abs=5)
    assert means(results.runs, "max(latency)") == pytest.approx([1500, 6000])
    assert means(results.runs, "sum(latency>1000)") == [1, 2]
    for steps in (results.steps, pd.read_parquet(results.folder / "steps.parquet")):
        assert means(steps[steps["step"] == 0], "latency") == pytest.approx([1500, 6000])


def test_declared_unit_is_the_target_and_experiments_share_one():
    run("m.py:returns", "a", "parameters.ms=500", "metrics.latency={better: lower, unit: min}")
    run("m.py:returns", "b", "parameters.ms=3000")
    assert load("b").runs["latency"].mean() == pytest.approx(3.005, abs=0.005)
    assert call("compare", "a", "b", "--json", "out.json").code == 0
    (row,) = json.loads(Path("out.json").read_text())["comparisons"]
    assert (row["verdict"], row["difference"]) == ("worse", pytest.approx(2.5 / 60, rel=0.01))


def test_the_best_point_is_chosen_in_one_unit():
    until = "experiment.until={best: 'latency:lower', within: 50, maximum: 10}"
    run("m.py:returns", "a", "parameters.ms=2000,500,3000", until)
    assert load("a").best("latency:lower")["label"][0] == "ms-500"


def test_a_search_is_in_one_unit():
    search = "optimise.factors={parameters.ms: {low: 100, high: 4000}}", "optimise.trials=6"
    aim = "optimise.metric=latency:lower", "metrics.latency.unit=s", "experiment.replicates=1"
    done = call("optimise", "--json", "--model", "m.py:returns", *QUICK, *search, *aim)
    trials = json.loads(done.out)["trials"]
    seconds = [trial["values"]["parameters.ms"] / 1000 for trial in trials]
    assert min(seconds) < 1 < max(seconds)
    found = [trial["means"]["latency"]["mean"] for trial in trials]
    assert found == pytest.approx(seconds, abs=0.01)


def test_units_that_do_not_convert_get_one_warning_and_other_words_none():
    run("m.py:words", "a", "parameters.n=1,2", "metrics.score.unit=points", "metrics.size=lower")
    results = load("a", metrics=["max(size)"])
    (warning,) = (text for text in results.warnings if "what it prints" not in text)
    assert "converted: size (kg, km). " in warning
    assert results.runs[["size", "max(size)"]].isna().all(axis=None)
    differences = results.compare().set_index("metric")["difference"].dropna()
    assert differences.to_dict() == {"score": 1, "seen": 1, "wait": 1}


def test_table_without_a_header_gives_series_also_in_a_second_experiment():
    command = r"mkdir -p out/{seed}; printf '0 \t 0.7\t \n1 \t 0.3\t \n' > out/{seed}/profile.txt"
    for name in "ab":
        run(command, name, 'collect.file="out/**/profile.txt"', "fresh=true")
        assert load(name).steps["result.1"].tolist() == [0.7, 0.3] * 5


def test_attribute_that_raises_for_unknown_names_is_passed_over():
    run("m.py:Savings", "a", "simulation.steps=10", "experiment.replicates=1")
    assert load("a").runs["total"].tolist() == [15]
