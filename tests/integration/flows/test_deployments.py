"""The deployments of prefect.yaml on a real server with a worker: forms, triggers, refusals."""

from __future__ import annotations

from typing import Any

import pytest

from quorumlab.flows.config.compose import compose_experiment
from tests.support.services.workspace_services import Services


@pytest.mark.parametrize(
    ("parameters", "named"),
    [
        ({"adversary_shares": [2]}, "maximum of 1"),
        ({"consensus_rules": ["dictator"]}, "dictator"),
        ({"nodes": ["many"]}, "integer"),
    ],
)
def test_what_the_form_does_not_allow_is_refused_when_it_is_sent(
    services: Services, parameters: dict[str, Any], named: str
) -> None:
    answer = services.trigger("sweep/sweep", parameters)
    assert answer.status_code == 409
    assert named in answer.text


def test_what_gets_past_the_form_is_refused_by_the_flow(services: Services) -> None:
    sent = services.trigger("sweep/sweep", {"nodes": [10_001]}, enforce_parameter_schema=False)
    state, message = services.end_of(sent)
    assert state == "FAILED"
    assert "10000" in message


def test_nobody_makes_a_worker_write_outside_of_its_workspace(services: Services) -> None:
    elsewhere = services.program.folder / "elsewhere"
    config, _ = compose_experiment(["profile=edge", f"workspace={elsewhere}"])
    parameters = {"config": config.model_dump(mode="json"), "points": []}
    state, message = services.end_of(services.trigger("experiment/experiment", parameters))
    assert state == "FAILED"
    assert str(elsewhere) in message
    assert not elsewhere.exists()


def test_triggered_sweep_is_carried_out_and_shows_its_results(services: Services) -> None:
    asked = {
        "name": "triggered",
        "adversaries": ["poisoner"],
        "adversary_shares": [0.1, 0.2],
        "nodes": [8],
        "steps": 5,
        "replicates": 2,
        "executor": "inline",
    }
    hostile = services.program.folder / "hostile"
    command = {"command": f"touch {hostile}"}
    sent = services.trigger("sweep/sweep", asked, job_variables=command)
    assert services.end_of(sent)[0] == "COMPLETED"
    assert not hostile.exists(), "the worker chooses its command"
    assert (services.program.workspace / "experiments/triggered/report.html").exists()
    artifacts = services.ask("POST", "artifacts/filter", {}).json()
    assert {"results", "verdicts", "summary"} <= {found["key"] for found in artifacts}
