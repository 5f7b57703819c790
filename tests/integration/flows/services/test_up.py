"""`quorumlab up` without a project, and services that die. `story/test_up.py` has the rest."""

from __future__ import annotations

import json
import os
import signal
import subprocess

import httpx
import pytest

from quorumlab.tasks.services import service_processes
from tests.support.commands.program import PATIENCE_SECONDS, Program
from tests.support.services.ports import free_port
from tests.support.services.workspace_services import Services, processes_of

NAMES = {"Prefect", "MLflow", "worker", "dashboard", "Ray"}


def test_up_creates_a_workspace_and_leaves_no_service_if_it_is_interrupted(tmp_path):
    program = Program(tmp_path)
    names = ("prefect", "mlflow", "dashboard", "ray")
    up = program.start("up", *(f"--{name}-port={free_port()}" for name in names))
    record = program.workspace / "services.json"
    try:
        program.wait_for(up, lambda: record.exists() and '"MLflow"' in record.read_text())
        assert len(processes_of(program)) >= len(names)
        assert (program.workspace / "prefect.password").stat().st_mode & 0o777 == 0o600
        up.send_signal(signal.SIGINT)
        up.communicate(timeout=PATIENCE_SECONDS)
        assert (up.returncode, processes_of(program)) == (130, [])
    finally:
        program.stop_all()


def test_dashboard_is_healthy_before_the_first_experiment(tmp_path, monkeypatch):
    from quorumlab.dashboard.app import health

    monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(tmp_path))
    assert json.loads(health(None).body) == {"ok": True, "components": {"ledger": "ok"}}


@pytest.mark.nightly
def test_experiment_is_shown_by_prefect_and_mlflow(services: Services) -> None:
    small = ("experiment.name=shown", "simulation={nodes: 6, steps: 4}", "experiment.replicates=2")
    done = services.program.run("run", *small, "executor=inline", "output.plots=false")
    assert done.returncode == 0, done.stderr
    assert f"{services.entries['MLflow']['address']}/#/" in done.stdout.partition("simulating")[0]
    assert "View run" not in done.stdout
    named = {"flow_runs": {"name": {"any_": ["shown"]}}}
    (run,) = services.ask("POST", "flow_runs/filter", named).json()
    assert run["state"]["type"] == "COMPLETED"
    mlflow = f"{services.mlflow}/api/2.0/mlflow"
    experiments = httpx.post(f"{mlflow}/experiments/search", json={"max_results": 10}).json()
    wanted = {
        "experiment_ids": [found["experiment_id"] for found in experiments["experiments"]],
        "filter": "tags.`quorumlab.experiment` = 'shown'",
    }
    runs = httpx.post(f"{mlflow}/runs/search", json=wanted).json()["runs"]
    assert len(runs) == 1 + 1, "one for the point and one for the experiment"


@pytest.mark.nightly
def test_up_replaces_servers_that_have_another_password(services: Services) -> None:
    file = services.program.workspace / "prefect.password"
    os.kill(services.entries["Prefect"]["pid"], signal.SIGKILL)
    file.unlink()
    again = services.up()
    for name in ("MLflow", "dashboard"):
        assert f"{services.entries[name]['address']}\n" in again.stdout, "a pipe gets no token"
        with httpx.Client(follow_redirects=True, timeout=PATIENCE_SECONDS) as browser:
            assert browser.get(services.link(name)).is_success


@pytest.mark.nightly
def test_second_up_replaces_what_has_died(services: Services) -> None:
    before = {name: entry["pid"] for name, entry in services.entries.items()}
    os.kill(before["Prefect"], signal.SIGKILL)
    again = services.up()
    assert again.returncode == 0, again.stderr
    after = {name: entry["pid"] for name, entry in services.entries.items()}
    assert set(after) == NAMES
    changed = {name for name in NAMES if after[name] != before[name]}
    assert changed == {"Prefect", "worker"}, "those that use the server, too"


@pytest.mark.parametrize("is_ours", [True, False])
def test_only_processes_of_a_dead_service_are_killed_if_its_id_is_reused(
    is_ours: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service_processes, "STOP_SECONDS", 0)
    monkeypatch.setenv("QUORUMLAB_SERVICE_LOG", "our.log" if is_ours else "other.log")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "start_new_session": True}
    script = "(echo ready; read line; echo $line) <&0 &"
    with subprocess.Popen(["bash", "-c", script], text=True, **pipes) as leader:
        leader.stdout.readline()
        leader.wait()
        service_processes.stop(
            [service_processes.Service("worker", leader.pid, 1.0, "", "", "our.log")]
        )
        assert leader.communicate("alive\n")[0] == ("" if is_ours else "alive\n")
