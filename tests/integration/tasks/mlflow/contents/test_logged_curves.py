"""Every value of a curve in MLflow is the report's value at that step."""

import pandas as pd
import pytest
from mlflow import MlflowClient

from quorumlab.tasks.mlflow.contents import content
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, write

MODEL = """
import random

def simulate(size=1, n=40, seed=0):
    draw = random.Random(seed).random
    stock = [size * (9 + step % 7) + 500 * (step == 17) + draw() for step in range(n)]
    return {"stock": stock, "is_open": [float(draw() < 0.5) for _ in range(n)]}
"""
SETTINGS = (
    *(
        "-m",
        "--model",
        "m.py:simulate",
        "experiment.replicates=3",
        "output.plots=true",
        "output.tables=true",
    ),
    *(
        "+figures.stock={x: step, y: stock, color: size}",
        "+figures.is_open={x: step, y: is_open, color: size}",
    ),
)
COLUMNS = {"": "value", "_ci_low": "low", "_ci_high": "high"}


@pytest.fixture
def client(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL})
    return lambda: MlflowClient(f"sqlite:///{tmp_path}/workspace/mlflow.db")


def runs_of(client, kind):
    groups = [each.experiment_id for each in client.search_experiments()]
    return client.search_runs(groups, f"tags.`quorumlab.kind` = '{kind}'")


def logged(client, run, key):
    return {each.step: each.value for each in client.get_metric_history(run.info.run_id, key)}


def check_curve(found, expected):
    """Check a thinned curve against a series with every step."""
    assert found == pytest.approx({step: expected[step] for step in found})
    assert {expected.index[0], expected.index[-1]} <= found.keys()
    assert len(found) < len(expected)


def check_points(client, n_points):
    points = runs_of(client, "point")
    assert len(points) == n_points
    for name in ("stock", "is_open"):
        figure = pd.read_csv(f"workspace/experiments/e/plots/{name}.csv", index_col="step")
        for point in points:
            drawn = figure[figure["size"] == int(point.data.params["parameters.size"])]
            for ending, column in COLUMNS.items():
                check_curve(logged(client, point, f"steps/{name}{ending}"), drawn[column])
            means = logged(client, point, f"steps/{name}").values()
            extremes = drawn["value"].min(), drawn["value"].max()
            assert (min(means), max(means)) == pytest.approx(extremes)


def test_many_points_have_the_values_of_the_report(client):
    ran(*SETTINGS, "parameters.size=range(1,13)", "tracking=mlflow_local", name="e")
    check_points(client(), 12)


def test_replicates_have_their_own_values(client):
    tracking = "tracking=mlflow_local", "tracking.replicates=true"
    ran(*SETTINGS, "parameters.size=1,2", "parameters.n=250", *tracking, name="e")
    check_points(client(), 2)
    steps = pd.read_parquet("workspace/experiments/e/steps.parquet").set_index("step")
    replicates = runs_of(client(), "replicate")
    assert len(replicates) == 6
    for run in replicates:
        found = logged(client(), run, "steps/stock")
        check_curve(found, steps["stock"][steps["run_id"] == run.data.tags["quorumlab.run_key"]])
        assert found[17] > 500


def test_publish_replaces_the_curves_of_an_earlier_release(client, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr(content, "CURVES_VERSION", 1)
        earlier.setattr(content._Curves, "values", lambda *_: [("steps/stock", 12.5, 0, 0)])
        ran(*SETTINGS, "parameters.size=1,2", "parameters.n=250", "tracking=off", name="e")
        assert call("publish", "e").code == 0
    assert [logged(client(), run, "steps/stock") for run in runs_of(client(), "point")] == [
        {0: 12.5}
    ] * 2
    assert call("publish", "e").code == 0
    check_points(client(), 2)
