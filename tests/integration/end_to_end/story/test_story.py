"""docs/tutorial/your-project.md from the wheel. The steps share a project, and each also runs alone.

With QUORUMLAB_SCREENSHOTS=1 it takes the tutorial's pictures.
"""

import json
import re
import subprocess
import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import httpx
import pytest
from mlflow import MlflowClient
from playwright.sync_api import expect

from tests.support.browser.dashboard_pages import Dashboard
from tests.support.browser.prefect_pages import Form, artifacts_of, log_in, open_answer
from tests.support.commands.inline import call
from tests.support.commands.program import PATIENCE_SECONDS
from tests.support.docs.pages import ROOT, assert_output_is_shown, blocks_of
from tests.support.services.workspace_services import ENDS
from tests.support.surface.services import lost_in_deployments, lost_in_flow_run, lost_in_mlflow

pytestmark = pytest.mark.timeout(900)
TUTORIAL = ROOT / "docs" / "tutorial" / "your-project.md"
QUICK = ("orchestrator=none", "output.plots=false", "executor=inline", "check_seed=false")
GREEN = "rgb(26, 127, 55)"
TWO_NIGHTS = """
from pathlib import Path
from quorumlab.flows.study import study
study("example")
Path("data/growth.csv").write_text("season,rate\\nall,0.9\\n")
study("example")
"""


def run(project, *argv):
    done = project.run(*argv)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def save(project, name):
    """Save a file that the tutorial shows."""
    (text,) = (block.text for block in blocks_of(TUTORIAL) if block.file == name)
    (project.folder / name).write_text(text + "\n")


def test_study_and_sweep_give_verdicts(project):
    assert_output_is_shown(TUTORIAL, run(project, "run", "+study=example"))
    save(project, "conf/study/fleet.yaml")
    output = run(project, "run", "+study=fleet", *QUICK, "tracking=off", "validation=off")
    assert "falls with boats" in output


def test_form_of_the_model_gives_a_verdict(services, page, picture):
    prefect = services.entries["Prefect"]["address"].removesuffix("/api")
    log_in(page, prefect, ":".join(services.password))
    form = Form(page, "fishery")
    expect(form.field("boats").get_by_role("spinbutton")).to_have_value("20")
    form.run_name.fill("Two quotas")
    form.sweep("quota", 10, 4)
    picture("model_form")
    flow_run = form.start()
    page.goto("about:blank")  # Prefect's page would keep a processor busy
    assert ended(services, {"id": {"any_": [flow_run]}})["state_name"] == "Completed"
    page.goto(f"{prefect}/v2/runs/flow-run/{flow_run}")
    expect(artifacts_of(page)).to_contain_text("Answer")
    picture("flow_run")
    open_answer(page)
    expect(page.get_by_text("quota 4 is better").first).to_be_visible()
    expect(page.get_by_role("link", name="All points in MLflow")).to_be_visible()
    picture("answer")
    page.goto("about:blank")  # or a request of Prefect's page would count as the dashboard's
    # The login to Prefect counts for the dashboard too.
    dashboard = Dashboard(page, services.entries["dashboard"]["address"])
    page.goto(f"{dashboard.address}/live?experiment=Two-quotas")
    expect(page.get_by_text("60 of 60 runs finished")).to_be_visible()
    assert dashboard.foreign == []
    deployments = {
        d["name"]: d["id"] for d in services.ask("POST", "deployments/filter", {}).json()
    }
    assert len(deployments) <= 10, "they fit Prefect's first page"
    link = page.get_by_role("link", name="New experiment").get_attribute("href")
    assert link.endswith(f"/{deployments['fishery']}/run")
    assert "Two-quotas: finished" in run(services.program, "status", "Two quotas")
    post = partial(services.ask, "POST")
    assert lost_in_deployments(post, "project") == []
    assert lost_in_flow_run(post, flow_run, "form") == []
    assert (
        post("flow_runs/count", {"flow_runs": {"parent_flow_run_id": {"any_": [flow_run]}}}).json()
        == 0
    )


@pytest.mark.nightly
def test_schedule_names_the_changed_file_and_what_got_worse(project, services, page):
    deployments = services.ask("POST", "deployments/filter", {}).json()
    assert [each["name"] for each in deployments if each["schedules"]] == []
    data = project.folder / "data/growth.csv"
    original = data.read_bytes()
    try:
        first_nights(services)
        save(project, "data/growth.csv")
        flow_run = next_night(services)
    finally:
        data.write_bytes(original)
    state = flow_run["state"]
    assert state["type"] == "FAILED"
    assert "data/growth.csv changed" in state["message"]
    verdict = services.ask("GET", "artifacts/regression/latest").json()["data"]
    assert "is worse than before at" in verdict
    assert "| point | quota | metric | before | now |" in verdict
    night = state["message"].split()[-1]
    assert flow_run["name"].endswith(f"({night})")
    assert (
        f"{night}: finished"
        in call("status", flow_run["name"], "--workspace", str(project.workspace)).out
    )
    read_first_screens(services, page)
    report = (project.workspace / "experiments" / night / "report.html").read_text()
    assert report.index(f"{night}: worse") < report.index("<header>")
    client = MlflowClient(services.mlflow)
    group = client.get_experiment_by_name("example").experiment_id
    (worse,) = client.search_runs([group], "tags.regression = 'worse'")
    assert worse.info.status == "FAILED"
    assert worse.data.tags["mlflow.note.content"].startswith("**Worse.** Since ")
    assert night in run(project, "accept", night)
    in_prefect = services.ask("GET", f"flow_runs/{flow_run['id']}").json()
    assert (in_prefect["state_type"], in_prefect["name"]) == ("COMPLETED", night)
    of_run = {"artifacts": {"flow_run_id": {"any_": [flow_run["id"]]}}}
    shown = services.ask("POST", "artifacts/filter", of_run).text
    assert f"{night}: accepted" in shown
    assert f"{night}: worse" not in shown
    with httpx.Client(base_url=f"{services.mlflow}/api/2.0/mlflow", timeout=60) as mlflow:
        group = mlflow.get("experiments/get-by-name?experiment_name=example").json()["experiment"]
        question = {
            "experiment_ids": [group["experiment_id"]],
            "filter": "tags.regression = 'accepted'",
        }
        (accepted,) = mlflow.post("runs/search", json=question).json()["runs"]
    assert "data/growth.csv changed" in str(accepted["data"]["tags"])
    assert (accepted["info"]["status"], accepted["info"]["run_name"]) == ("FINISHED", night)
    assert "Worse" not in client.get_run(worse.info.run_id).data.tags["mlflow.note.content"]
    assert lost_in_mlflow(MlflowClient(services.mlflow), "night") == []
    assert lost_in_flow_run(partial(services.ask, "POST"), flow_run["id"], "night") == []


@pytest.mark.nightly
def test_mlflow_compares_two_experiments_and_keeps_what_was_added(project, services, page):
    def strict_point(name, *overrides):
        settings = (f"experiment.name={name}", "validation=off", *QUICK, *overrides)
        run(project, "run", "+study=example", *settings)
        group = client.get_experiment_by_name("example").experiment_id
        wanted = f"tags.`quorumlab.experiment` = '{name}' AND run_name = 'strict'"
        (found,) = client.search_runs([group], wanted)
        return found.info

    client = MlflowClient(services.mlflow)
    small, large = strict_point("small"), strict_point("large", "parameters.boats=30")
    client.set_tag(small.run_id, "decision", "adopted")
    client.log_text(small.run_id, "Agreed.", "minutes.txt")
    small = strict_point("small", "experiment.replicates=32")
    assert Path(client.download_artifacts(small.run_id, "minutes.txt")).read_text() == "Agreed."
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=project.folder, text=True)
    assert client.get_run(small.run_id).data.tags["mlflow.source.git.commit"] == commit.strip()
    assert lost_in_mlflow(client, "study") == []
    runs, groups = json.dumps([small.run_id, large.run_id]), json.dumps([small.experiment_id])
    page.goto(f"{services.link('MLflow')}#/compare-runs?runs={runs}&experiments={groups}")
    for row in ("boats 20 30", "quota 4.0 4.0", "decision adopted", commit.strip()):
        expect(page.get_by_role("row", name=row)).to_be_attached()


def read_first_screens(services, page):
    """Expect a laptop to show what is worse and what has changed, with both numbers, without scrolling."""

    def expect_on_screen(within, pattern):
        expect(within.get_by_text(re.compile(pattern)).first).to_be_in_viewport(ratio=0.99)

    page.set_viewport_size({"width": 1280, "height": 800})
    prefect = services.entries["Prefect"]["address"].removesuffix("/api")
    log_in(page, prefect, ":".join(services.password))
    client = MlflowClient(services.mlflow)
    group = client.get_experiment_by_name("example").experiment_id
    nights = {}
    for word, verdict in (("Worse", "worse"), ("Changed", "better")):
        (logged,) = client.search_runs([group], f"tags.regression = '{word.lower()}'")
        night = logged.data.tags["quorumlab.experiment"]
        title = rf"^{word}: (stock.*?) ([\d,.]+) → ([\d,.]+) t.* \({night}\)$"
        metric, was, now = re.match(title, logged.info.run_name).groups()
        assert (float(now.replace(",", "")) < float(was.replace(",", ""))) == (word == "Worse")
        nights[word] = night, f"{metric} is {verdict} than .*: {now} t vs {was} t"
        wanted = {"flow_runs": {"name": {"like_": f"{word}: "}}}
        (flow_run,) = services.ask("POST", "flow_runs/filter", wanted).json()
        page.goto(f"{prefect}/v2/runs/flow-run/{flow_run['id']}")
        expect_on_screen(page, title)
        page.goto(f"{services.link('MLflow')}#/experiments/{group}/runs/{logged.info.run_id}")
        expect_on_screen(page, title)
    dashboard = Dashboard(page, services.entries["dashboard"]["address"])
    page.goto(dashboard.address)
    expect_on_screen(page.get_by_test_id("stAlertContentError"), f"Worse.*{nights['Worse'][1]}")
    expect_on_screen(
        page.get_by_test_id("stAlertContentWarning"), f"Changed.*{nights['Changed'][1]}"
    )
    page.goto("about:blank")
    for word, (night, sentence) in nights.items():
        page.goto((services.program.workspace / "experiments" / night / "report.html").as_uri())
        expect_on_screen(page, f"{night}: {word.lower()}")
        expect_on_screen(page, sentence)
        expect(page.locator("#night")).not_to_have_css("border-left-color", GREEN)


def first_nights(services):
    """Run a reference, and a night with faster growth. Calls take far less time than a worker's start."""
    project = services.program
    variables = project.environment | {
        "PREFECT_API_URL": services.entries["Prefect"]["address"],
        "PREFECT_API_AUTH_STRING": ":".join(services.password),
        "QUORUMLAB_OVERRIDES": "output.plots=false validation=off executor=inline",
    }
    python = replace(project, command=project.command.with_name("python"), environment=variables)
    run(python, "-c", TWO_NIGHTS)


def next_night(services):
    """Add a schedule for a moment from now, and return the flow run that it starts."""
    deployment = services.ask("GET", "deployments/name/study/nightly-example").json()
    path, now = f"deployments/{deployment['id']}", datetime.now(UTC)
    daily = {"interval": 86_400, "anchor_date": (now + timedelta(seconds=3)).isoformat()}
    services.ask("POST", f"{path}/schedules", [{"schedule": daily}]).raise_for_status()
    services.ask("POST", f"{path}/schedule", {"start_time": now.isoformat()}).raise_for_status()
    found = ended(
        services,
        {
            "deployment_id": {"any_": [deployment["id"]]},
            "expected_start_time": {"after_": now.isoformat()},
        },
    )
    assert found["created_by"]["type"] == "SCHEDULE"
    return found


def ended(services, wanted):
    """Wait for a flow run to end, and return it."""
    question = {"flow_runs": wanted | {"state": {"type": {"any_": sorted(ENDS)}}}}
    end = time.monotonic() + PATIENCE_SECONDS
    while not (found := services.ask("POST", "flow_runs/filter", question).json()):
        assert time.monotonic() < end
        time.sleep(2)
    return found[0]
