"""No summary gives the mean of a point's survivors, or one that leaves out missing or infinite runs."""

import json
import math

import pytest
from mlflow import MlflowClient

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import shared_project

QUEUE = """
def simulate(load=1, seed=0):
    wait = load * (1 + seed)
    if wait > 20:
        raise OverflowError("the queue is too long")
    return {"wait": wait, "queue": [0, wait], "years": float("inf") if wait == 10 else wait}
"""
SEEDS = range(6)


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    with shared_project(tmp_path_factory, {"queue_model.py": QUEUE}):
        yield quorumlab.run(
            "output.plots=false",
            f"experiment.seeds={list(SEEDS)}".replace(" ", ""),
            model="queue_model.py:simulate",
            parameters={"load": [1, 2, 3, 7]},
            name="queue",
            quiet=True,
        )


def test_point_with_failed_runs_has_no_summaries_but_keeps_its_runs(results):
    assert results.means["wait"].tolist() == pytest.approx([3.5, 7, 10.5, math.nan], nan_ok=True)
    (lost,) = results.points.query("label == 'load-7' and metric == 'wait'").itertuples()
    assert (lost.n, math.isnan(lost.mean), math.isnan(lost.ci_low)) == (2, True, True)
    assert results.runs.query("label == 'load-7'")["wait"].dropna().tolist() == [7, 14]
    whole = {"load-1", "load-2", "load-3"}
    assert set(results.percentiles(50, metrics=["wait"])["point"]) == whole
    assert set(results.bands("queue")["label"]) == whole
    assert "4 of 24 runs have failed" in results.warnings[0]
    assert "load-7" in results.warnings[0]


def test_claim_of_the_sweep_leaves_out_a_point_that_has_lost_many_runs(results):
    assert "10.5 at 3)" in results.answer


def test_mean_with_an_infinite_run_is_infinite(results):
    assert results.means["years"].tolist()[:3] == [3.5, math.inf, 10.5]
    assert results.best("years:lower").set_index("label").loc["load-2", "mean"] == math.inf
    assert "inf" in call("compare", "queue", "--metric", "years").out.split()


def test_summary_file_and_mlflow_have_no_such_means(results):
    points = json.loads((results.folder / "summary.json").read_text())["points"]
    assert [point["metrics"]["years"]["mean"] for point in points] == [3.5, None, 10.5, None]
    client = MlflowClient(f"sqlite:///{results.folder.parents[1] / 'mlflow.db'}")
    logged = [client.get_run(point["mlflow_run_id"]).data.metrics for point in points]
    assert [metrics.get("Outcome/years") for metrics in logged] == [3.5, None, 10.5, None]
    of_survivors = {
        key: value for key, value in logged[-1].items() if "wait" in key or "queue" in key
    }
    assert all(map(math.isnan, of_survivors.values())), of_survivors


DELAYS = """
def simulate(load=1, seed=0):
    delay = load * (1 + seed)
    return {"delay": delay} if delay < 15 else {"other": 1}
"""
MEANS = {
    "delay": [3.5, 7, math.nan],
    "fill(delay, 0)": [3.5, 7, (3 + 6 + 9 + 12) / 6],
    "observed(delay)": [3.5, 7, (3 + 6 + 9 + 12) / 4],
}


def test_all_outputs_give_a_mean_of_some_runs_only_if_it_is_asked_for(tmp_path_factory):
    outcomes = dict(zip(["plain", "filled", "seen"], MEANS, strict=True))
    with shared_project(tmp_path_factory, {"delays.py": DELAYS}):
        results = quorumlab.run(
            "output.plots=false",
            f"experiment.seeds={list(SEEDS)}".replace(" ", ""),
            model="delays.py:simulate",
            parameters={"load": [1, 2, 3]},
            outcomes=outcomes,
            quiet=True,
        )
        points = json.loads((results.folder / "summary.json").read_text())["points"]
        client = MlflowClient(f"sqlite:///{results.folder.parents[1] / 'mlflow.db'}")
        logged = [client.get_run(point["mlflow_run_id"]).data.metrics for point in points]
        for name, formula in outcomes.items():
            for means in (
                results.means[name].tolist(),
                [point["metrics"][name]["mean"] or math.nan for point in points],
                [metrics.get(f"Outcome/{name}", math.nan) for metrics in logged],
            ):
                assert means == pytest.approx(MEANS[formula], nan_ok=True)
        (warning,) = [each for each in results.warnings if "no mean" in each]
        assert warning.startswith("plain has no mean at 1 point, where 2 of 6 runs have no value")
        assert "fill(plain, 0) to count them as 0, or observed(plain)" in warning
        assert results.answer.count("observed(plain)") == 1
