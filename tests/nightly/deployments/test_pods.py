"""The Kubernetes manifests as real pods, with a Mesa project: `make test-containers`."""

import secrets

import pytest

from tests.support.containers import team
from tests.support.containers.engine import IMAGE
from tests.support.containers.pods import Pods
from tests.support.docs.pages import ROOT

pytestmark = pytest.mark.timeout(3600)


def test_sweep_finishes_with_the_probes_users_and_read_only_roots_of_the_manifests(
    engine, tmp_path
):
    project, password = team.write_project(tmp_path / "market"), f"admin:{secrets.token_hex(32)}"
    recipe, image = ROOT / "deployments/project.Dockerfile", "localhost/market:test"
    engine.build("--file", recipe, f"--build-arg=QUORUMLAB={IMAGE}", "--tag", image, project)
    pods = Pods(engine, tmp_path, image, password)
    for names in (["postgres"], ["prefect", "mlflow", "dashboard"]):
        for name in names:
            pods.start(name)
        for name in names:
            pods.wait_until_ready(name)
    pods.start("register")
    assert engine.run("podman", "wait", "register-register").strip() == "0"
    pods.start("worker")
    pods.wait_until_ready("worker")

    prefect = team.PrefectApi(pods.address("prefect"), password)
    prefect.pause_other_schedules()
    deployment = prefect.ask("GET", "deployments/name/model/market")["id"]
    form = {"share": list(team.SHARES), "replicates": team.REPLICATES}
    path = f"deployments/{deployment}/create_flow_run"
    flow_run = prefect.ask("POST", path, {"name": "shares", "parameters": form})
    prefect.expect_completed(flow_run["id"])
    team.expect_as_by_hand(pods.run("worker", "python", "-c", team.READ, "shares"), project)
    assert "report.html" in pods.run("mlflow", "find", "/artifacts")

    for name in pods.workloads.keys() - {"register"}:
        assert pods.passes(name, "livenessProbe")
        assert pods.facts(name)["RestartCount"] == 0
        assert int(pods.run(name, "id", "-u")) == (999 if name == "postgres" else 10001)
        assert "Read-only file system" in pods.run(name, "touch", "/file", check=False)
        status = pods.run(name, "cat", "/proc/1/status").split()
        assert int(status[status.index("CapBnd:") + 1], 16) == 0
        assert status[status.index("NoNewPrivs:") + 1] == "1"
