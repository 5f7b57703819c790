"""What other experiments do to the runs of a calibration never changes its result unnoticed."""

import re
import subprocess
import sys
from pathlib import Path
from unittest.mock import patch

import pytest
from mlflow import MlflowClient

import quorumlab
from quorumlab.sim_core.ledger.access import opened
from tests.support.commands.inline import call
from tests.support.commands.projects import write

MODEL = """
import os

class Growth:
    def __init__(self, a=1.0):
        self.a, self.x = a, 0.0

    def step(self):
        if self.a > 2.5 and self.x > 3 and not os.environ.get("STABLE"):
            raise ValueError("unstable")
        self.x += self.a

    def metrics(self):
        return {"x": self.x}
"""
FIT = (
    *["--model", "m.py:Growth", "calibrate.data=data.csv", "calibrate.runs=400"],
    "calibrate.factors={parameters.a: {low: 0, high: 3}}",
    *["orchestrator=none", "tracking=off", "output.plots=false"],
    *["executor=inline", "isolation=none"],
)


def calibrate(name, steps, *more):
    return call("calibrate", *FIT, f"experiment.name={name}", f"simulation.steps={steps}", *more)


def ledger_rows(name="fit"):
    with opened(Path("workspace")) as (_, ledger):
        return ledger.runs_of(name)


def expect_whole(before):
    now = quorumlab.load("fit")
    assert now.posterior.equals(before.posterior)
    assert now.runs.equals(before.runs)
    assert "lacks" not in call("status", "fit").out
    assert call("reconcile").code == 0
    assert call("export", "fit", "out").code == 0


@pytest.fixture(autouse=True)
def fit(tmp_path, monkeypatch):
    """Calibrate x = 4 a to an x of 8. Runs with a above 2.5 fail in their third step."""
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL, "data.csv": "metric,value,sd\nx,8,0.3\n"})
    assert calibrate("fit", 4).code == 0
    found = quorumlab.load("fit")
    assert found.estimates["mean"].tolist() == pytest.approx([2], abs=0.05)
    assert (found.runs["state"] == "failed").equals(found.runs["parameters.a"] > 2.5)
    return found


def test_more_steps_are_refused_and_another_name_gives_their_posterior(fit):
    for done in call("resume", "fit", "simulation.steps=8"), calibrate("fit", 8):
        assert done.code == 2
        assert "simulation.steps was 4" in " ".join(done.err.split())
    assert {row.horizon for row in ledger_rows()} == {4}
    assert calibrate("longer", 8).code == 0
    assert quorumlab.load("longer").estimates["mean"].tolist() == pytest.approx([1], abs=0.05)
    expect_whole(fit)


def test_kept_calibration_is_whole_and_its_runs_are_not_compared(fit):
    done = calibrate("fit", 8, "experiment.keep_old=true")
    assert done.code == 0
    assert "is higher" not in done.out
    (old,) = re.findall(r"not compared with (\S+),", done.out)
    assert quorumlab.load(old).posterior.equals(fit.posterior)


def test_failed_runs_that_a_shorter_calibration_has_finished_are_no_loss(fit):
    assert calibrate("shorter", 2).code == 0
    expect_whole(fit)


def test_failed_runs_that_succeed_in_another_calibration_leave_the_posterior(fit, monkeypatch):
    monkeypatch.setenv("STABLE", "1")
    assert calibrate("again", 4).code == 0
    assert all(row.has_result for row in ledger_rows("again") if row.replicate < 100)
    expect_whole(fit)
    monkeypatch.delenv("STABLE")
    assert call("archive", "fit", "fit.zip").code == 0
    done = call("reproduce", "fit.zip", "elsewhere", "--yes", "--all")
    assert done.code == 0, done.out
    n_failed = (fit.runs["parameters.a"] > 2.5).sum()
    assert f"fit: no result to compare with for {n_failed} of its 400 runs" in done.out


def test_stopped_extension_is_taken_back_with_its_failed_runs(fit, monkeypatch):
    monkeypatch.setenv("STABLE", "1")
    with patch("quorumlab.flows.experiment.validate", side_effect=quorumlab.UserError("stop")):
        assert call("resume", "fit", "calibrate.runs=450").code == 2
    assert call("clean").code == call("resume", "fit", "calibrate.runs=400").code == 0
    expect_whole(fit)


def test_replay_of_a_failed_run_gives_advice_that_stores_it(monkeypatch):
    failed = next(row for row in ledger_rows() if not row.has_result)
    monkeypatch.setenv("STABLE", "1")
    command = [Path(sys.executable).with_name("quorumlab"), "replay", failed.run_key]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    said = " ".join(done.stdout.split())
    assert "calibrate again with another experiment.name" in said, done.stderr
    assert "resume" not in said
    assert calibrate("again", 4).code == 0
    assert quorumlab.load("again").runs["state"][failed.replicate] == "finished"


def published_status(name):
    assert call("publish", name).code == 0
    client = MlflowClient(f"sqlite:///{Path('workspace/mlflow.db').absolute()}")
    return client.get_run(ledger_rows(name)[0].mlflow_run_id).info.status


def test_calibration_with_failed_runs_is_finished_in_mlflow():
    assert published_status("fit") == "FINISHED"


def test_calibration_without_a_posterior_has_failed_in_mlflow():
    write({"m.py": MODEL.replace('{"x": self.x}', '{"x": float("nan")}')})
    assert calibrate("undefined", 2).code == 1
    assert published_status("undefined") == "FAILED"


def test_calibration_that_failed_before_its_first_round_can_get_more_steps():
    write(
        {"m.py": MODEL.replace('{"x": self.x}', '{"x" if self.x > 7.4 * self.a else "y": self.x}')}
    )
    assert calibrate("late", 4).code == 2
    assert call("resume", "late", "simulation.steps=8").code == 0
    assert quorumlab.load("late").estimates["mean"].tolist() == pytest.approx([1], abs=0.05)
