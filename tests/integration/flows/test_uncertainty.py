"""Uncertain inputs and scenarios, with models of one's own."""

import json
import random
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import quorumlab
from quorumlab.flows.config.parse.spelling import override_value
from quorumlab.flows.deployed.model_form import model_form
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, write
from tests.support.docs.pages import ROOT
from tests.support.own_models import sick_sicker

SHOP = """
import random

def shop(price, rate=1.0, staff=2, seed=0):
    return {"profit": price * rate - staff + random.Random(seed).random()}
"""
DRAWN = "uncertainty.factors={parameters.price: {distribution: normal, mean: 10, sd: 2}}"
MODEL = ("-m", "--model", "shop.py:shop", "parameters.staff=1,2")
QUICK = "executor=inline tracking=off validation=off output.plots=false check_seed=false"


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"shop.py": SHOP})


def comparison(name):
    return json.loads(Path("workspace/experiments", name, "comparison.json").read_text())


def test_each_run_is_the_model_by_hand_with_its_draw_and_can_be_repeated():
    write({"draws.csv": "rate;staff2\n1,5;1\n2,5;2\n3,5;3\n"})
    assert "column 'staff2'" in attempt(*MODEL, DRAWN, "uncertainty.table=draws.csv").err
    write({"draws.csv": "rate;draw\n1,5;1\n2,5;2\n3,5;3\n"})
    first = ran(*MODEL, DRAWN, "uncertainty.table=draws.csv", "uncertainty.seeds=2", name="e")
    Path("draws.csv").unlink()
    assert "(8 reused)" in call("resume", "e", "experiment.replicates=3").out
    runs = quorumlab.load("e").runs
    luck = [random.Random(seed).random() for seed in runs["model_seed"].tolist()]
    by_hand = runs["parameters.price"] * runs["parameters.rate"] - runs["parameters.staff"] + luck
    assert runs["profit"].tolist() == pytest.approx(by_hand.tolist())
    assert runs["draw"].tolist() == [0, 0, 1, 1, 2, 2] * 2
    assert set(runs["parameters.rate"]) == {1.5, 2.5, 3.5}
    assert call("verify").code == call("replay", first.keys[3]).code == 0
    assert str(runs["parameters.price"][3]) in call("replay", first.keys[3], "--script").out


@pytest.mark.nightly
def test_table_of_the_tutorial_on_cohort_models_is_reproduced():
    shutil.copy(sick_sicker.__file__, "model.py")
    study = (
        "-m",
        "--model",
        "model.py:cohort",
        "parameters.strategy=usual,A,B,AB",
        "comparison.tradeoff={cost: cost, effect: qalys}",
        "output.tables=true",
    )
    said = ran(*study, "comparison.deterministic=true", name="base").said
    points = {
        p["label"].removeprefix("strategy-"): p for p in comparison("base")["tradeoff"]["points"]
    }
    assert [round(points[x]["cost"]) for x in ("usual", "A", "B", "AB")] == [
        151_580,
        284_805,
        259_100,
        378_875,
    ]
    assert [x for x, p in points.items() if p["dominated_by"]] == ["A"]
    assert "72,988 from strategy usual to strategy B; then 125,764 from" in said
    assert "in every run" in said
    assert "identical" not in said
    factors = override_value({"parameters": sick_sicker.DISTRIBUTIONS})
    ran(
        *study,
        f"uncertainty.factors={factors}",
        "experiment.replicates=60",
        "isolation=none",
        name="psa",
    )
    found, runs = comparison("psa")["tradeoff"], quorumlab.load("psa").runs
    for index in (0, 30, 70):
        benefit = found["prices"][index] * runs["qalys"] - runs["cost"]
        wins = runs["label"][benefit.groupby(runs["draw"]).idxmax()].value_counts(normalize=True)
        assert {x: c[index] for x, c in found["chance_best"].items() if c[index]} == pytest.approx(
            wins.to_dict()
        )


@pytest.mark.nightly
def test_influenza_study_needs_no_code():
    shutil.copytree(ROOT / "docs/examples/flu", ".", dirs_exist_ok=True)
    said = ran(
        *(
            "--model",
            "flu.py:Flu",
            "design=table",
            "design.path=scenarios.csv",
            "simulation.steps=14",
        ),
        "uncertainty.factors={parameters.beta: {distribution: lognormal, mean: 1.7, sd: 0.2}}",
        "comparison.metrics=[cases:lower,cost:lower,max(in_bed)>200,in_bed[5]]",
        "comparison.tradeoff={cost: cost, effect: 'cases:lower'}",
        *(
            "comparison.percentiles=[50]",
            "output.time.unit=day",
            "output.plots=true",
            "output.tables=true",
        ),
        *("parameters.initial=4", "experiment.replicates=20", "isolation=none"),
        name="flu",
    ).said
    results = quorumlab.load("flu")
    curves = results.steps.pivot_table(
        index=["label", "replicate"], columns="step", values="in_bed"
    )
    runs = results.runs.set_index(["label", "replicate"]).sort_index()
    assert runs["max(in_bed)>200"].tolist() == (curves.max(axis=1) > 200).tolist()
    assert runs["in_bed[5]"].tolist() == curves[5].tolist()
    medians = results.percentiles(50, metrics=["cases"]).set_index("point")["value"]
    assert medians.to_dict() == runs["cases"].groupby("label").median().to_dict()
    bands = results.bands("in_bed").query("label == 'isolation'")
    assert bands["p75"].tolist() == pytest.approx(curves.loc["isolation"].quantile(0.75).tolist())
    gaps = curves.loc["isolation"] - curves.loc["no action"]
    assert bands["difference"].tolist() == pytest.approx(gaps.mean().tolist())
    days = bands["step"][bands["high"] < 0] + 1
    assert (
        f"isolation is lower than with no action from day {days.min()} to day {days.max()}" in said
    )
    plots = {path.stem for path in (results.folder / "plots").glob("*.png")}
    assert plots == {
        "tradeoff",
        "chance_by_price",
        "outcomes",
        "over_time",
        "differences",
        "inputs",
    }


def test_tornado_of_a_linear_model_and_a_table_crossed_with_a_sweep():
    factors = "design.factors={parameters.price: {low: 5, high: 20}, parameters.staff: [1, 2, 4]}"
    ran("--model", "shop.py:shop", "parameters.price=10", "design=one_at_a_time", factors, name="t")
    swings = json.loads(call("sensitivity", "t", "--json").out)["tornados"][0]["swings"]
    assert [(s["high"] - s["low"], s["high_at"]) for s in swings] == [
        (pytest.approx(15), 20),
        (pytest.approx(3), 1),
    ]
    pd.DataFrame({"name": ["[b]é/1", "=2"], "price": [3, 4], "rate": [np.nan, 2]}).to_csv(
        "s.csv", index=False
    )
    ran(*MODEL, "design=table", "design.path=s.csv", name="s")
    means = quorumlab.load("s").runs.groupby("label", sort=False)["profit"].min() // 1
    assert means.to_dict() == {
        "[b]é/1_staff-1": 2,
        "=2_staff-1": 7,
        "[b]é/1_staff-2": 1,
        "=2_staff-2": 6,
    }


def test_last_rows_of_a_table_of_scenarios_are_no_totals():
    write({"s.csv": "scenario,staff,notes\nbase,,as today\nmin,1,\nmax,3,\nplain,,\n"})
    table = ("--model", "shop.py:shop", "parameters.price=1", "design=table", "design.path=s.csv")
    assert "'base' and 'plain' are the same" in attempt(*table).err
    write({"s.csv": "scenario,staff,notes\nbase,,as today\nmin,1,\nmax,3,\n"})
    assert [run["label"] for run in ran(*table).runs[::2]] == ["base", "min", "max"]


def test_labels_from_python_are_any_text():
    points = {"no action": ["parameters.price=1"], "teuer, größer": ["parameters.price=2"]}
    done = quorumlab.run(
        *QUICK.split(), model="shop.py:shop", points=points, replicates=2, quiet=True
    )
    assert done.compare()["point"].tolist() == ["teuer, größer"]


@pytest.mark.nightly
@pytest.mark.usefixtures("prefect_here")
def test_form_takes_metrics_and_a_table_of_draws(monkeypatch):
    monkeypatch.setenv("QUORUMLAB_OVERRIDES", QUICK)
    model = "program: shop.py:shop\nparameters: {price: 1}\nchoices: {uncertainty.table: [d.csv]}"
    write({"d.csv": "rate\n3\n5\n", "conf/model/shop.yaml": model})
    model_form("shop")(
        staff=[1, 2], metrics=["profit>3:higher"], draws="d.csv", replicates=2, name="f"
    )
    (row,) = comparison("f")["comparisons"]
    assert (row["metric"], row["baseline_mean"]) == ("profit>3", 0.5)
