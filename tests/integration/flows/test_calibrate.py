"""Calibrations of models of one's own."""

import json
import re
from pathlib import Path

import numpy as np
import pytest
from mlflow import MlflowClient
from scipy import stats

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import command, write

MODELS = """
import random

def line(a=0.0, b=0.0):
    if a > 3.5:
        raise ValueError("too high")
    return {"y": [a + b * t for t in range(5)]}

def noisy(a=0.0, b=0.0, seed=0):
    rng = random.Random(seed)
    return {"y": [a + b * t + rng.gauss(0, 0.5) for t in range(5)]}

def pretends(a=0.0, b=0.0, seed=0):
    return {"y": [a + b * t for t in range(5)], "luck": random.Random(seed).random()}
"""
Y = [1.2, 2.9, 5.1, 7.2, 8.8]
FIT = (
    "calibrate.data=data.csv",
    "calibrate.factors={parameters.a: {low: -2, high: 4}, parameters.b: {low: 0, high: 4}}",
    "calibrate.series=level",
    *["orchestrator=none", "tracking=off", "output.plots=false", "isolation=none"],
)
NOISE = "calibrate.noise={kind: normal, sd: 1}"


def write_project():
    write({"m.py": MODELS, "data.csv": "day,y\n" + "".join(f"{t},{y}\n" for t, y in enumerate(Y))})


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_project()


def calibrate(model, name, *overrides):
    named = ("--model", f"m.py:{model}", f"experiment.name={name}", "executor=inline")
    return call("calibrate", *named, *FIT, *overrides, columns=400)


def posterior(name):
    return Path("workspace/experiments", name, "posterior.csv").read_bytes()


def test_more_runs_continue_and_give_what_they_would_have_given_at_once():
    assert calibrate("line", "grown", NOISE, "calibrate.runs=200").code == 0
    done = call("resume", "grown", "calibrate.runs=400", columns=400)
    assert done.code == 0, done.err
    assert "of the runs with a of 3.5" in done.out
    assert "too high" in done.out
    assert calibrate("line", "once", NOISE, "calibrate.runs=400").code == 0
    assert posterior("grown") == posterior("once")
    found = quorumlab.load("grown")
    assert found.runs["run_id"].equals(quorumlab.load("once").runs["run_id"])
    slope, start = np.polyfit(range(5), Y, 1)
    assert found.estimates["mean"].tolist() == pytest.approx([start, slope], abs=0.15)
    assert "already" in calibrate("line", "grown", NOISE, "calibrate.runs=200").out
    other_noise = calibrate("line", "grown", "calibrate.noise=normal", "calibrate.runs=200")
    assert "had other calibrate.noise" in other_noise.out
    before = posterior("once")
    Path("workspace/experiments/once/posterior.csv").unlink()
    Path("m.py").unlink()
    for file in Path().glob("*.csv"):
        file.write_text("day,y\n0,1\n1,2\n")
    done = call("resume", "once", columns=400)
    assert (done.code, "keeps the data that it began with" in done.out) == (0, True), done
    assert posterior("once") == before


def test_narrow_noise_withholds_intervals_everywhere_and_its_advice_gives_the_t_interval():
    values = [4.0, 7.0, 3.0, 6.0, 5.0, 9.0, 2.0, 8.0]
    write({"data.csv": "day,y\n" + "".join(f"{t},{y}\n" for t, y in enumerate(values))})
    write({"m.py": "def level(a=0.0):\n    return {'y': [a] * 8}"})
    prior = "calibrate.factors={parameters.a: {low: -5, high: 15}}"
    fit = "calibrate", "--model", "m.py:level", "executor=inline", FIT[0], prior, *FIT[2:4], FIT[-1]
    narrow = "calibrate.noise={kind: normal, sd: 0.5}", "calibrate.runs=400"
    done = call(*fit, *narrow, "experiment.name=narrow", columns=400)
    found = quorumlab.load("narrow")
    assert (done.code, "are withheld" in done.out) == (0, True), done
    assert found.estimates["mean"].item() == pytest.approx(np.mean(values), abs=0.1)
    assert found.estimates[["sd", "low", "high"]].isna().all(axis=None)
    assert found.predictions[["p2_5", "p25", "p75", "p97_5"]].isna().all(axis=None)
    stored = json.loads((found.folder / "calibration.json").read_text())
    assert [(each["low"], each["high"]) for each in stored["estimates"]] == [(None, None)]
    for text in (
        done.out,
        *((found.folder / n).read_text() for n in ("report.html", "paper/tables.md")),
    ):
        assert not re.search(r"\b5\.\d+ to 5\.\d+", text)
    assert not (found.folder / "posterior.csv").exists()
    assert {file.stem for file in found.folder.glob("plots/*")} == {"fit"}
    assert not found.figure("fit").axes[0].collections
    client = MlflowClient(f"sqlite:///{Path('workspace/mlflow.db').absolute()}")
    runs = client.search_runs([each.experiment_id for each in client.search_experiments()])
    keys = {key for run in runs for key in run.data.metrics}
    assert ("a" in keys, [key for key in keys if "_ci_" in key]) == (True, [])
    with pytest.raises(quorumlab.UserError, match="withheld, because the noise model is too"):
        _ = found.posterior
    refused = call("run", "--model", "m.py:level", "uncertainty.table=narrow", columns=400)
    assert (refused.code, "withholds its posterior" in refused.err) == (2, True)

    (advice,) = re.findall(r"Calibrate with '(.*?)'", refused.err)
    quick = "calibrate.runs=700", "tracking=off", "output.plots=false"
    assert call(*fit, advice, *quick, "experiment.name=wide").code == 0
    right = stats.t.interval(0.95, 7, np.mean(values), stats.sem(values))
    estimate = quorumlab.load("wide").estimates.loc["parameters.a"]
    assert [estimate["low"], estimate["high"]] == pytest.approx(right, abs=0.5)


@pytest.mark.nightly
def test_data_that_does_not_suit_the_model_is_named_before_the_first_round():
    write({"other.csv": "day,z\n0,1\n1,2\n", "long.csv": "day,y\n0,1\n5,2\n"})
    for model, overrides, message in [
        ("noisy", ["calibrate.data=other.csv"], "no series 'z'"),
        ("noisy", ["calibrate.data=long.csv"], "no y after step 4"),
        ("line", [], "not random"),
        ("pretends", [], "not random"),
    ]:
        done = calibrate(model, "fit", *overrides)
        assert (done.code, message in done.err) == (2, True), done.err
        assert "round 1" not in done.out
    assert calibrate("noisy", "fit", "calibrate.runs=200").code == 0


@pytest.mark.nightly
def test_dry_run_accepts_a_model_without_chance_and_the_option_for_the_workspace():
    write(
        {"exact.py": "def f(a=1.0, seed=0): return {'y': a}", "y.csv": "metric,value,sd\ny,2,1\n"}
    )
    fit = ("calibrate.data=y.csv", "calibrate.factors={parameters.a: {low: 0, high: 4}}")
    done = call("calibrate", "--model", "exact.py:f", *fit, "--dry-run")
    assert (done.code, "identical" in done.out) == (0, False), done
    assert "identical" in call("run", "--model", "exact.py:f", "--dry-run").out
    done = command("exact.py:f", "--workspace", "it's, here")
    assert (done.code, Path("it's, here/ledger.db").exists()) == (0, True), done


@pytest.mark.parametrize(
    "data", ["day,cases\n0,1\n1,3\n2,2\n", "day,y,z\n0,1,2\n1,3,1\n2,2,4\n", "metric,value\nz,2\n"]
)
def test_dry_run_refuses_the_columns_that_the_calibration_refuses(data):
    write({"data.csv": data})
    dry = calibrate("line", "unknown", NOISE, "--dry-run")
    assert (dry.code, "calibrate.columns=" in dry.err) == (2, True), dry
    assert dry.err.splitlines()[-1] in calibrate("line", "unknown", NOISE).err


def test_dry_run_accepts_a_renamed_column():
    write({"data.csv": "day,cases\n0,1\n1,3\n2,2\n"})
    done = calibrate("line", "known", NOISE, "calibrate.columns={cases: y}", "--dry-run")
    assert done.code == 0, done.err


AXES = """
import mesa

class Line(mesa.Model):
    def __init__(self, a=0.0, b=0.0, rng=None):
        super().__init__(rng=rng)
        self.y, self.b = a, b
        self.datacollector = mesa.DataCollector({"y": "y"})
        self.datacollector.collect(self)

    def step(self):
        self.y += self.b
        self.datacollector.collect(self)

def log(a=0.0, b=0.0):
    times = [0, 0.3, 1, 1.5, 2, 2.1, 2.2, 3, 4]
    return {"time": times, "y": [a + b * t for t in times]}

def short(a=0.0, b=0.0):
    return {"y": [a + b * t for t in range(4)]}
"""


@pytest.mark.parametrize("model", ["Line", "log"])
def test_data_meet_the_models_own_axis(model):
    write({"m.py": AXES})
    done = calibrate(model, "e", NOISE, "calibrate.runs=300")
    assert done.code == 0, done.err
    slope, start = np.polyfit(range(5), Y, 1)
    assert quorumlab.load("e").estimates["mean"].tolist() == pytest.approx([start, slope], abs=0.2)


def test_data_after_the_end_of_a_run_need_after_end():
    write({"m.py": AXES})
    refused = calibrate("short", "e", NOISE, "calibrate.runs=300")
    assert (refused.code, "after_end=last" in refused.err, "after_end=zero" in refused.err) == (
        2,
        True,
        True,
    )
    done = calibrate("short", "e", NOISE, "calibrate.runs=300", "after_end=last")
    assert done.code == 0, done.err
    slope, start = np.polyfit([0, 1, 2, 3, 3], Y, 1)
    assert quorumlab.load("e").estimates["mean"].tolist() == pytest.approx([start, slope], abs=0.2)
    other = calibrate("short", "e", NOISE, "calibrate.runs=400", "after_end=zero")
    assert "after_end was last, so the experiment starts over" in other.out


VISITS = """
def visits(rate=5.0):
    return {"visits": [rate] * 42, "so_far": [rate * day for day in range(1, 43)]}
"""


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("columns", "series"),
    [
        ("[Visits]", "total"),
        ("{total: so_far}", "running_total"),
        ("{total: visits}", "running_total_of_steps"),
    ],
)
def test_totals_give_the_gamma_posterior_of_their_daily_rate(columns, series):
    weekly = np.array([66, 75, 71, 62, 78, 68])
    rows = [
        f"{7 * k + 7};{ward};{n};{total}"
        for k, (n, total) in enumerate(zip(weekly, weekly.cumsum(), strict=True))
        for ward in "AB"
    ]
    write({"m.py": VISITS, "data.csv": "\n".join(["Day;ward;Visits;total", *rows])})
    settings = [
        *("calibrate.factors={parameters.rate: {low: 1, high: 100}}", "calibrate.noise=poisson"),
        *(f"calibrate.columns={columns}", "calibrate.rows={ward: B}", "calibrate.runs=600"),
    ]
    named = (
        "--model",
        "m.py:visits",
        "experiment.name=e",
        "executor=inline",
        FIT[0],
        *FIT[3:],
        *settings,
    )
    if series == "running_total_of_steps":
        assert series in call("calibrate", *named, "calibrate.series=running_total").err
    done = call("calibrate", *named, f"calibrate.series={series}", columns=400)
    assert (done.code, "warning" in done.out) == (0, False), done.err + done.out
    found = quorumlab.load("e").estimates.iloc[0]
    assert [found["low"], found["high"]] == pytest.approx(
        stats.gamma.interval(0.95, 421, scale=1 / 42), abs=0.2
    )
