"""`executor=ray_cluster` on a real cluster: nodes die and join, and other tokens are refused."""

from __future__ import annotations

import json
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.commands.program import Program
from tests.support.services.postgres import Postgres
from tests.support.services.ray_cluster import RayCluster, ray_cluster

SWEEP = (
    "run", "-m", "experiment.name=sweep", "simulation.nodes=200", "simulation.steps=120",
    "adversary=poisoner", "adversary.share=0.1,0.3", "experiment.replicates=4", "checkpoint.every=5",
    "orchestrator=none", "tracking=off", "output.plots=false",
)  # fmt: skip
UNDER_WAY = "SELECT count(*) FROM run WHERE steps > 0 AND steps < 120"


@pytest.fixture(scope="module")
def cluster() -> Iterator[RayCluster]:
    with ray_cluster() as made:
        yield made


def heads_of(program: Program) -> dict[str, str]:
    return {run["run_id"]: run["ledger_head"] for run in program.summary()["runs"]}


def test_nodes_are_killed_and_another_joins(
    cluster: RayCluster, postgres: Postgres, tmp_path: Path
) -> None:
    inline = Program(tmp_path / "inline")
    inline.folder.mkdir()
    assert inline.run(*SWEEP, "executor=inline").returncode == 0
    early_nodes = cluster.add_node(), cluster.add_node()
    ledger = {"QUORUMLAB_LEDGER_URL": postgres.create()}
    program = Program(tmp_path, cluster.environment | ledger)
    argv = ("ledger=postgresql", "executor=ray_cluster", f"executor.address={cluster.address}")
    process = program.start(*SWEEP, *argv)
    try:
        program.wait_for(process, lambda: program.query(UNDER_WAY) >= [(2,)])
        process.send_signal(signal.SIGSTOP)  # workers wait for it when they are a little ahead
        for node in early_nodes:  # or the other could finish before the late one gets any work
            cluster.kill(node)
        cluster.add_node()
        process.send_signal(signal.SIGCONT)
        _, errors = process.communicate(timeout=300)
        assert process.returncode == 0, errors
    finally:
        program.stop_all()
    assert heads_of(program) == heads_of(inline)
    summary = program.summary()
    assert any(run["resumed_from_step"] for run in summary["runs"])
    assert len(summary["utilisation"]["nodes"]) == 3
    timeline = json.loads((program.workspace / "experiments/sweep/timeline.json").read_text())
    spans = [event for event in timeline["traceEvents"] if event["ph"] == "X"]
    assert sum(span["args"]["runs"] for span in spans) >= len(summary["runs"])


def test_who_has_another_token_is_not_let_in(cluster: RayCluster, tmp_path: Path) -> None:
    program = Program(tmp_path, cluster.environment | {"RAY_AUTH_TOKEN": "f" * 64})
    refused = program.run(*SWEEP, "executor=ray_cluster", f"executor.address={cluster.address}")
    assert refused.returncode == 3
    assert "RAY_AUTH_TOKEN" in refused.stderr
