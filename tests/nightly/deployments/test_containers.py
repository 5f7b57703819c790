"""All services of compose.yaml in real containers, with Ray and a Mesa project: `make test-containers`.

The tests share the services, and run in their order.
"""

import json
import re
import secrets
import subprocess

import httpx
import pytest
from mlflow import MlflowClient
from playwright.sync_api import expect

from tests.support.browser.dashboard_pages import Dashboard
from tests.support.browser.prefect_pages import Form, log_in
from tests.support.containers import team
from tests.support.docs.pages import ROOT
from tests.support.hosts.network import wait_until

pytestmark = pytest.mark.timeout(3600)
PREFECT, MLFLOW, DASHBOARD = (f"http://127.0.0.1:{port}" for port in (4200, 5000, 8501))
SERVERS = ("ledger=postgresql", "tracking=mlflow_server")


class Compose:
    def __init__(self, engine, folder):
        self.engine, self.project = engine, team.write_project(folder / "market")
        example = (ROOT / "deployments/compose.env.example").read_text()
        settings = {name: secrets.token_hex(32) for name in re.findall(r"(?m)^(\w+)=$", example)}
        self.prefect = team.PrefectApi(PREFECT, f"admin:{secrets.token_hex(32)}")
        settings |= {
            "PREFECT_AUTH_STRING": self.prefect.password,
            "COMPOSE_PROFILES": "ray",
            "RAY_HEAD": "ray-head:6379",
            "PROJECT_FOLDER": self.project,
            "QUORUMLAB_TAG": "test",
        }
        (folder / "compose.env").write_text("".join(f"{k}={v}\n" for k, v in settings.items()))
        self.command = [
            "docker-compose",
            *(f"--file={ROOT}/deployments/{name}.yaml" for name in ("compose", "compose.project")),
            f"--env-file={folder}/compose.env",
        ]

    def __call__(self, *arguments, check=True):
        return self.engine.run(*self.command, *arguments, check=check)

    def in_worker(self, *command):
        return self("exec", "--no-TTY", "worker", *command)

    def expect_as_by_hand(self, name):
        team.expect_as_by_hand(self.in_worker("python", "-c", team.READ, name), self.project)

    def n_finished_runs(self):
        return int(self("exec", "--no-TTY", "postgres", *team.PSQL, team.COUNT_FINISHED_RUNS))


@pytest.fixture(scope="module")
def compose(engine, tmp_path_factory):
    with engine.checking_health():
        made = Compose(engine, tmp_path_factory.mktemp("compose"))
        try:
            made("up", "--detach", "--no-build", "--pull=never")
            made("up", "--no-build", "--pull=never", "--wait", "--no-deps", "worker", "dashboard")
            made.prefect.pause_other_schedules()
            yield made
        finally:
            print(made("logs", "--tail=40", check=False))
            made("down", "--volumes", "--timeout=0", check=False)


def test_workspace_and_ledger_of_the_last_release_open(compose, tmp_path):
    """The release's code takes the place of today's in one container, and makes the ledger."""
    packed = subprocess.run(["git", "archive", "17ed33e2"], cwd=ROOT, capture_output=True)
    if packed.returncode:
        pytest.skip(f"needs the whole history: {packed.stderr.decode()}")
    (release := tmp_path / "release").mkdir()
    subprocess.run(["tar", "-x", "-C", release], input=packed.stdout, check=True)
    old = ("run", "--rm", "--no-deps", "--no-TTY", f"--volume={release}:/app:ro", "worker")
    study = ("quorumlab", "run", "+study=example", *SERVERS, "executor=inline")
    where = "import quorumlab; print(quorumlab.__file__)"  # the release must hide today's code
    assert compose.in_worker("python", "-c", where).startswith("/app/")
    compose(*old, *study, "experiment.name=old", "output.plots=false")
    # Podman's DNS pauses after a container has been removed.
    look_up = ("exec", "--no-TTY", "worker", "getent", "hosts", "postgres")
    wait_until(lambda: re.match(r"\d+\.", compose(*look_up, check=False)))
    compose.expect_as_by_hand("old")
    assert "ledger verified" in compose.in_worker("quorumlab", "verify", "old")
    assert "(0 reused)" in compose.in_worker(*study, "experiment.name=new", "output.plots=false")
    compose.expect_as_by_hand("new")


def test_sweep_from_the_form_survives_a_killed_worker_and_a_restart_of_postgresql(compose, page):
    log_in(page, PREFECT, compose.prefect.password)
    form = Form(page, "market")
    form.run_name.fill("shares")
    form.sweep("share", *team.SHARES)
    form.field("pause").get_by_role("spinbutton").fill("0.4")
    form.write("replicates", team.REPLICATES)
    flow_run = form.start()
    page.goto("about:blank")  # Prefect's page would keep a processor busy
    wait_until(compose.n_finished_runs, team.PATIENCE_SECONDS)
    compose("kill", "ray-worker")
    assert compose.n_finished_runs() < 8
    compose("restart", "--no-deps", "postgres")
    compose("up", "--detach", "--no-deps", "--no-build", "--pull=never", "ray-worker")
    compose.prefect.wait_until_ready()
    compose.prefect.expect_completed(flow_run)
    compose.expect_as_by_hand("shares")
    printed = compose.in_worker("sh", "-c", "cat /workspace/run_files/*/printed.txt")
    ray_worker = compose("exec", "--no-TTY", "ray-worker", "hostname")
    assert printed.splitlines().count(f"simulated on {ray_worker.strip()}") == 8

    client = MlflowClient(MLFLOW.replace("//", f"//{compose.prefect.password}@"))
    groups = [group.experiment_id for group in client.search_experiments()]
    found = client.search_runs(groups, "tags.`quorumlab.experiment` = 'shares'")
    points = sorted(
        (run for run in found if run.info.run_name.startswith("share-")),
        key=lambda run: run.info.run_name,
    )
    runs = json.dumps([run.info.run_id for run in points])
    group = json.dumps([points[0].info.experiment_id])
    page.goto(f"{MLFLOW}/#/compare-runs?runs={runs}&experiments={group}")
    expect(page.get_by_role("row", name="share 0.1 0.5")).to_be_attached()
    expect(page.get_by_role("link", name="Outcome/richest.mean", exact=True)).to_be_attached()
    # The plot takes the first metric that the server lists, which with PostgreSQL may be any.
    expect(page.locator("svg:visible").get_by_text("parameters.share").first).to_be_visible()


def test_worker_joins_the_new_head_after_a_restart_of_ray(compose):
    def n_living_nodes():
        nodes = ("ray", "list", "nodes", "--address=127.0.0.1:6379", "--filter=state=ALIVE")
        return compose("exec", "--no-TTY", "ray-head", *nodes, check=False).count("ALIVE")

    assert n_living_nodes() == 3
    compose("restart", "--no-deps", "ray-head")
    wait_until(lambda: n_living_nodes() == 3, team.PATIENCE_SECONDS)
    assert "is not a node of the Ray cluster" in compose("logs", "worker")
    deployment = compose.prefect.ask("GET", "deployments/name/study/nightly")
    path = f"deployments/{deployment['id']}/create_flow_run"
    compose.prefect.expect_completed(compose.prefect.ask("POST", path, {})["id"])
    printed = compose.in_worker(
        "quorumlab",
        "run",
        "+study=example",
        *SERVERS,
        "executor=ray_cluster",
        "executor.address=ray-head:6379",
        "experiment.seed=99",
        "output.plots=false",
    )
    assert "8 of 8 runs finished (0 reused)" in printed


def test_schedule_fires(compose):
    flow_run = compose.prefect.next_night()
    assert flow_run["created_by"]["type"] == "SCHEDULE"
    compose.prefect.expect_completed(flow_run["id"])


def test_dashboard_reads_the_ledger(compose, page):
    assert [httpx.get(server).status_code for server in (MLFLOW, DASHBOARD)] == [401, 401]
    page.goto(DASHBOARD)
    page.get_by_label("Password").fill(compose.prefect.password)
    with page.expect_navigation():
        page.get_by_role("button", name="Log in").click()
    dashboard = Dashboard(page, DASHBOARD)
    page.goto(f"{DASHBOARD}/live?experiment=shares")
    expect(dashboard.page.get_by_text("8 of 8 runs finished")).to_be_visible()
