"""`quorumlab up`: real servers for one workspace, safe from others, started again when they die."""

from __future__ import annotations

import os
import signal
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing

import httpx
import psutil
import pytest

from quorumlab.dashboard.components import links
from quorumlab.flows.services import processes
from tests.support.commands.program import PATIENCE_SECONDS, call_prefect
from tests.support.services.workspace_services import LATER, Services

NAMES = {"Prefect", "MLflow", "worker", "dashboard"}


@pytest.mark.parametrize("name", sorted(NAMES))
def test_service_listens_on_the_loopback_alone(services: Services, name: str) -> None:
    connections = [c for p in services.processes(name) for c in p.net_connections(kind="tcp")]
    listening = {c.laddr.ip for c in connections if c.status == psutil.CONN_LISTEN}
    assert listening == {"127.0.0.1"}


def test_prefect_asks_for_a_password_that_its_owner_alone_can_read(services: Services) -> None:
    workspace, api = services.program.workspace, services.entries["Prefect"]["address"]
    assert (workspace / "prefect.password").stat().st_mode & 0o777 == 0o600
    assert httpx.get(f"{api}/admin/version").status_code == httpx.codes.UNAUTHORIZED
    for log in workspace.glob("logs/*"):
        assert services.password[1] not in log.read_text(), log


def test_prefect_refuses_foreign_pages(services: Services) -> None:
    url = f"{services.entries['Prefect']['address']}/flow_runs/filter"
    refused = httpx.post(url, json={}, auth=services.password)
    assert refused.status_code == httpx.codes.FORBIDDEN
    foreign = {"Origin": "http://evil.example", "Access-Control-Request-Method": "POST"}
    answer = httpx.options(url, headers=foreign, auth=services.password)
    assert "http://evil.example" not in answer.headers.get("Access-Control-Allow-Origin", "")


def test_form_waits_for_another_writer(services: Services) -> None:
    number = services.ask("GET", "deployments/name/sweep/sweep").json()["id"]
    url = f"{services.entries['Prefect']['address']}/deployments/{number}/create_flow_run"
    request = {"auth": services.password, "headers": services.token(), "json": {"state": LATER}}
    writer = sqlite3.connect(services.program.workspace / "prefect.db", timeout=PATIENCE_SECONDS)
    call_prefect(url, **request).raise_for_status()  # the first one is slow to reach the database
    with ThreadPoolExecutor() as pool, closing(writer):
        writer.execute("BEGIN IMMEDIATE")
        answer = pool.submit(call_prefect, url, **request)
        wait([answer], timeout=1)
    assert answer.result().status_code == httpx.codes.CREATED


def test_request_that_opens_two_sessions_does_not_wait_for_itself(services: Services) -> None:
    queues = "work_pools/quorumlab/queues"
    services.ask("POST", queues, {"name": "paused"}).raise_for_status()
    answer = services.ask("PATCH", f"{queues}/paused", {"is_paused": True})
    assert answer.status_code == httpx.codes.NO_CONTENT


def test_dashboard_listens_on_the_loopback_and_lets_no_foreign_page_in(services: Services) -> None:
    address = services.entries["dashboard"]["address"]
    upgrade = {
        "Connection": "Upgrade",
        "Upgrade": "websocket",
        "Sec-WebSocket-Version": "13",
        "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
    }
    codes = []
    for origin in (address, "http://evil.example"):
        headers = {**upgrade, "Origin": origin}
        with httpx.stream("GET", f"{address}/_stcore/stream", headers=headers) as reply:
            codes.append(reply.status_code)
    assert codes == [httpx.codes.SWITCHING_PROTOCOLS, httpx.codes.FORBIDDEN]


def test_dashboard_answers_health_and_links_to_the_form(services: Services) -> None:
    address = services.entries["dashboard"]["address"]
    health = httpx.get(f"{address}/health")
    assert health.json() == {"ok": True, "components": {"ledger": "ok"}}
    assert httpx.get(f"{address}/ready").json() == {"ready": True}
    form, _ = links(services.program.workspace)
    number = services.ask("GET", "deployments/name/sweep/sweep").json()["id"]
    assert str(form).endswith(f"/deployments/deployment/{number}/run")


def test_experiment_is_shown_by_prefect_and_mlflow(services: Services) -> None:
    small = ("experiment.name=shown", "simulation={nodes: 6, steps: 4}", "experiment.replicates=2")
    done = services.program.run("run", *small, "executor=inline", "output.plots=false")
    assert done.returncode == 0, done.stderr
    named = {"flow_runs": {"name": {"any_": ["shown"]}}}
    (run,) = services.ask("POST", "flow_runs/filter", named).json()
    assert run["state"]["type"] == "COMPLETED"
    mlflow = f"{services.entries['MLflow']['address']}/api/2.0/mlflow"
    experiments = httpx.post(f"{mlflow}/experiments/search", json={"max_results": 10}).json()
    wanted = {
        "experiment_ids": [found["experiment_id"] for found in experiments["experiments"]],
        "filter": "tags.`quorumlab.experiment` = 'shown'",
    }
    runs = httpx.post(f"{mlflow}/runs/search", json=wanted).json()["runs"]
    assert len(runs) == 1 + 1, "one for the point and one for the experiment"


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
    monkeypatch.setattr(processes, "STOP_SECONDS", 0)
    monkeypatch.setenv("QUORUMLAB_SERVICE_LOG", "our.log" if is_ours else "other.log")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "start_new_session": True}
    script = "(echo ready; read line; echo $line) <&0 &"
    with subprocess.Popen(["bash", "-c", script], text=True, **pipes) as leader:
        leader.stdout.readline()
        leader.wait()
        processes.stop([processes.Service("worker", leader.pid, 1.0, "", "", "our.log")])
        assert leader.communicate("alive\n")[0] == ("" if is_ours else "alive\n")
