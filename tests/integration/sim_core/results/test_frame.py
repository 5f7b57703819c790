"""Every table of runs or points has each outcome of the answer, with the model's own numbers."""

import json
import runpy
from pathlib import Path
from statistics import fmean

import pandas as pd
import pytest
from mlflow import MlflowClient

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, shared_project

MODEL = """
import random

class Outbreak:
    def __init__(self, spread=1, seed=0):
        self.rng, self.spread, self.day = random.Random(f"{seed} {spread}"), spread, 0
        self.peak_day = self.rng.randint(8, 14)
    def step(self):
        self.day += 1
        height = 10 * self.spread + self.rng.random()
        return {"ill": height * max(0, 1 - abs(self.day - self.peak_day) / 6)}
"""
SPREADS, SEEDS, N_STEPS = (1, 2, 3), (4, 5, 6), 40
STUDY = (
    *("-m", "--model", "outbreak.py:Outbreak", "parameters.spread=1,2,3"),
    *("experiment.seeds=[4,5,6]", "experiment.replicates=3", f"simulation.steps={N_STEPS}"),
)
LABELS = [f"spread-{spread}" for spread in SPREADS]
MLFLOW_KEYS = {"max(ill)": "Outcome/ill.max", "argmax(ill)": "Outcome/ill.step_of_max"}
FOLDER = Path("workspace/experiments/shown")


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, {"outbreak.py": MODEL}):
        tracking = "tracking=mlflow_local", "tracking.replicates=true"
        assert "the peak of ill" in ran(*STUDY, *tracking, "output.tables=true", name="shown").said
        ran(*STUDY, "output.tables=false", name="hidden")
        yield


@pytest.fixture(scope="module", params=MLFLOW_KEYS)
def outcome(request):
    return request.param


@pytest.fixture(scope="module")
def by_hand(outcome):
    """The outcome of each point's runs, from a plain loop."""
    model = runpy.run_path("outbreak.py")["Outbreak"]
    values = {label: [] for label in LABELS}
    for label, spread in zip(LABELS, SPREADS, strict=True):
        for seed in SEEDS:
            run = model(spread, seed)
            ill = [run.step()["ill"] for _ in range(N_STEPS)]
            values[label].append(max(ill) if outcome == "max(ill)" else run.peak_day)
    return values


def of_points(runs, outcome):
    return runs.groupby("label")[outcome].agg(list).to_dict()


def means_of(by_hand):
    return pytest.approx({label: fmean(values) for label, values in by_hand.items()})


def test_files_of_a_new_experiment(outcome, by_hand):
    assert of_points(pd.read_parquet(FOLDER / "runs.parquet"), outcome) == by_hand
    summary = json.loads((FOLDER / "summary.json").read_text())
    runs = pd.DataFrame({"label": run["label"], **run["metrics"]} for run in summary["runs"])
    assert of_points(runs, outcome) == by_hand
    means = {point["label"]: point["metrics"][outcome]["mean"] for point in summary["points"]}
    assert means == means_of(by_hand)


@pytest.mark.parametrize("name", ["shown", "hidden"])
def test_frames_of_a_loaded_experiment(name, outcome, by_hand):
    results = quorumlab.load(name)
    assert of_points(results.runs, outcome) == by_hand
    plain = results.to_frame()
    assert (
        of_points(plain.assign(label=plain["spread"].map("spread-{}".format)), outcome) == by_hand
    )
    assert results.means[outcome].to_dict() == means_of(by_hand)
    points = results.points.query("metric == @outcome").set_index("label")
    assert points["mean"].to_dict() == means_of(by_hand)


def test_frames_of_a_slice(outcome, by_hand):
    results = quorumlab.load("shown", where={"spread": 3})
    assert results.runs[outcome].tolist() == by_hand["spread-3"]
    assert results.to_frame()[outcome].tolist() == by_hand["spread-3"]
    assert results.means[outcome].tolist() == pytest.approx([fmean(by_hand["spread-3"])])


@pytest.mark.parametrize("name", ["shown", "hidden"])
def test_export(name, outcome, by_hand, tmp_path):
    assert call("export", name, str(tmp_path / "export")).code == 0
    assert of_points(pd.read_parquet(tmp_path / "export" / "runs.parquet"), outcome) == by_hand


def test_comparisons(outcome, by_hand, tmp_path):
    baseline = fmean(by_hand[LABELS[0]])
    differences = {label: fmean(by_hand[label]) - baseline for label in LABELS[1:]}
    assert call("compare", "shown", "--csv", str(tmp_path / "rows.csv")).code == 0
    for rows in (quorumlab.load("shown").compare(), pd.read_csv(tmp_path / "rows.csv")):
        found = rows[rows["metric"] == outcome].set_index("point")["difference"]
        assert found.to_dict() == pytest.approx(differences)


def test_mlflow(outcome, by_hand, tmp_path):
    client = MlflowClient(tracking_uri=f"sqlite:///{Path('workspace/mlflow.db').absolute()}")
    experiments = [experiment.experiment_id for experiment in client.search_experiments()]
    runs = {run.info.run_name: run for run in client.search_runs(experiments)}
    key = MLFLOW_KEYS[outcome]
    assert {label: runs[label].data.metrics[key] for label in LABELS} == means_of(by_hand)
    for label, values in by_hand.items():
        assert [runs[f"{label} / {n}"].data.metrics[key] for n in range(len(SEEDS))] == values
        file = client.download_artifacts(runs[label].info.run_id, "replicates.csv", str(tmp_path))
        assert pd.read_csv(file)[outcome].tolist() == pytest.approx(values)
