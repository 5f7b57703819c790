"""The cluster of docs/guides/cluster.md, from the wheel."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.integration.end_to_end.story import conftest as story
from tests.support.commands.program import PATIENCE_SECONDS
from tests.support.services.ray_cluster import ray_cluster

wheel = story.wheel
pytestmark = pytest.mark.timeout(900)
QUICK = ("orchestrator=none", "output.plots=false", "executor=inline")


@pytest.fixture(scope="module")
def project(wheel, tmp_path_factory):
    yield from story.new_project(wheel, tmp_path_factory)


def run(project, *argv):
    done = project.run(*argv)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


HELD_MODEL = """
import os, time
from model import Fishery

class Held(Fishery):
    def step(self):
        while os.path.exists(os.environ.get("RAY_TMPDIR", "none") + "/hold"):
            time.sleep(0.1)
            if self.steps < 30:
                break
        super().step()
"""
"""On a node, it is slow and stops in mid-run for as long as the test wants."""


def test_cluster_without_the_project_loses_a_node_and_gives_the_local_results(project, tmp_path):
    study = ("run", "+study=example", "program=held.py:Held", "experiment.name=spread")
    study += ("experiment.replicates=3", "checkpoint.every=5", "tracking=off", "validation=off")
    under_way = "SELECT id FROM run WHERE steps BETWEEN 1 AND 39"
    (project.folder / "held.py").write_text(HELD_MODEL)
    with ray_cluster(project.command) as cluster:
        doomed, _ = (cluster.add_node(hidden=project.folder) for _ in range(2))
        (hold := Path(cluster.environment["RAY_TMPDIR"], "hold")).touch()
        driver = replace(project, environment=project.environment | cluster.environment)
        driver.is_cold = True  # a warm start has imported Prefect, whose handler prints the log
        where = ("executor=ray_cluster", f"executor.address={cluster.address}")
        process = driver.start(*study, "orchestrator=none", "output.plots=false", *where)
        driver.wait_for(process, lambda: len(driver.query(under_way)) == 2)
        cluster.kill(doomed)
        hold.unlink()
        output, errors = process.communicate(timeout=PATIENCE_SECONDS)
    assert process.returncode == 0, output + errors
    assert "on 2 nodes" in output
    assert "(raylet)" not in output + errors
    run(project, *study, *QUICK, f"workspace={tmp_path}")
    (project.folder / "held.py").unlink()
    spread, local = (
        json.loads((workspace / "experiments/spread/summary.json").read_text())["runs"]
        for workspace in (project.workspace, tmp_path)
    )
    assert any(each["resumed_from_step"] for each in spread)
    for there, here in zip(spread, local, strict=True):
        assert there["ledger_head"] == here["ledger_head"]
        assert there["metrics"]["landed"] == here["metrics"]["landed"] > 0
