"""The services of `quorumlab up` answer, and are safe from others."""

from __future__ import annotations

import sqlite3
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from pathlib import Path

import httpx
import psutil
import pytest
from mlflow import MlflowClient

from quorumlab.dashboard.components import links
from quorumlab.flows.assembly.compose import compose_experiment
from tests.support.commands.inline import call, own_environment
from tests.support.commands.program import PATIENCE_SECONDS, call_prefect
from tests.support.services.timed_project import TimedProject, files_with
from tests.support.services.workspace_services import LATER, Services

pytestmark = pytest.mark.timeout(900)
NAMES = {"Prefect", "MLflow", "worker", "dashboard", "Ray"}


@pytest.mark.parametrize("name", sorted(NAMES))
def test_service_listens_on_the_loopback_alone(services: Services, name: str) -> None:
    connections = [c for p in services.processes(name) for c in p.net_connections(kind="tcp")]
    listening = {
        c.laddr.ip.removeprefix("::ffff:") for c in connections if c.status == psutil.CONN_LISTEN
    }
    assert listening == {"127.0.0.1"}


def test_prefect_asks_for_a_password_that_its_owner_alone_can_read(services: Services) -> None:
    workspace, api = services.program.workspace, services.entries["Prefect"]["address"]
    assert (workspace / "prefect.password").stat().st_mode & 0o777 == 0o600
    assert httpx.get(f"{api}/admin/version").status_code == httpx.codes.UNAUTHORIZED
    assert files_with(services.password[1], workspace / "logs") == []


def test_prefect_refuses_foreign_pages(services: Services) -> None:
    url = f"{services.entries['Prefect']['address']}/flow_runs/filter"
    refused = httpx.post(url, json={}, auth=services.password)
    assert refused.status_code == httpx.codes.FORBIDDEN
    foreign = {"Origin": "http://evil.example", "Access-Control-Request-Method": "POST"}
    answer = httpx.options(url, headers=foreign, auth=services.password)
    assert "http://evil.example" not in answer.headers.get("Access-Control-Allow-Origin", "")


def test_form_waits_for_another_writer(services: Services) -> None:
    number = services.ask("GET", "deployments/name/model/fishery").json()["id"]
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
    login = {"Authorization": f"Bearer {':'.join(services.password)}"}
    foreign = login | {"Origin": "http://evil.example"}
    anonymous = {"Origin": address}
    for own in (anonymous | login, anonymous, foreign, foreign | {"Host": "evil.example"}):
        headers = upgrade | own
        with httpx.stream("GET", f"{address}/_stcore/stream", headers=headers) as reply:
            codes.append(reply.status_code)
    assert codes == [httpx.codes.SWITCHING_PROTOCOLS, *[httpx.codes.FORBIDDEN] * 3]


@pytest.mark.parametrize(
    ("name", "request_line"),
    [
        ("MLflow", "GET /"),
        ("MLflow", "GET /api/2.0/mlflow/experiments/search?max_results=1"),
        ("MLflow", "POST /ajax-api/2.0/mlflow/runs/delete"),
        ("MLflow", "GET /api/2.0/mlflow-artifacts/artifacts"),
        ("MLflow", "GET /get-artifact"),
        ("MLflow", "POST /graphql"),
        ("dashboard", "GET /live"),
        ("dashboard", "GET /media/report.html"),
    ],
)
def test_results_need_the_password_of_the_workspace(services, name, request_line):
    method, path = request_line.split()
    answer = httpx.request(method, services.entries[name]["address"] + path)
    assert answer.status_code == httpx.codes.UNAUTHORIZED


def test_commands_log_in_to_mlflow_and_store_no_token(services, monkeypatch, tmp_path):
    (netrc := tmp_path / "netrc").write_text("default login anonymous password ada@example.org\n")
    monkeypatch.setitem(services.program.environment, "NETRC", str(netrc))
    workspace = services.program.workspace
    address = services.entries["MLflow"]["address"]
    with httpx.Client(follow_redirects=True, timeout=PATIENCE_SECONDS) as browser:
        for name in ("MLflow", "dashboard"):
            assert browser.get(services.link(name)).is_success
    small = ("+study=example", "experiment.replicates=2", "simulation.steps=5")
    quick = ("orchestrator=none", "output.plots=false", "executor=inline", "validation=off")
    server = ("tracking=mlflow_server", f"tracking.uri={address}", "tracking.prefix=served/")
    done = services.program.run("run", *small, *quick, *server, "experiment.name=served")
    assert f"{address}/#/experiments/" in done.stdout, done.stderr
    monkeypatch.setenv("MLFLOW_TRACKING_TOKEN", ":".join(services.password))
    client = MlflowClient(address)
    group = client.get_experiment_by_name("served/example").experiment_id
    (whole,) = client.search_runs([group], "run_name = 'served'")
    assert "report.html" in {file.path for file in client.list_artifacts(whole.info.run_id)}
    token = services.link("MLflow").rpartition("=")[2]
    assert token not in done.stdout + done.stderr
    assert files_with(token, workspace) == []


def test_another_project_cannot_take_over_a_running_worker(services, tmp_path, monkeypatch):
    before = services.ask("GET", "work_pools/quorumlab").json()["description"], services.entries
    monkeypatch.chdir(tmp_path)
    with own_environment():
        done = call("up", "--workspace", str(services.program.workspace))
    assert done.code == 2
    assert f"run the project in {services.program.folder}" in done.err
    assert (
        services.ask("GET", "work_pools/quorumlab").json()["description"],
        services.entries,
    ) == before


def test_dashboard_answers_health_and_links_to_the_form(services, monkeypatch):
    monkeypatch.chdir(services.program.folder)
    address = services.entries["dashboard"]["address"]
    health = httpx.get(f"{address}/health")
    assert health.json() == {"ok": True, "components": {"ledger": "ok"}}
    assert httpx.get(f"{address}/ready").json() == {"ready": True}
    form, _ = links(services.program.workspace)
    number = services.ask("GET", "deployments/name/model/fishery").json()["id"]
    assert str(form).endswith(f"/deployments/deployment/{number}/run")


def test_shared_ray_has_a_token_and_keeps_no_variable_of_a_command(
    services: Services, tmp_path: Path
) -> None:
    workspace, secret = services.program.workspace, "a-secret-of-22-letters"
    file, parts = workspace / "ray.token", services.processes("Ray")
    token = file.read_text().strip()
    assert file.stat().st_mode & 0o777 == 0o600
    assert not any(token in word for part in parts for word in part.cmdline())
    jobs = f"{services.entries['Ray']['address']}/api/jobs/"
    assert httpx.get(jobs, timeout=PATIENCE_SECONDS).status_code == httpx.codes.UNAUTHORIZED
    project = TimedProject(tmp_path / "project", workspace, OF_COMMAND=secret)
    project.command = services.program.command
    runs = project.results(project.sweep(2, 0, "executor.num_cpus=1"), "1 Ray worker (shared")
    assert [(run["OF_COMMAND"], run["OF_SERVICE"]) for run in runs] == [(22, 0)] * 2
    shown = httpx.get(jobs, headers={"Authorization": f"Bearer {token}"}, timeout=PATIENCE_SECONDS)
    assert secret not in shown.raise_for_status().text
    logs = workspace / "logs", Path(parts[1].cwd())
    assert files_with(secret, *logs) == files_with(token, *logs) == []


def test_forms_that_share_ray_do_not_wait_for_each_other(services: Services) -> None:
    deployment = services.ask("GET", "deployments/name/study/study").json()
    assert deployment["global_concurrency_limit"]["limit"] == 4


def test_nobody_makes_a_worker_write_outside_of_its_workspace(services: Services) -> None:
    elsewhere = services.program.folder / "elsewhere"
    config, _ = compose_experiment(["profile=edge", f"workspace={elsewhere}"])
    parameters = {"config": config.model_dump(mode="json"), "points": []}
    command = {"command": f"touch {elsewhere}"}  # the worker chooses its own
    sent = services.trigger("experiment/experiment", parameters, job_variables=command)
    state, message = services.end_of(sent)
    assert state == "FAILED"
    assert str(elsewhere) in message
    assert not elsewhere.exists()
