"""The services of compose.yaml work together: a sweep on PostgreSQL."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.services.composed import Composed, query, with_databases
from tests.support.services.postgres import Postgres

pytestmark = pytest.mark.timeout(900)
PAGE = """
from streamlit.testing.v1 import AppTest
page = AppTest.from_string("from quorumlab.dashboard import page_live; page_live.show()", default_timeout=60).run()
assert not page.exception and not page.error and not page.warning, page
print(page.selectbox(key="experiment").value)
"""
QUICKER = {
    "PREFECT_WORKER_QUERY_SECONDS": "1",
    "QUORUMLAB_OVERRIDES": "output.plots=false",
}
SWEEP = {
    "name": "composed",
    "adversaries": ["poisoner"],
    "adversary_shares": [0.1, 0.2],
    "nodes": [8],
    "steps": 5,
    "replicates": 2,
    "executor": "inline",
}


@pytest.fixture(scope="module")
def composed(postgres: Postgres, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Composed]:
    made = with_databases(tmp_path_factory.mktemp("composed"), postgres.port, QUICKER)
    try:
        for service in ("prefect", "mlflow", "dashboard", "register", "worker"):
            made.start(service)
        for service in ("mlflow", "worker", "dashboard"):
            made.wait_until_healthy(service)
        yield made
    finally:
        made.stop()


def test_sweep_is_carried_out_with_its_ledger_in_postgresql(composed: Composed) -> None:
    argv = ("prefect", "deployment", "run", "sweep/sweep", "--params", json.dumps(SWEEP))
    composed.run("worker", *argv, "--watch", "--watch-interval", "1")
    runs = query(composed, "quorumlab", "SELECT state, steps FROM run")
    assert runs == [("finished", 5)] * 4
    composed.run("worker", "quorumlab", "verify", "composed")
    states = (
        "SELECT state_type FROM flow_run JOIN flow ON flow.id = flow_id WHERE flow.name = 'sweep'"
    )
    assert query(composed, "prefect", states) == [("COMPLETED",)]
    # On a slow machine, the experiment has also had a live run, which is deleted by now.
    statuses = "SELECT DISTINCT status FROM runs WHERE lifecycle_stage = 'active'"
    assert query(composed, "mlflow", statuses) == [("FINISHED",)]
    assert list(Path(composed.places["/artifacts"]).rglob("report.html"))


def test_registering_again_changes_nothing(composed: Composed) -> None:
    statement = "SELECT name, id FROM deployment ORDER BY name"
    before = query(composed, "prefect", statement)
    assert before
    composed.run("register", *composed.services["register"]["command"])
    assert query(composed, "prefect", statement) == before


def test_dashboard_shows_the_ledger(composed: Composed) -> None:
    assert "composed" in composed.run("dashboard", sys.executable, "-c", PAGE)


def test_study_of_the_project_is_deployed_and_runs(composed: Composed) -> None:
    """It comes last, since a project with its own model does not get the built-in model's forms."""
    composed.run("worker", "quorumlab", "init", composed.places["/project"])
    composed.run("register", *composed.services["register"]["command"])
    argv = ("prefect", "deployment", "run", "study/nightly-example", "--watch")
    composed.run("worker", *argv, "--watch-interval", "3")
    assert (
        query(composed, "quorumlab", "SELECT state FROM run WHERE steps = 40")
        == [("finished",)] * 2 * 30
    )
    assert (Path(composed.places["/keys"]) / "checkpoint.key").is_file()
