"""`resources.gpus` with logical devices, on each kind of Ray instance."""

import json
from contextlib import ExitStack

import pytest

from tests.support.commands.program import Program
from tests.support.own_models.gpu_models import RUN, gpu_project, most_on_each_device
from tests.support.services.ports import free_port
from tests.support.services.ray_cluster import ray_cluster
from tests.support.services.timed_project import QUICK
from tests.support.services.workspace_services import Services

WHOLE = ("run", *RUN, *QUICK, "parameters.gpus=1", "experiment.replicates=4")


@pytest.fixture
def project(tmp_path):
    return Program(tmp_path / "project", gpu_project(tmp_path))


def metrics_of(project, name):
    summary = project.workspace / "experiments" / name / "summary.json"
    return [run["metrics"] for run in json.loads(summary.read_text())["runs"]]


@pytest.mark.parametrize("executor", ["ray_local", "ray_cluster"])
def test_no_two_runs_hold_one_device_also_after_a_kill(project, monkeypatch, executor):
    with ExitStack() as stack:
        if executor == "ray_cluster":
            cluster = stack.enter_context(ray_cluster())
            for name, value in project.environment.items():
                monkeypatch.setenv(name, value)
            cluster.add_node(cpus=3, gpus=2)
            project.environment |= cluster.environment | {"RAY_ADDRESS": cluster.address}
            project.environment["CUDA_VISIBLE_DEVICES"] = ""  # as on a head without GPUs
        command = *WHOLE, f"executor={executor}", "isolation=process"
        done = project.run(*command, "parameters.kills=true", "experiment.name=whole")
        assert done.returncode == 0, done.stdout + done.stderr
        refused = project.run(*(word.replace("gpus=1", "gpus=3") for word in command), "fresh=true")
    assert refused.returncode == (3 if executor == "ray_cluster" else 2)
    assert "resources.gpus" in refused.stderr
    assert (project.folder / "../devices/killed").exists()
    runs = metrics_of(project, "whole")
    assert [run["first"] + run["second"] for run in runs] == [1] * 4
    assert most_on_each_device(runs) == [1, 1]


def test_shares_on_ray(project):
    shares = "parameters.gpus=0.5", "parameters.n_meeting=4", "experiment.replicates=6"
    done = project.run("run", *RUN, *QUICK, *shares, "executor=ray_local", "experiment.name=e")
    assert done.returncode == 0, done.stdout + done.stderr
    assert most_on_each_device(metrics_of(project, "e")) == [2, 2]


def test_experiments_share_the_devices_of_up_unless_they_have_others(project):
    project.environment["CUDA_VISIBLE_DEVICES"] = "3"
    names = ("prefect", "mlflow", "dashboard", "ray")
    up = Services(project, tuple(f"--{name}-port={free_port()}" for name in names)).up()
    try:
        assert up.returncode == 0, up.stderr
        command = *WHOLE, "parameters.n_meeting=1"
        started = [
            project.start(*command, f"experiment.name=e{n}", f"experiment.seed={n}") for n in (1, 2)
        ]
        for process in started:
            said = " ".join(" ".join(process.communicate(timeout=600)).split())
            assert process.returncode == 0, said
            assert "shared through quorumlab up" in said
        project.environment["CUDA_VISIBLE_DEVICES"] = "GPU-8932f937"
        other = project.run(*command, "experiment.name=other")
    finally:
        assert project.run("down").returncode == 0
    assert "worker process" in other.stdout + other.stderr
    runs = [run for name in ("e1", "e2", "other") for run in metrics_of(project, name)]
    assert [run["first"] for run in runs] == [1] * 8 + [0] * 4
    assert most_on_each_device(runs) == [1, 1]
