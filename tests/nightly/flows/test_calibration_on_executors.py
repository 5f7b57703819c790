"""A posterior does not depend on where runs are executed, on kills, or on who starts it."""

import shutil
from pathlib import Path

import mlflow
import pytest

from tests.integration.flows.test_calibrate import FIT, NOISE, calibrate, posterior, write_project
from tests.support.commands.projects import write


@pytest.mark.parametrize(("model", "noise"), [("line", NOISE), ("noisy", "calibrate.noise=none")])
def test_kills_and_ray_give_the_same_file(program, monkeypatch, model, noise):
    monkeypatch.chdir(program.folder)
    write_project()
    assert calibrate(model, "fit", noise, "calibrate.runs=700").code == 0
    expected = posterior("fit")
    shutil.rmtree("workspace")
    arguments = ("calibrate", "--model", f"m.py:{model}", "experiment.name=fit", *FIT, noise)
    for _ in range(2):
        program.kill_at("commit.rows", 150, *arguments, "calibrate.runs=700", "executor=processes")
    done = program.run(*arguments, "calibrate.runs=700", "executor=ray_local")
    assert done.returncode == 0, done.stderr
    assert (program.workspace / "experiments/fit/posterior.csv").read_bytes() == expected


@pytest.mark.usefixtures("prefect_api")
def test_study_file_runs_on_a_schedule_and_is_one_run_in_mlflow(tmp_path, monkeypatch, prefect_api):
    from prefect.settings import PREFECT_API_URL, temporary_settings

    from quorumlab.flows.study import study

    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(tmp_path / "workspace"))
    write_project()
    text = """\
        # @package _global_
        defaults: [{override /model: external}, {override /executor: inline}]
        program: m.py:noisy
        isolation: none
        experiment: {name: fit}
        calibrate:
          data: data.csv
          series: level
          runs: 400
          factors: {parameters.a: {low: -2, high: 4}, parameters.b: {low: 0, high: 4}}
    """
    write({"conf/study/fit.yaml": text})
    with temporary_settings({PREFECT_API_URL: prefect_api}):
        study("fit")
    client = mlflow.MlflowClient(f"sqlite:///{Path('workspace/mlflow.db').absolute()}")
    (run,) = client.search_runs([each.experiment_id for each in client.search_experiments()])
    assert run.data.metrics["b_ci_low"] < 1.95 < run.data.metrics["b_ci_high"]
    runs = client.get_metric_history(run.info.run_id, "round/runs")
    assert [each.value for each in runs] == [201, 301, 360]
