"""`down` during a flow run is a stop, and no crash."""

import time

import pytest

from tests.support.commands.program import PATIENCE_SECONDS, Program
from tests.support.services.ports import free_port
from tests.support.services.workspace_services import Services

pytestmark = pytest.mark.timeout(1200)
MODEL = """\
import os, pathlib, time

def simulate(load=1, seed=0):
    with pathlib.Path(os.environ["CALLS"]).open("a") as calls:
        calls.write("x")
    time.sleep(0.5 * os.path.exists(os.environ["SLOW"]))
    return {"wait": load + seed % 7}
"""
FILES = {
    "model.py": MODEL,
    "conf/study/waits.yaml": """\
# @package _global_
model: model.py:simulate
experiment: {replicates: 500}
check_seed: false
""",
    "prefect.yaml": """\
deployments:
  - name: nightly
    entrypoint: quorumlab.flows.study.study
    work_pool: {name: quorumlab}
    parameters: {study: waits}
    concurrency_limit: {limit: 1, collision_strategy: ENQUEUE}
""",
}


def test_down_cancels_a_flow_run_names_its_experiment_and_keeps_those_that_wait(tmp_path):
    slow, calls, folder = tmp_path / "slow", tmp_path / "calls", tmp_path / "project"
    for name, text in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    slow.touch()
    calls.touch()
    variables = {
        "SLOW": str(slow),
        "CALLS": str(calls),
        "PREFECT_WORKER_QUERY_SECONDS": "1",
        "QUORUMLAB_OVERRIDES": "executor=inline output.plots=false validation=off tracking=off",
    }
    ports = (f"--{name}-port={free_port()}" for name in ("prefect", "mlflow", "dashboard", "ray"))
    services = Services(Program(folder, variables), tuple(ports))
    try:
        assert services.up().returncode == 0
        running = services.trigger("study/nightly", {}).json()["id"]
        end = time.monotonic() + 2 * PATIENCE_SECONDS
        while len(calls.read_text()) < 10:
            assert time.monotonic() < end
            time.sleep(1)
        waiting = services.trigger("study/nightly", {})
        down = services.program.run("down")
        slow.unlink()
        assert services.up().returncode == 0
        flow_run = services.ask("GET", f"flow_runs/{running}").json()
        logs = services.ask("POST", "logs/filter", {"logs": {"flow_run_id": {"any_": [running]}}})
        assert services.end_of(waiting)[0] == "COMPLETED"
    finally:
        services.program.run("down")
    name = flow_run["labels"]["quorumlab.experiment"]
    assert f"stopped the experiment {name}." in down.stdout
    assert f"quorumlab resume {name}" in down.stdout
    assert flow_run["state_type"] == "CANCELLED"
    assert "runs are finished and kept" in logs.text
    assert "crash" not in logs.text.lower()
