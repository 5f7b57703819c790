"""Every kind of study is shown while it runs, and ends with each of its MLflow runs once."""

import math
from pathlib import Path

import pytest

from quorumlab.flows.assembly.compose import compose_optimisation
from quorumlab.sim_core.system.machine import fault_points
from quorumlab.tasks.session import ProgressListener
from tests.integration.tasks.mlflow import test_live
from tests.integration.tasks.mlflow.test_live import (
    MODEL,
    SWEEP,
    by_name,
    end_left_runs,
    ids,
    kill,
    run,
)
from tests.integration.tasks.mlflow.test_tracking import client_of

watch = test_live.watch
SIZE = "{parameters.size: {low: 1.0, high: 5.0}}"
PRIOR = "{parameters.size: {distribution: normal, mean: 3, sd: 1}}"
STUDIES = {
    "until": (SWEEP[0], "experiment.until={metrics: [y], half_width: 0.001, maximum: 12}"),
    "search": (f"optimise.factors={SIZE}", "optimise.metric=y:lower", "optimise.trials=20"),
    "uncertainty": (f"uncertainty.factors={PRIOR}",),
    "calibration": (f"calibrate.factors={PRIOR}", "calibrate.data=data.csv", "calibrate.runs=200"),
    "replicates": (SWEEP[0], "tracking.replicates=true"),
}
STEPS = """
class run:
    def __init__(self, size=1, seed=0):
        self.y = 0

    def step(self):
        self.y += 1
        assert self.y < 9
        return {"y": self.y}
"""


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.parametrize("study", STUDIES)
def test_study_keeps_its_live_runs(folder, watch, study, monkeypatch):
    if study == "search":
        monkeypatch.setattr(
            test_live, "compose_experiment", lambda keys, **_: (compose_optimisation(keys), [])
        )
    Path("model.py").write_text("def run(size=1.0, seed=0): return {'y': size + seed % 97 / 97}")
    Path("data.csv").write_text("y\n3.2\n")
    live = watch(*STUDIES[study], has_means=study != "calibration").seen[-1]
    final = by_name(folder)
    assert ids(live) <= ids(final) == ids(by_name(folder, "FINISHED"))
    for name in live.keys() - {"mine"}:
        assert live[name].data.metrics["Outcome/y"] == pytest.approx(
            final[name].data.metrics["Outcome/y"]
        )


def test_mean_keeps_its_unit(watch):
    Path("model.py").write_text("import sys; print('y:', '2 s' if '10' in sys.argv else '500 ms')")
    seen = watch("program='python model.py {seed}'", SWEEP[1]).seen
    assert seen[-1]["base"].data.metrics["Outcome/y"] == 1.25


def test_other_steps_get_new_runs_and_a_failed_extension_leaves_none(folder, watch):
    Path("model.py").write_text(STEPS)
    watch(*SWEEP, "simulation.steps=3", then=kill)
    run(folder, ProgressListener(), *SWEEP, "simulation.steps=5")
    before = by_name(folder)
    assert {each.data.params["simulation.steps"] for each in before.values()} == {"5"}
    assert len(watch(*SWEEP, "simulation.steps=12").seen[0]) == 3
    end_left_runs(folder)
    assert ids(by_name(folder, "FINISHED")) == ids(before)
    assert by_name(folder, "KILLED") == by_name(folder, "RUNNING") == {}


def test_run_with_a_part_of_its_results_is_ended_and_replaced(folder, watch, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(fault_points, "actions", [lambda at: at == "publish.created" and kill(at)])
        watch(*SWEEP)
    end_left_runs(folder)
    assert len(by_name(folder, "KILLED")) == 3
    run(folder, ProgressListener(), *SWEEP)
    assert [by_name(folder)[f"size-{n}"].data.metrics["Outcome/y"] for n in (1, 2)] == [15, 30]


def test_own_metrics_under_live_get_a_run_without_live_values(folder, watch):
    Path("model.py").write_text(MODEL.replace('"y"', '"y": 1, "live/finished"'))
    watch(*SWEEP, "outcomes.double=2*y")
    point = by_name(folder)["size-2"].info.run_id
    assert [y.value for y in client_of(folder).get_metric_history(point, "live/finished")] == [30]


def test_no_last_value_includes_a_quarantined_run(folder, watch):
    rule = "{type: expect_column_values_to_be_between, kwargs: {column: y, max_value: 25}}"
    seen = watch(*SWEEP, "validation.mode=strict", f"validation.expectations=[{rule}]").seen
    assert seen[-1]["size-2"].data.metrics["Outcome/y"] == 30
    whole, partial = (by_name(folder)[f"size-{n}"].data.metrics for n in (1, 2))
    assert (whole["Outcome/y"], whole["live/failed"]) == (15, 0)
    assert ("y" in partial, partial["live/failed"]) == (False, 1)
    assert math.isnan(partial["Outcome/y"])
