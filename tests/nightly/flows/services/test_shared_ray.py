"""Experiments share the CPUs of the Ray of `up`, and nothing else. They outlive it."""

import json
import os
import signal
import subprocess
import sys
import sysconfig
import time
from pathlib import Path

import httpx
import psutil
import pytest

from tests.support.commands.program import Program, ray_workers
from tests.support.services.ports import free_port
from tests.support.services.timed_project import (
    AT_ONCE,
    QUICK,
    TimedProject,
    files_with,
    install_plugin,
    most_at_once,
)
from tests.support.services.workspace_services import Services

SHARED, N_CPUS = "shared through quorumlab up", len(os.sched_getaffinity(0))
SECRET = "a-secret-of-22-letters"


def services_in(folder, **variables):
    names = ("prefect", "mlflow", "dashboard", "ray")
    return Services(Program(folder, variables), tuple(f"--{n}-port={free_port()}" for n in names))


@pytest.fixture(scope="module")
def services(tmp_path_factory):
    folder = tmp_path_factory.mktemp("up")
    install_plugin(folder / "site", 9_000)
    made = services_in(folder, OF_SERVICE="up", PYTHONPATH=str(folder / "site"))
    up = made.up()
    assert up.returncode == 0, up.stderr
    for deployment in made.ask("POST", "deployments/filter", {}).json():  # `reconcile` would resume
        made.ask("POST", f"deployments/{deployment['id']}/pause_deployment")
    yield made
    assert made.program.run("down").returncode == 0


@pytest.fixture
def project(services, tmp_path):
    made = []

    def make(name, code=0, **variables):
        made.append(TimedProject(tmp_path / name, services.program.workspace, code, **variables))
        return made[-1]

    yield make
    for each in made:
        each.stop_all()


def part(services, name):
    return next(each for each in services.processes("Ray") if each.name() == name)


def address(services):
    return json.loads((services.program.workspace / "ray.json").read_text())["address"]


def test_three_experiments_share_the_cpus_and_no_code_or_variable(services, project):
    large = project("large", 1, OF_COMMAND=SECRET)
    small = [project("small", 2, OF_COMMAND="abc"), project("tiny", 3)]
    running = large.sweep(300 * N_CPUS, 0.4)
    large.await_results(running, 4 * N_CPUS)
    started = [each.sweep(8, 0.2, joins_at_once=False) for each in small]
    runs = [each.results(process, SHARED) for each, process in zip(small, started, strict=True)]
    token = (large.workspace / "ray.token").read_text().strip()
    for page in ("jobs/", "v0/runtime_envs", "v0/tasks?detail=1", "v0/workers?detail=1"):
        url = f"{services.entries['Ray']['address']}/api/{page}"
        shown = httpx.get(url, headers={"Authorization": f"Bearer {token}"}, timeout=60)
        assert SECRET not in shown.raise_for_status().text
    runs.append(large.results(running, SHARED))
    seen = [{(r["code"], r["OF_COMMAND"], r["OF_SERVICE"]) for r in each} for each in runs]
    assert seen == [{(2, 3, 0)}, {(3, 0, 0)}, {(1, 22, 0)}]
    assert most_at_once([run for each in runs for run in each]) == N_CPUS
    end = max(run["ended"] for run in runs[0] + runs[1])
    assert sum(run["began"] > end for run in runs[2]) > len(runs[2]) / 4
    of_ray = Path(part(services, "raylet").cwd())
    assert files_with(SECRET, of_ray, large.workspace) == []
    assert files_with(token, of_ray, large.workspace) == [large.workspace / "ray.token"]


def test_experiment_begins_alone_and_joins_when_another_starts(project):
    first, second = project("first"), project("second")
    alone = first.results(first.sweep(2, 0.2, joins_at_once=False), f"{N_CPUS} worker process")
    running = first.sweep(60 * N_CPUS, 0.2, joins_at_once=False)
    first.await_results(running, N_CPUS)
    second.results(second.sweep(8, 0.2, joins_at_once=False), SHARED)
    runs = first.results(running, SHARED)
    assert (len(runs), runs[:2]) == (60 * N_CPUS, alone)


@pytest.mark.parametrize(
    "limit", ["executor.num_cpus=1", "resources.cpus=999", "resources.memory_mb=999999"]
)
def test_limit_of_a_command_holds(project, limit):
    one = project(limit.partition("=")[0].replace(".", "_"))
    assert most_at_once(one.results(one.sweep(12, 0.5, limit), SHARED)) == 1


def test_plugin_of_another_python_environment_has_the_commands_surroundings(project, tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "env"], check=True)
    (site,) = tmp_path.glob("env/lib/*/site-packages")
    ours = sysconfig.get_path("purelib")
    (site / "ours.pth").write_text(f"import site; site.addsitedir({ours!r})\n")
    install_plugin(site, 1_000)
    other = project("other", OF_COMMAND="abc")
    (other.folder / "numpy.py").write_text("raise SystemExit('a file has hidden a library')")
    script, other.command = str(other.command), tmp_path / "env/bin/python"
    process = other.start(script, "run", "model=probe", "experiment.name=other", AT_ONCE, *QUICK)
    assert {run["position"] for run in other.results(process, SHARED)} == {1_003.5}


@pytest.mark.parametrize("victim", ["gcs_server", "raylet"])
def test_killed_ray_comes_back_and_a_resume_has_all_results(services, project, victim):
    calm, hit = project(f"without_{victim}"), project(victim)
    expected = [run["x"] for run in calm.results(calm.sweep(40 * N_CPUS, 0, "executor=inline"))]
    before, process = address(services), hit.sweep(40 * N_CPUS, 0.3)
    hit.await_results(process, 4)
    part(services, victim).kill()
    _, errors = process.communicate(timeout=120)
    assert process.returncode == 1
    assert "lost the connection to Ray" in errors
    while address(services) in ("", before):
        time.sleep(0.5)
    assert [run["x"] for run in hit.results(hit.sweep(40 * N_CPUS, 0.3), SHARED)] == expected


def test_killed_command_frees_its_cpus(services, project):
    killed, later = project("killed"), project("later")
    process = killed.sweep(2 * N_CPUS, 3_600)
    service = services.processes("Ray")[0]
    killed.wait_for(process, lambda: len(ray_workers(service)) == N_CPUS)
    assert f"{N_CPUS} of {N_CPUS} CPUs" in services.program.run("doctor", "--json").stdout
    models = [each for worker in ray_workers(service) for each in worker.children(recursive=True)]
    process.kill()
    assert psutil.wait_procs(models, timeout=60)[1] == []
    assert len(later.results(later.sweep(2, 0), SHARED)) == 2


def test_frozen_ray_is_left_out(services, project):
    alone, head = project("frozen"), part(services, "gcs_server")
    head.suspend()
    try:
        alone.results(alone.sweep(2, 0), "Using worker processes")
    finally:
        head.resume()


def test_killed_service_leaves_nothing_and_up_replaces_it(services, project):
    processes, folder = services.processes("Ray"), Path(part(services, "raylet").cwd())
    os.kill(processes[0].pid, signal.SIGKILL)
    assert psutil.wait_procs(processes, timeout=60)[1] == []
    assert not folder.exists()
    alone = project("alone")
    alone.results(alone.sweep(2, 0), "Using worker processes")
    assert services.up().returncode == 0
    alone.results(alone.sweep(3, 0), SHARED)


NOTEBOOK = f"""
import os, subprocess, sys
import quorumlab

def run(n, *more):
    os.environ["OF_COMMAND"] = "x" * n
    size = f"experiment.name=cell{{n}}", f"experiment.seed={{n}}", "experiment.replicates=2"
    quorumlab.run(*size, *{QUICK[1:]}, *more, model="model.py:f")

run(1, "executor=ray_local")
subprocess.run([sys.argv[1], "up", *sys.argv[2:]], check=True)
run(2, "executor.min_nodes=1")
run(3, "executor=ray_local")
run(4, "executor.min_nodes=1")
subprocess.run([sys.argv[1], "down"], check=True)
run(5)
"""


def test_notebook_runs_before_and_after_up(tmp_path):
    services = services_in(tmp_path)
    notebook = TimedProject(tmp_path / "notebook", services.program.workspace)
    notebook.command = Path(sys.executable)
    try:
        done = notebook.run("-c", NOTEBOOK, str(services.program.command), *services.ports)
    finally:
        services.program.run("down")
    assert done.returncode == 0, done.stderr
    assert " ".join(done.stdout.split()).count(SHARED) == 2
    for n in range(1, 6):
        summary = json.loads((notebook.workspace / f"experiments/cell{n}/summary.json").read_text())
        assert {run["metrics"]["OF_COMMAND"] for run in summary["runs"]} == {n}


def test_up_does_without_a_ray_that_cannot_start(tmp_path):
    services = services_in(tmp_path, RAY_TMPDIR=str(tmp_path / ("deep" * 30)))
    alone = TimedProject(tmp_path / "alone", services.program.workspace)
    try:
        up = services.up()
        assert up.returncode == 0, up.stderr
        assert "Ray failed to start" in up.stdout
        alone.results(alone.sweep(2, 0), "Using worker processes")
        services.program.environment.clear()
        assert "ray.token" in services.up().stdout
        alone.results(alone.sweep(3, 0), SHARED)
    finally:
        services.program.run("down")
