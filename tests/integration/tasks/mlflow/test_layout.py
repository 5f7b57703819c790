"""A sweep is laid out as MLflow's users expect, in the workspace's store or in the caller's."""

import getpass
import math
import os
import re
import shutil
from pathlib import Path

import mlflow
import pytest
from mlflow import MlflowClient
from mlflow.tracking import fluent

import quorumlab
from quorumlab.tasks.report.drawing.study_figures import StudyFigures
from tests.integration.tasks.mlflow.test_tracking import client_of
from tests.support.commands.inline import call, own_environment

MODEL = "def shop(speed=1, limit=5, seed=0): return {'speed': speed, 'wait': 10 / speed + seed % 2}"
QUICK = ("executor=inline", "output.plots=false", "validation=off", "check_seed=false")
PARENT = "mlflow.parentRunId"


def sweep(folder, *overrides, seeds=(1, 2), **options):
    Path("model.py").write_text(MODEL)
    parameters = {"speed": [1, 2], "seed": list(seeds)} | options.pop("parameters", {})
    return quorumlab.run(
        *QUICK,
        *overrides,
        model="model.py:shop",
        parameters=parameters,
        workspace=folder,
        **options,
    )


def runs_in(client, name):
    return client.search_runs([client.get_experiment_by_name(name).experiment_id])


def tree_of(runs):
    """Return the names of the runs, each with that of its parent."""
    names = {run.info.run_id: run.info.run_name for run in runs}
    return sorted((run.info.run_name, names.get(run.data.tags.get(PARENT), "")) for run in runs)


@pytest.fixture
def store(folder, database, monkeypatch):
    """Return a client of a store that the program has chosen, as for its own runs."""
    monkeypatch.setattr(fluent, "_active_experiment_id", None)
    monkeypatch.setattr("mlflow.tracking._tracking_service.utils._tracking_uri", None)
    monkeypatch.setattr("quorumlab.flows.launching.launch._said", set())
    shutil.copy(database, "ours.db")
    with own_environment():
        os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"  # MLflow is used before quorumlab sets it
        # A relative address, which differs for each test, because MLflow keeps its connections by it.
        mlflow.set_tracking_uri(f"sqlite:///../{Path.cwd().name}/ours.db")
        yield MlflowClient(f"sqlite:///{Path.cwd() / 'ours.db'}")


def test_points_are_children_and_their_comparison_opens_on_a_parameter_and_a_result(folder):
    done = sweep(folder, parameters={"limit": [None, 3]})
    *points, whole = sorted(
        runs_in(client_of(folder), "model"), key=lambda r: PARENT not in r.data.tags
    )
    assert whole.info.run_name == done.name
    assert [point.data.tags[PARENT] for point in points] == [whole.info.run_id] * 4
    assert {run.info.user_id for run in (whole, *points)} == {getpass.getuser()}
    assert {point.data.params["parameters.limit"] for point in points} == {"null", "3"}
    for run in (whole, *points):
        assert not {"code", "model", "collect.file", "collect.names"} & run.data.params.keys()
        assert [key for key in run.data.metrics if key.endswith("wait")] == ["Outcome/wait"]
        assert min(run.data.metrics) == next(iter(run.data.metrics)) == "Outcome/wait"
        assert len(run.data.tags["quorumlab.code"]) == 64
        assert run.info.run_id in whole.data.tags["mlflow.note.content"] or run is whole
    # The page opens on the parallel coordinates, which take the parameters that differ.
    differing = {
        k for point in points for k, _ in point.data.params.items() - whole.data.params.items()
    }
    assert differing == {"parameters.limit", "parameters.speed"}
    assert {point.data.metrics["Outcome/wait"] for point in points} == {10.5, 5.5}
    half_width = 12.706 * 0.5  # Student's t for two values that differ by 1
    for each in (point.data.metrics for point in points):
        bounds = [each[f"Outcome/wait_ci_{end}"] - each["Outcome/wait"] for end in ("low", "high")]
        assert bounds == pytest.approx([-half_width, half_width], abs=1e-3)
    # The scatter plot takes the first parameter in the alphabet.
    assert {min(point.data.params) for point in points} == {"parameters.limit"}
    assert math.isnan(whole.data.metrics["Outcome/wait"])  # so no plot takes the parent for a point


def test_metric_with_a_name_of_ours_is_logged_once(folder):
    Path("firm.py").write_text("def firm(size=1): return {'cost': 7 * size, 'error': 11 * size}")
    options = {"parameters": {"size": [1, 2]}, "workspace": folder, "replicates": 1}
    quorumlab.run(*QUICK, model="firm.py:firm", **options)
    (point,) = (run for run in runs_in(client_of(folder), "firm") if run.info.run_name == "size-2")
    own = {key: value for key, value in point.data.metrics.items() if value in (14, 22)}
    assert {k: v for k, v in own.items() if "_ci_" not in k} == {
        "Outcome/cost": 14,
        "Outcome/error": 22,
    }
    assert [key for key in point.data.params if key.endswith("steps")] == ["simulation.steps"]


@pytest.mark.parametrize(
    ("words", "key"),
    [(["metrics.ill=lower"], "Outcome/ill.max"), (["outcomes.peak=max(ill)"], "Outcome/peak")],
)
def test_points_have_the_peak(folder, words, key):
    ill = "[top * max(0, 1 - abs(day - 8) / 8) for day in range(30)]"
    Path("town.py").write_text(f"def town(top=1): return dict(ill={ill})")
    options = {"parameters": {"top": [5, 9]}, "workspace": folder, "replicates": 1}
    quorumlab.run(*QUICK, *words, model="town.py:town", **options)
    points = [run for run in runs_in(client_of(folder), "town") if PARENT in run.data.tags]
    assert sorted(point.data.metrics[key] for point in points) == [5, 9]
    assert min(points[0].data.metrics) == key
    assert points[0].data.metrics["last_ill_"] == 0


@pytest.mark.nightly
def test_points_follow_their_parent_when_it_is_replaced(folder, monkeypatch):
    monkeypatch.setattr(
        "quorumlab.tasks.stages.write_results._write_figures", lambda *_: (StudyFigures({}, []), [])
    )  # they take seconds
    wanted = [("e", ""), ("speed-1", "e"), ("speed-2", "e")]
    sweep(folder, name="e")
    client = client_of(folder)
    (whole,) = (run for run in runs_in(client, "model") if PARENT not in run.data.tags)
    client.delete_run(whole.info.run_id)
    assert call("publish", "e", "--workspace", str(folder)).code == 0
    assert tree_of(runs_in(client, "model")) == wanted
    sweep(folder, name="e", parameters={"speed": [1, 2, 4]})
    assert tree_of(runs_in(client, "model")) == [*wanted, ("speed-4", "e")]


def test_each_run_of_the_caller_gets_the_sweep(folder, store):
    mlflow.set_experiment("queues")
    for week in ("first", "second"):
        with mlflow.start_run(run_name=week):
            assert sweep(folder, "tracking=mlflow_caller", name="e").warnings == []
            mlflow.log_metric("own", 1)
    tree = [("e", "first"), ("e", "second"), ("first", ""), ("second", "")]
    tree += [("speed-1", "e")] * 2 + [("speed-2", "e")] * 2
    assert tree_of(runs_in(store, "queues")) == tree
    assert not (folder / "mlflow.db").exists() or not client_of(folder).get_experiment_by_name(
        "shop"
    )
    mlflow.set_tracking_uri(None)  # a later command knows the place without the program
    assert call("resume", "e", "experiment.seeds=[1,2,3]", "--workspace", str(folder)).code == 0
    assert tree_of(runs_in(store, "queues")) == tree
    assert call("clean", "e", "--yes", "--workspace", str(folder)).code == 0
    assert tree_of(runs_in(store, "queues")) == [("first", ""), ("second", "")]


def test_variables_choose_the_store_and_the_experiment(folder, store, monkeypatch):
    monkeypatch.setenv("MLFLOW_EXPERIMENT_NAME", "from a variable")
    sweep(folder, "tracking=mlflow_caller", name="e")
    assert tree_of(runs_in(store, "from a variable")) == [
        ("e", ""),
        ("speed-1", "e"),
        ("speed-2", "e"),
    ]


def test_the_default_says_once_that_it_passes_over_a_store(folder, store, capsys):
    for _ in range(2):
        (warning,) = sweep(folder).warnings
    assert "ours.db" in warning
    assert capsys.readouterr().out.count("tracking=mlflow_caller") == 1
    assert store.get_experiment_by_name("model") is None
    assert sweep(folder, re.findall(r"tracking=\w+", warning)[-1]).warnings == []


@pytest.mark.parametrize("variable", ["RUN_ID", "EXPERIMENT_ID", "EXPERIMENT_NAME"])
def test_a_place_that_is_gone_is_refused_before_the_work(folder, store, monkeypatch, variable):
    store.delete_experiment(store.create_experiment("77"))
    monkeypatch.setenv(f"MLFLOW_{variable}", "77")
    with pytest.raises(quorumlab.UserError, match="tracking=mlflow_caller: "):
        sweep(folder, "tracking=mlflow_caller")
    assert not (folder / "experiments").exists()


@pytest.mark.nightly
def test_the_callers_database_is_no_file_of_the_model(folder, store, capsys):
    for seed in (1, 2, 3):
        capsys.readouterr()
        sweep(folder, "tracking=mlflow_caller", seeds=[seed])
    assert "ours.db changed" not in capsys.readouterr().out


@pytest.mark.nightly
def test_compare_reads_the_points_of_several_sweeps_as_runs(folder, store):
    for seed in (1, 2):
        sweep(
            folder,
            "tracking=mlflow_caller",
            f"experiment.seed={seed}",
            "experiment.title=q",
            seeds=[None],
            replicates=1,
        )
    # A stored copy of the sweep, with empty parameters, hashes as parameters, and plain metrics.
    for run in store.search_runs(
        [store.get_experiment_by_name("q").experiment_id], "params.seed = '1'"
    ):
        params = {k: v for k, v in run.data.params.items() if k != "started"}
        params |= {
            k: run.data.tags[f"quorumlab.{k}"]
            for k in ("code", "model", "stamp", "seeding", "steps")
        }
        old = store.create_run(
            run.info.experiment_id, tags={"quorumlab.kind": run.data.tags["quorumlab.kind"]}
        )
        for key, value in (params | {"seed": "3", "collect.file": "null"}).items():
            store.log_param(old.info.run_id, key, value)
        store.log_metric(old.info.run_id, "wait", run.data.metrics["Outcome/wait"])
        store.set_terminated(old.info.run_id)
    done = call("compare", "mlflow:q", "--metric", "wait")
    assert "2 points with 3 runs each" in done.out, done.out + done.err
    today = "tags.quorumlab.subject LIKE '%'"
    mlflow.search_runs(experiment_names=["q"], filter_string=today).to_csv("runs.csv")
    done = call("compare", "runs.csv")
    assert "2 points with 2 runs each" in done.out, done.out + done.err
    for run in store.search_runs([old.info.experiment_id], f"params.seed = '2' and {today}"):
        store.delete_tag(run.info.run_id, "quorumlab.stamp")
    done = call("compare", "mlflow:q", "--metric", "wait", columns=400)
    assert "4 points" in done.out, done.out + done.err
    assert "quorumlab_release" in done.out
    assert "up to 0.8.0" in done.out
