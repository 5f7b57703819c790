"""`experiment.seeds`, and the seeds and settings in the tables of runs and steps."""

import json
import random
from pathlib import Path

import pandas as pd
import pytest

import quorumlab
from quorumlab.flows.assembly.compose import compose_experiment
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import command, shared_project

MODELS = """
import random

def luck(a=1, note="", seed=0, other=5):
    if a < 0:
        raise ValueError(f"got {seed}.")
    return {"y": [0, a * random.Random(seed).random()], "other": other}

def unseeded():
    return {"y": random.random()}
"""
STUDY = "# @package _global_\nexperiment: "
FILES = {
    "m.py": MODELS,
    "seeds.csv": "parameters.seed\n1\n2\n",
    "conf/study/paper.yaml": STUDY + "{seeds: [3, 17]}",
    "conf/study/many.yaml": STUDY + "{replicates: 20}",
    "conf/study/both.yaml": STUDY + "{seeds: [3, 17], replicates: 5}",
}
SETTINGS = [*(f"{key}={value}" for key, value in QUICK.items()), "output.tables=true"]
TWO = "experiment.seeds=[3,17]"


@pytest.fixture(autouse=True, scope="module")
def _in_project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


def run(name, *overrides, model="m.py:luck"):
    settings = *SETTINGS, "check_seed=false", f"experiment.name={name}", *overrides
    return quorumlab.run(*settings, model=model, quiet=True)


def by_hand(*seeds):
    return [random.Random(seed).random() for seed in seeds]


def test_seeds_reach_the_model_as_they_are_and_the_list_can_only_grow():
    large = 2**63 - 1
    run("e", "+study=paper")
    assert "(2 reused)" in call("resume", "e", f"experiment.seeds=[3,17,0,{large}]").out
    runs = pd.read_parquet("workspace/experiments/e/runs.parquet")
    assert runs["model_seed"].tolist() == [3, 17, 0, large]
    assert runs["last(y)"].tolist() == by_hand(3, 17, 0, large)
    assert set(runs["other"]) == {5}
    assert "given the seeds 3, 17, 0 and" in Path("workspace/experiments/e/report.html").read_text()
    for other in (f"[17,3,0,{large}]", "[3,17]"):
        assert "must begin with [3, 17, 0" in call("resume", "e", f"experiment.seeds={other}").err


def test_model_without_a_parameter_gets_the_global_generator():
    found = run("global", TWO, model="m.py:unseeded")
    assert found.runs["y"].tolist() == by_hand(3, 17)


def test_runs_are_reused_and_paired_only_for_the_same_seed():
    run("first", "experiment.seeds=[1,2,3]")
    assert run("turned", "experiment.seeds=[3,1,2]").runs["last(y)"].tolist() == by_hand(3, 1, 2)
    derived = run("derived", "experiment.seed=1", "experiment.replicates=2")
    assert derived.runs["last(y)"].tolist() == by_hand(996108454, 1553053142)
    said = call("compare", "first", "turned", "derived", "--metric", "last(y)", columns=200).out
    assert "turned/base against first/base: last(y) is equal in all 3 pairs" in said
    assert "derived/base against first/base (2 and 3)" in said
    assert "cannot be added" in call("resume", "derived", TWO).err


@pytest.mark.parametrize(
    ("overrides", "reason"),
    [
        (["experiment.seeds=[3,3]"], "3 is repeated"),
        (["experiment.seeds=[]"], "expected a list"),
        (["experiment.seeds=[-1]"], "-1 is not a whole number from 0"),
        (["experiment.seeds=[1.5]"], "1.5 is not a whole number"),
        ([f"experiment.seeds=[{2**63}]"], "is not a whole number"),
        ([f"experiment.seeds=[{2**31}]", "seed_type=int31"], "too large"),
        ([f"experiment.seeds=[{2**32}]", "program=m.py:unseeded"], "too large"),
        ([TWO, "experiment.replicates=5"], "experiment.seeds lists 2"),
        (["+study=both"], "experiment.seeds lists 2"),
        ([TWO, "parameters.seed=1"], "Do not set the parameter too"),
        (
            [TWO, "parameters.a=1,2", "experiment.until={best: 'y:higher', within: 1}"],
            "needs new seeds",
        ),
        ([TWO, "uncertainty.factors={parameters.a: {low: 0, high: 1}}"], "uncertain inputs"),
        (["experiment.seeds=3,17"], TWO),
        (["experiment.seed=3,17"], TWO),
        (["parameters.seed=3,17"], "experiment.seeds=["),
        (["uncertainty.table=seeds.csv"], "experiment.seeds=["),
    ],
)
def test_bad_seeds_are_refused_before_any_run(overrides, reason):
    with pytest.raises(quorumlab.UserError) as caught:
        run("bad", *overrides)
    assert reason in str(caught.value)
    assert not Path("workspace/experiments/bad").exists()


def test_models_that_cannot_take_a_seed_are_refused():
    assert "takes no single seed" in call("run", TWO, *SETTINGS).err
    assert "Pass {seed}" in command("echo {a}", "parameters.a=1", "experiment.seeds=[3]").err


def test_typed_seeds_replace_the_replicates_of_a_study():
    assert compose_experiment(["+study=many", TWO])[0].experiment.replicates == 2


def test_failed_runs_have_their_seed():
    sizes = "experiment.replicates=4", "seed_type=int31"
    runs = run("failing", "parameters.a=1,-1", *sizes).runs.query("state == 'failed'")
    received = runs["error"].str.extract(r"got (\d+)\.")[0].astype(int).tolist()
    assert runs["model_seed"].dtype == "int64"
    assert runs["model_seed"].tolist() == received != []


def test_steps_have_the_swept_parameters_which_are_never_compared():
    found = run("swept", TWO, "parameters.a=1,2", f"parameters.note=7,{'long' * 20}")
    folder, swept = Path("workspace/experiments/swept"), ["parameters.a", "parameters.note"]
    in_file = pd.read_parquet(folder / "steps.parquet")
    for steps, plain in ((found.steps, ["a", "note"]), (in_file, [])):
        assert list(steps) == ["run_id", "label", *swept, "replicate", "step", "other", "y", *plain]
        assert steps["parameters.a"].tolist() == [1] * 8 + [2] * 8
        assert steps["parameters.note"].tolist() == (["7"] * 4 + ["long" * 20] * 4) * 2
    for file, compared in (("runs.parquet", {"last(y)", "mean(y)"}), ("steps.parquet", {"y"})):
        call("compare", str(folder / file), "--json", f"{file}.json")
        report = json.loads(Path(f"{file}.json").read_text())
        assert {row["metric"] for row in report["comparisons"]} - {"other"} == compared
