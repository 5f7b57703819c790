"""Rarer ways in which experiments meet the runs of a calibration."""

import subprocess
import sys
from pathlib import Path
from unittest.mock import patch

import pytest
from mlflow import MlflowClient

import quorumlab
from tests.integration.flows.conftest import _environment
from tests.integration.flows.test_shared_calibration import (
    MODEL,
    calibrate,
    expect_whole,
    fit,
    ledger_rows,
)
from tests.support.commands.inline import call
from tests.support.commands.projects import write

__all__ = ["_environment", "fit"]


def test_kept_calibration_is_whole_and_its_runs_are_not_compared(fit):
    done = calibrate("fit", 8)
    assert done.code == 0
    assert "is higher" not in done.out
    (old,) = fit.folder.parent.glob("fit-2*")
    assert quorumlab.load(old.name).posterior.equals(fit.posterior)


def test_failed_runs_that_a_shorter_calibration_has_finished_are_no_loss(fit):
    assert calibrate("shorter", 2).code == 0
    expect_whole(fit)


def test_stopped_extension_is_taken_back_with_its_failed_runs(fit):
    with patch("quorumlab.flows.experiment.validate", side_effect=quorumlab.UserError("stop")):
        stopped = call("resume", "fit", "calibrate.runs=450")
    assert (stopped.code, "error: stop" in stopped.err) == (2, True), stopped.err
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
