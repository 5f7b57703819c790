"""`reconcile` leaves an experiment alone whose flow somebody has cancelled."""

import signal
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from prefect.client.orchestration import get_client
from prefect.client.schemas.filters import FlowRunFilter
from prefect.settings import PREFECT_API_URL, temporary_settings
from prefect.states import Cancelled

DEPLOYED = """
import os
from quorumlab.flows import experiment
from quorumlab.flows import prefect_flow
from quorumlab.flows.assembly.compose import compose_experiment

experiment.has_lost_results = lambda *_: os.kill(os.getpid(), 9)
prefect_flow.experiment.with_options(flow_run_name="unnamed")(
    *compose_experiment(["simulation={nodes: 8, steps: 5}", "tracking=off", "executor=inline"])
)
"""
"""The flow of the deployment `experiment`, which has no parameter `name`, dies before its end."""


@pytest.mark.timeout(600)
def test_cancelled_experiment_is_not_resumed(program, prefect_api):
    program.environment |= {"PREFECT_API_URL": prefect_api, "QUORUMLAB_FAULT": "commit.rows:1:kill"}
    settings = ("experiment.name=stopped", "simulation={nodes: 8, steps: 5}", "tracking=off")
    assert (
        program.run("run", *settings, "experiment.replicates=5", "executor=inline").returncode < 0
    )
    del program.environment["QUORUMLAB_FAULT"]
    expect_to_stay_cancelled(program, prefect_api, "stopped")


@pytest.mark.timeout(600)
def test_cancelled_experiment_of_the_deployment_is_not_resumed(program, prefect_api):
    killed = replace(program, command=Path(sys.executable)).run("-c", DEPLOYED)
    assert killed.returncode == -signal.SIGKILL, killed.stderr
    expect_to_stay_cancelled(program, prefect_api, "unnamed")


def expect_to_stay_cancelled(program, prefect_api, name):
    assert "resumed" in program.run("reconcile", "--dry-run", "--grace", "0").stdout
    with temporary_settings({PREFECT_API_URL: prefect_api}), get_client(sync_client=True) as client:
        (run,) = client.read_flow_runs(flow_run_filter=FlowRunFilter(name={"any_": [name]}))
        client.set_flow_run_state(run.id, Cancelled(), force=True)
    assert program.run("reconcile", "--grace", "0").returncode == 0
    assert program.query("SELECT state FROM experiment") == [("interrupted",)]
