"""Values from Python reach the model as they were given."""

import importlib
import math
import shlex
import sys
import zlib
from pathlib import Path

import mesa
import numpy as np
import pandas as pd
import pytest

from quorumlab import UserError, calibrate, experiments, optimise, run
from tests.support.commands.inline import call
from tests.support.commands.projects import write

WEALTH_WITHOUT_SCENARIO = """
    from mesa.examples.basic.boltzmann_wealth_model.model import BoltzmannScenario, BoltzmannWealth

    class Wealth(BoltzmannWealth):
        def __init__(self, n=100, width=10, height=10, seed=None):
            super().__init__(BoltzmannScenario(n=n, width=width, height=height, rng=seed))
"""
MODEL = """
    import dataclasses, zlib

    @dataclasses.dataclass
    class Ward:
        seed: int = 0

    USUAL = Ward()

    def echo(a=1, b={"kept": 1}, ward=Ward(), seed=0):
        return {"got": zlib.crc32(repr((a, b, ward)).encode()), "its_seed": seed}

    def bowl(x=0, centre=0):
        return {"y": (x - centre) ** 2}
"""
QUICK = ("executor=inline", "tracking=off", "output.plots=false", "validation=off")
ONLY_RUNS = (*QUICK, "check_seed=false", "output.tables=false")


@pytest.fixture
def models(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    write({"echoes.py": MODEL})
    yield importlib.import_module("echoes")
    del sys.modules["echoes"]


@pytest.mark.parametrize(
    ("name", "values"),
    [
        ("a", ["1e3", "a,b", "${oc.env:HOME}", "???", "it's\n\\", "", "null", "${"]),
        ("a", [1.0, 0.1 + 0.2, None, False, 10**20]),
        ("a", [(1, 2), [1, 2], {1: (2,)}, "(1, 2)", None]),
        ("a", [int, math.sqrt, None, math.inf, Path("p"), np.eye(2), np.ones((1, 2))]),
        ("b", [{"z z": 1, "a": {"${x}": 2}}, {}, {"x": 1, "y": 2}, {"y": 2, "x": 1}]),
    ],
)
def test_values_arrive_as_given(models, name, values, capsys):
    strings = ["classes.a=object"] if "1e3" in map(str, values) else []
    done = run(*QUICK, *strings, model=models.echo, parameters={name: values, "seed": [5]})
    assert list(done.runs["got"]) == [models.echo(**{name: v})["got"] for v in values]
    assert set(done.runs["its_seed"]) == {5}
    assert "warning: " not in capsys.readouterr().out


def test_a_data_frame_keeps_the_types_of_its_columns(models):
    models.USUAL.seed = 3
    table = pd.DataFrame({"a": [1, 2], "b": [0.5, 1.0], "ward": [models.USUAL, models.Ward(4)]})
    done = run(*QUICK, model=models.echo, parameters=table, replicates=np.int64(1), name="007")
    texts = b"(1, 0.5, Ward(seed=3))", b"(2, 1.0, Ward(seed=4))"
    assert list(done.runs["got"]) == list(map(zlib.crc32, texts))
    assert experiments()[["name", "points", "finished"]].to_numpy().tolist() == [["007", 2, 2]]


def test_the_recorded_command_makes_the_same_runs(models):
    assert experiments().empty
    grid = {"x": np.arange(2), "centre": range(3, 5)}
    done = run(*QUICK, model=models.bowl, parameters=grid, replicates=1)
    assert list(done.runs["y"]) == [9, 16, 4, 9]
    said = call(*shlex.split(done.config.output.command)[1:], *QUICK, "orchestrator=none")
    assert "(4 reused)" in said.out


def test_a_tuple_is_one_value_and_a_label_is_rounded(models):
    grid = {"a": (1, 2), "b": [0.1 + 0.2, 1.0]}
    with pytest.raises(UserError, match=r"To sweep it, pass a list.* write \[\(1, 2\)\]"):
        run(*ONLY_RUNS, model=models.echo, parameters=grid, replicates=1)
    done = run(*ONLY_RUNS, model=models.echo, parameters=grid | {"a": [(1, 2)]}, replicates=1)
    assert [label.rpartition("b-")[2] for label in done.runs["label"]] == ["0.3", "1.0"]


@pytest.mark.nightly
def test_search_takes_the_same_arguments(models):
    plain = {"model": models.bowl, "parameters": {"centre": 2}, "replicates": 2, "name": "s"}
    found = optimise(*ONLY_RUNS, metric="y:lower", factors={"x": range(4)}, **plain)
    assert (found.name, *found.trials.query("is_best")["parameters.x"]) == ("s", 2)
    with pytest.raises(UserError, match="given twice"):
        optimise(metric="y:lower", factors={"centre": [1, 2]}, **plain)


@pytest.mark.parametrize(
    ("overrides", "arguments", "words"),
    [
        (["parameters.x=1"], {"parameters": {"x": 2}}, "parameters.x is given twice"),
        (["experiment.replicates=1"], {"replicates": 2}, "twice: in replicates="),
        ([], {"parameters": {"x": 2}, "points": {"p": ["parameters.x=1"]}}, "given twice"),
        ([], {"parameters": {"center": [1, 2]}}, "mean.*centre"),
        ([], {"parameters": {"x": []}}, "x has no values"),
        ([], {"parameters": {"x": [1, 1]}}, "replicates=N"),
        ([], {"parameters": {"x": range(10**12)}}, "more than 1,000,000"),
        ([], {"steps": [1, 2]}, "whole number"),
    ],
)
def test_bad_arguments_are_refused_before_any_work(models, overrides, arguments, words):
    with pytest.raises(UserError, match=words):
        run(*overrides, model=models.bowl, **arguments)
    assert not Path("workspace").exists()


@pytest.mark.nightly_except("words0-steps0")
@pytest.mark.usefixtures("models")
@pytest.mark.filterwarnings("ignore::FutureWarning", "ignore::DeprecationWarning")
@pytest.mark.parametrize(
    ("words", "steps"),
    [((*QUICK, "check_seed=false"), [4]), ((*ONLY_RUNS, "collect.every=2"), [0, 2, 4])],
)
def test_a_data_frame_of_the_results_is_that_of_batch_run(words, steps, request):
    write({"wealth.py": WEALTH_WITHOUT_SCENARIO})
    model = importlib.import_module("wealth").Wealth
    request.addfinalizer(lambda: sys.modules.pop("wealth"))
    seeds = {"rng": [7]}  # `batch_run` overwrites the grid's seed
    grid = {"n": [3, 5], "width": 2, "height": 2, "seed": [7]}
    ours = pd.DataFrame(run(*words, model=model, parameters=grid, steps=4))
    rows = mesa.batch_run(model, grid, max_steps=6, data_collection_period=1, **seeds)
    theirs = pd.DataFrame([row for row in rows if row["Step"] in steps])
    theirs = theirs.astype({"Step": int})  # Mesa 3.5 gives its clock, which is a float
    pd.testing.assert_frame_equal(ours, theirs, check_like=True)


def test_rows_of_a_function_have_its_metrics(models):
    done = run(*ONLY_RUNS, model=models.bowl, parameters={"x": [1, 5], "centre": 2}, replicates=1)
    assert [(row["x"], row["centre"], row["y"]) for row in done] == [(1, 2, 1), (5, 2, 9)]
    assert (len(done), done[-1]["y"]) == (2, 9)


@pytest.mark.usefixtures("models")
def test_rows_never_join_different_collections():
    twice = """
        import mesa

        class Twice(mesa.Model):
            def __init__(self, w=0):
                super().__init__()
                self.one = mesa.Agent(self)
                self.one.w = w
                self.datacollector = mesa.DataCollector({"all": lambda m: m.one.w}, {"w": "w"})

            def step(self):
                for _ in range(2):
                    self.one.w += 1
                    self.datacollector.collect(self)
    """
    write({"twice.py": twice})
    call = {"model": "twice.py:Twice", "parameters": {"w": 0}, "steps": 3, "replicates": 1}
    with pytest.raises(UserError, match=r"Use collect\.every=1"):
        list(run(*ONLY_RUNS, "collect.every=2", **call))
    assert [(r["all"], r["w"]) for r in run(*ONLY_RUNS, "collect.every=1", **call)] == [
        (2, 2),
        (4, 4),
        (6, 6),
    ]


@pytest.mark.nightly
def test_a_calibration_keeps_its_parameters_fixed(models):
    done = calibrate(
        *ONLY_RUNS,
        "isolation=none",
        model=models.bowl,
        parameters={"centre": -2},
        factors={"x": {"low": 0, "high": 4}},
        data=pd.DataFrame({"y": [9.0], "sd": [1.0]}),
        runs=200,
    )
    assert done.posterior["parameters.x"].median() == pytest.approx(1, abs=0.4)
