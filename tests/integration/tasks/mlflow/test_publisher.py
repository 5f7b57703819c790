"""A child process publishes the points while the driver writes, with the same result."""

import shutil
from collections import Counter

import psutil
import pytest
from mlflow import MlflowClient

from quorumlab.sim_core.system.machine import fault_points
from quorumlab.tasks.mlflow.live import updates
from tests.integration.tasks.mlflow.test_tracking import content, run

SWEEP = ("simulation.nodes=6,7", "executor=processes", "executor.num_cpus=1")


@pytest.fixture(autouse=True)
def _small_experiments_get_one(monkeypatch):
    monkeypatch.setattr(updates, "MANY_POINTS", 2)
    monkeypatch.setattr(updates, "EVERY_SECONDS", 1e6)


def publishers():
    alive = (each for each in psutil.Process().children() if each.status() != psutil.STATUS_ZOMBIE)
    return [each for each in alive if "quorumlab.tasks.mlflow.publisher" in each.cmdline()]


def count_calls(monkeypatch):
    calls = Counter()

    def counted(name, method):
        return lambda *a, **k: calls.update([name]) or method(*a, **k)

    for name in ("create_run", "log_batch", "set_terminated", "set_tag", "log_text", "get_run"):
        monkeypatch.setattr(MlflowClient, name, counted(name, getattr(MlflowClient, name)))
    return calls


def test_publication_equals_that_of_the_driver_with_three_writes_for_a_point(folder, monkeypatch):
    calls = count_calls(monkeypatch)
    run(folder, *SWEEP)
    assert (calls, publishers(), list(folder.glob("mlflow.running*"))) == ({}, [], [])
    by_child = content(folder)
    for path in folder.glob("mlflow.db*"):
        path.unlink()
    shutil.rmtree(folder / "mlartifacts")
    shutil.rmtree(folder / "experiments")
    calls.clear()
    run(folder, SWEEP[0])
    assert calls == {"create_run": 4 + 1, "log_batch": 4 + 2, "set_terminated": 4 + 1}
    assert content(folder) == by_child


@pytest.mark.nightly
def test_driver_publishes_what_a_killed_process_left(folder, monkeypatch):
    killed = []

    def kill(place):
        if place == "write.begin":
            killed.extend(process.kill() for process in publishers())

    monkeypatch.setattr(fault_points, "actions", [kill])
    run(folder, *SWEEP)
    assert (len(killed), len(content(folder))) == (1, 5)
    assert not list(folder.glob("mlflow.running*"))
