"""The Prefect server of `quorumlab up` accepts forms while an experiment writes to it."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

from tests.support.commands.program import PATIENCE_SECONDS, Program
from tests.support.services.ports import free_port
from tests.support.services.workspace_services import BETWEEN_LOOKS_SECONDS, LATER, Services

LONG = {"nodes": list(range(10, 30)), "steps": 100, "replicates": 500, "executor": "inline"}


@pytest.fixture
def services(tmp_path: Path) -> Iterator[Services]:
    program = Program(tmp_path, {"PREFECT_WORKER_QUERY_SECONDS": "1"})
    names = ("prefect", "mlflow", "dashboard")
    made = Services(program, tuple(f"--{name}-port={free_port()}" for name in names))
    up = made.up()
    assert up.returncode == 0, up.stderr
    yield made
    program.run("down")


def test_a_hundred_forms_are_accepted_beside_a_running_sweep(services: Services) -> None:
    sweep = services.trigger("sweep/sweep", LONG).raise_for_status().json()["id"]
    end = time.monotonic() + PATIENCE_SECONDS
    while not services.program.query("SELECT 1 FROM summary LIMIT 1"):
        assert time.monotonic() < end, services.ask("GET", f"flow_runs/{sweep}").json()["state"]
        time.sleep(BETWEEN_LOOKS_SECONDS)
    answers = [services.trigger("sweep/sweep", {}, state=LATER) for _ in range(100)]
    assert Counter(answer.status_code for answer in answers) == {httpx.codes.CREATED: 100}
    assert max(answer.elapsed.total_seconds() for answer in answers) < 30, "a deadlock takes 60 s"
    assert services.ask("GET", f"flow_runs/{sweep}").json()["state"]["type"] == "RUNNING"
    assert "database is locked" not in Path(services.entries["Prefect"]["log"]).read_text()
