"""A second process publishes part of a large experiment, with the same result."""

import shutil

import psutil
import pytest

from quorumlab.sim_core.machine import fault_points
from quorumlab.tasks.mlflow import runs
from tests.integration.tasks.mlflow.test_tracking import content, run

SWEEP = ("simulation.nodes=6,7", "executor=processes", "executor.num_cpus=1")


@pytest.fixture(autouse=True)
def _small_experiments_are_shared(monkeypatch):
    for name, value in {"HEAD_START": 0, "MIN_SHARE": 2, "usable_processors": lambda: 2}.items():
        monkeypatch.setattr(runs, name, value)


def second_processes():
    children = psutil.Process().children()
    alive = (each for each in children if each.status() != psutil.STATUS_ZOMBIE)
    return [each for each in alive if "quorumlab.tasks.mlflow.creation" in each.cmdline()]


@pytest.mark.nightly
def test_shared_publication_equals_that_of_the_driver(folder, monkeypatch):
    places = []
    monkeypatch.setattr(fault_points, "actions", [places.append])
    run(folder, *SWEEP)
    assert places.count("publish.created") == 3  # two of four points, and the experiment
    assert not second_processes()
    shared = content(folder)
    for path in folder.glob("mlflow.db*"):
        path.unlink()
    shutil.rmtree(folder / "mlartifacts")
    shutil.rmtree(folder / "experiments")
    run(folder, SWEEP[0])
    assert places.count("publish.created") == 3 + 5
    assert content(folder) == shared


@pytest.mark.nightly
def test_next_command_publishes_what_a_killed_process_left(folder, monkeypatch, caplog):
    def kill(place):
        if place == "publish.logged":
            for process in second_processes():
                process.kill()

    monkeypatch.setattr(fault_points, "actions", [kill])
    run(folder, *SWEEP, "logging.level=WARNING")
    assert "exit code -9" in caplog.text
    assert len(content(folder)) == 2
    run(folder, *SWEEP)
    assert len(content(folder)) == 5
