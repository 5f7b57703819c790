"""Prefect, Ray, MLflow or memory go away."""

from __future__ import annotations

import json
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest

from tests.support.commands.program import (
    PrefectServer,
    Program,
    call_prefect,
    is_stopped,
    kill_everything,
)
from tests.support.faults.experiment import assert_undisturbed, command
from tests.support.hosts.network import wait_until
from tests.support.services.deployments import Service
from tests.support.services.mlflow_server import start_mlflow
from tests.support.services.ports import free_port

pytestmark = pytest.mark.timeout(1_200)
ON_RAY = ("executor=ray_local", "executor.min_nodes=1", "orchestrator=none")


@pytest.fixture(scope="module")
def make_program(prefect_api: str) -> Callable[[Path], Program]:
    """Return a function that makes a program with a ledger in SQLite."""
    return lambda folder: Program(folder, {"PREFECT_API_URL": prefect_api})


@pytest.fixture
def stop_once(tmp_path: Path) -> str:
    """Return a fault that suspends the first process to reach its fourth transaction."""
    return f"commit.begin:4:stop:{tmp_path / 'once'}"


@pytest.fixture
def service(program: Program, prefect_api: str, stop_once: str) -> Iterator[Service]:
    """Return the deployments, with a worker whose first flow run stops."""
    environment = {
        "QUORUMLAB_FAULT": stop_once,
        "QUORUMLAB_WORKSPACE": str(program.workspace),
        "QUORUMLAB_OVERRIDES": "checkpoint.every=10 ledger.segments_at_once=1",
        "PREFECT_FLOWS_HEARTBEAT_FREQUENCY": "30",
    }
    made = Service(prefect_api, program.folder, environment)
    made.deploy("experiment", "sweep")
    made.start_worker()
    yield made
    made.stop()


def stopped_flow(service: Service, program: Program) -> psutil.Process:
    """Return the process of the flow run that has stopped."""

    def found() -> list[psutil.Process]:
        running = [process for process in service.flow_processes() if process.is_running()]
        return [process for process in running if process.status() == psutil.STATUS_STOPPED]

    program.wait_for(service.workers[0], lambda: bool(found()))
    return found()[0]


def kill_worker(service: Service) -> None:
    service.workers[0].kill()
    service.workers[0].wait()


def reconcile(program: Program) -> str:
    done = program.run("reconcile", "--grace", "0")
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("worker_dies", [False, True])
def test_killed_flow_goes_on_under_the_same_id(
    program: Program, service: Service, undisturbed: dict[str, Any], worker_dies: bool
) -> None:
    """Without its worker a dead flow run stays Running."""
    flow_run = service.trigger(command(program)[1:], program.workspace)
    process = stopped_flow(service, program)
    if worker_dies:
        kill_worker(service)
    process.kill()
    service.wait_for_state(flow_run, "RUNNING" if worker_dies else "CRASHED")
    if not worker_dies:  # it reports the crash once more, which the usual grace period waits out
        wait_until(lambda: "flow_runs.worker - Check whether" in service.output())
    assert "scheduled again" in reconcile(program)
    if worker_dies:
        service.start_worker()
    service.wait_for_state(flow_run, "COMPLETED")
    assert_undisturbed(program, undisturbed)


def test_experiment_outlives_a_killed_worker(
    program: Program, service: Service, undisturbed: dict[str, Any]
) -> None:
    flow_run = service.trigger(command(program)[1:], program.workspace)
    process = stopped_flow(service, program)
    kill_worker(service)
    process.send_signal(signal.SIGCONT)
    psutil.wait_procs([process], timeout=120)
    if service.state_of(flow_run) != "COMPLETED":
        service.start_worker()
        reconcile(program)
    service.wait_for_state(flow_run, "COMPLETED")
    assert_undisturbed(program, undisturbed)


def test_form_that_died_with_its_worker_crashes_and_goes_on(
    program: Program, service: Service
) -> None:
    """The server itself marks the flow run as crashed, which frees its slot."""
    service.register_zombies()
    parameters = {
        "name": "form",
        "adversaries": ["poisoner"],
        "adversary_shares": [0.1, 0.2],
        "nodes": [8],
        "steps": 40,
        "replicates": 2,
        "executor": "inline",
    }
    answer = service.ask("sweep/sweep", parameters)
    assert answer.status_code == 201, answer.text
    flow_run = answer.json()["id"]
    process = stopped_flow(service, program)
    kill_worker(service)
    process.kill()
    service.wait_for_state(flow_run, "CRASHED")
    assert "scheduled again" in reconcile(program)
    service.start_worker()
    service.wait_for_state(flow_run, "COMPLETED")
    assert program.query("SELECT state, count(*) FROM run GROUP BY state") == [("finished", 4)]


@pytest.fixture
def server(tmp_path: Path) -> Iterator[PrefectServer]:
    """Return a Prefect server that the test may kill."""
    made = PrefectServer(tmp_path)
    made.start()
    yield made
    made.kill()


def start_until_stopped(program: Program, *overrides: str) -> subprocess.Popen[str]:
    """Start the experiment; return when the fault has stopped it."""
    process = program.start(*command(program, *overrides))
    program.wait_for(process, lambda: is_stopped(process))
    return process


def stopped_children(process: subprocess.Popen[str]) -> list[psutil.Process]:
    try:
        return list(filter(is_stopped, psutil.Process(process.pid).children(recursive=True)))
    except psutil.NoSuchProcess:  # `wait_for` then shows its output
        return []


def resume(process: subprocess.Popen[str]) -> tuple[int, str]:
    """Continue a stopped process; return its exit code and output."""
    process.send_signal(signal.SIGCONT)
    output, errors = process.communicate(timeout=1_000)
    assert "Traceback" not in output + errors
    return process.returncode, output + errors


def flow_states(server: PrefectServer) -> list[str]:
    answer = call_prefect(f"{server.url}/flow_runs/filter", json={})
    return [run["state_type"] for run in answer.json()]


def test_server_may_be_away_and_come_back(
    tmp_path: Path, stop_once: str, server: PrefectServer, undisturbed: dict[str, Any]
) -> None:
    """The flow run completes."""
    program = Program(tmp_path, {"PREFECT_API_URL": server.url, "QUORUMLAB_FAULT": stop_once})
    process = start_until_stopped(program)
    server.kill()
    process.send_signal(signal.SIGCONT)
    server.start()
    code, output = resume(process)
    assert code == 0, output
    assert flow_states(server) == ["COMPLETED"]
    assert_undisturbed(program, undisturbed)


def test_server_may_stay_away(
    tmp_path: Path, stop_once: str, server: PrefectServer, undisturbed: dict[str, Any]
) -> None:
    """The experiment finishes, and `reconcile` updates the flow run later."""
    program = Program(tmp_path, {"PREFECT_API_URL": server.url, "QUORUMLAB_FAULT": stop_once})
    process = start_until_stopped(program)
    server.kill()
    code, output = resume(process)
    assert code == 0, output
    refused = program.run(*command(program))
    assert refused.returncode == 3
    assert server.url in refused.stderr
    server.start()
    assert flow_states(server) == ["RUNNING"]
    reconcile(program)
    assert flow_states(server) == ["COMPLETED"]
    assert_undisturbed(program, undisturbed)


@pytest.mark.parametrize("victim", ["raylet", "gcs_server"])
def test_ray_may_be_killed(
    tmp_path: Path, stop_once: str, undisturbed: dict[str, Any], victim: str
) -> None:
    """The experiment finishes, at the latest when the command is repeated."""
    program = Program(tmp_path, {"QUORUMLAB_FAULT": stop_once})
    process = start_until_stopped(program, *ON_RAY)
    members = psutil.Process(process.pid).children(recursive=True)
    victims = [member for member in members if member.name().startswith(victim)]
    assert victims
    for member in victims:
        member.kill()
    code, output = resume(process)
    assert code in (0, 1), output
    again = program.run(*command(program, "orchestrator=none"))
    assert again.returncode == 0, again.stdout + again.stderr
    assert_undisturbed(program, undisturbed)


def test_worker_that_is_killed_for_memory_fails_its_run_after_some_tries(
    tmp_path: Path, undisturbed: dict[str, Any]
) -> None:
    """Ray kills workers where memory is short; with enough memory the runs finish."""
    full = {"RAY_memory_usage_threshold": "0.001", "RAY_memory_monitor_refresh_ms": "20"}
    program = Program(tmp_path, full)
    failed = program.run(*command(program, *ON_RAY))
    assert failed.returncode == 1
    assert "memory" in failed.stderr
    assert program.query("SELECT DISTINCT state FROM run") == [("failed",)]
    program.environment.clear()
    done = program.run(*command(program, "orchestrator=none"))
    assert done.returncode == 0, done.stderr
    assert_undisturbed(program, undisturbed)


@pytest.mark.parametrize("point", ["publish.begin:1", "publish.created:2", "publish.logged:2"])
def test_mlflow_may_go_away(tmp_path: Path, undisturbed: dict[str, Any], point: str) -> None:
    """The experiment finishes, and `reconcile` publishes it later."""
    port, database = free_port(), tmp_path / "served.db"
    url = f"http://127.0.0.1:{port}"
    mlflow = start_mlflow(port, database)
    try:
        program = Program(tmp_path, {"QUORUMLAB_FAULT": f"{point}:stop:{tmp_path / 'once'}"})
        overrides = ("tracking=mlflow_server", f"tracking.uri={url}", "orchestrator=none")
        process = program.start(*command(program, *overrides))
        program.wait_for(process, lambda: is_stopped(process) or bool(stopped_children(process)))
        kill_everything(mlflow)
        for publisher in stopped_children(process):  # a slow simulation has started one
            publisher.resume()
        code, output = resume(process)
        assert code == 0, output
        mlflow = start_mlflow(port, database)
        reconcile(program)
        assert_undisturbed(program, undisturbed, database)
    finally:
        kill_everything(mlflow)


def test_service_that_does_not_start_says_why_and_leaves_nothing_behind(tmp_path: Path) -> None:
    program = Program(tmp_path)
    program.workspace.mkdir()
    (program.workspace / "prefect.db").write_text("no database")
    failed = program.run(
        "up", "--prefect-port", str(free_port()), "--mlflow-port", str(free_port())
    )
    assert failed.returncode == 3
    assert "file is not a database" in failed.stderr
    assert json.loads((program.workspace / "services.json").read_text()) == []
