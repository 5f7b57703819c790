"""Start a study from its form, watch it, cancel it, continue it, and read a worse night.

With QUORUMLAB_SCREENSHOTS=1 it takes pictures of docs/guides/services.md.
"""

import re
import time

import pytest
from playwright.sync_api import expect

from tests.support.browser.dashboard_pages import Dashboard
from tests.support.browser.fixtures import serve
from tests.support.browser.prefect_pages import Form, log_in, open_answer
from tests.support.commands.program import PATIENCE_SECONDS, Program
from tests.support.services.workspace_services import Services

pytestmark = pytest.mark.timeout(900)
MODEL = """\
import os, random, time

YIELD = 1.0

def simulate(delivery_interval=5, reorder_threshold=10, seed=0):
    time.sleep(0.5 * os.path.exists(os.environ["SLOW"]))
    noise = random.Random(seed + delivery_interval).gauss(0, 2)
    return {"stock": YIELD * (reorder_threshold + 50 / delivery_interval) + noise}
"""
STUDY = """\
# @package _global_
model: depot.py:simulate
experiment: {replicates: 10}
metrics: {stock: higher}
titles: {stock: Stock (t), delivery_interval: Delivery interval (days)}
points:
  grid: ["parameters.delivery_interval=5,10,20", "parameters.reorder_threshold=2,10"]
figures:
  stock: {x: delivery_interval, y: stock, color: reorder_threshold}
"""
SCHEDULES = """\
deployments:
  - name: nightly
    entrypoint: quorumlab.flows.study.study
    work_pool: {name: quorumlab}
    parameters: {study: stock}
"""


@pytest.fixture(scope="module")
def project(chromium, tmp_path_factory):
    del chromium  # without it nothing is run
    slow = tmp_path_factory.mktemp("switch") / "slow"
    program = Program(tmp_path_factory.mktemp("depot"), {"SLOW": str(slow)})
    (program.folder / "conf/study").mkdir(parents=True)
    files = {"depot.py": MODEL, "conf/study/stock.yaml": STUDY, "prefect.yaml": SCHEDULES}
    for name, text in files.items():
        (program.folder / name).write_text(text)
    for served in serve(program):
        yield Services(served, ()), slow


def wait_for_state(services, flow_run, wanted):
    end = time.monotonic() + PATIENCE_SECONDS
    while (found := services.ask("GET", f"flow_runs/{flow_run}").json())["state_type"] != wanted:
        assert time.monotonic() < end, found["state"]
        time.sleep(1)
    return found


def test_study_is_changed_watched_cancelled_and_continued(project, page, picture):
    services, slow = project
    slow.touch()
    prefect = services.entries["Prefect"]["address"].removesuffix("/api")
    log_in(page, prefect, ":".join(services.password))
    form = Form(page, "stock")
    form.run_name.fill("Longer intervals")
    form.change_last("delivery_interval", 40)
    form.write("replicates", 100)
    picture("study_form")
    flow_run = form.start()
    page.goto("about:blank")
    folder = services.program.workspace / "experiments" / "Longer-intervals"
    end = time.monotonic() + PATIENCE_SECONDS
    while not folder.exists():
        assert time.monotonic() < end
        time.sleep(1)

    dashboard = Dashboard(page, services.link("dashboard"))
    page.goto(f"{dashboard.address}/live?experiment=Longer-intervals")
    report = dashboard.report
    expect(report.get_by_text("Provisional answer")).to_be_visible()
    expect(report.get_by_text("stock falls with delivery_interval").first).to_be_visible()
    figure = report.get_by_role("img", name="Stock (t) against")
    expect(figure).not_to_have_attribute("src", figure.get_attribute("src"))
    expect(page.get_by_text(re.compile("about .* left"))).to_be_visible()
    expect(report.get_by_role("row", name=re.compile("^40 2 ")).first).to_be_attached()
    picture("live")

    page.goto(f"{prefect}/v2/runs/flow-run/{flow_run}")
    cancelling = {"state": {"type": "CANCELLING", "name": "Cancelling"}}
    services.ask("POST", f"flow_runs/{flow_run}/set_state", cancelling).raise_for_status()
    wait_for_state(services, flow_run, "CANCELLED")
    logs = services.ask("POST", "logs/filter", {"logs": {"flow_run_id": {"any_": [flow_run]}}})
    assert "Crash" not in logs.text
    n_kept = re.search(r"(\d+) of 600 runs are finished and kept", logs.text)[1]
    page.reload()
    open_answer(page)
    expect(page.get_by_role("heading", name="Provisional: How do")).to_be_in_viewport()
    expect(page.get_by_role("listitem").filter(has_text="stock falls").first).to_be_in_viewport()
    expect(page.get_by_role("link", name="Report")).to_be_visible()

    slow.unlink()
    retry = {"state": {"type": "SCHEDULED", "name": "AwaitingRetry"}, "force": True}
    services.ask("POST", f"flow_runs/{flow_run}/set_state", retry).raise_for_status()
    wait_for_state(services, flow_run, "COMPLETED")
    page.goto(f"{prefect}/v2/runs/flow-run/{flow_run}")
    open_answer(page)
    expect(page.get_by_text(f"600 of 600 runs finished, {n_kept} reused").first).to_be_visible()
    expect(page.get_by_role("columnheader", name="reorder_threshold")).to_be_attached()
    expect(page.get_by_text("too few replicates")).to_have_count(0)


def test_worse_night_leads_its_pages(project, page, picture):
    services, slow = project
    slow.unlink(missing_ok=True)
    deployment = services.ask("GET", "deployments/name/study/nightly").json()["id"]

    def night():
        started = services.ask("POST", f"deployments/{deployment}/create_flow_run", {}).json()
        ended = wait_for_state(services, started["id"], "COMPLETED")
        return ended["labels"]["quorumlab.experiment"]

    night()
    (services.program.folder / "depot.py").write_text(MODEL.replace("YIELD = 1.0", "YIELD = 0.8"))
    name = night()
    dashboard = Dashboard(page, services.link("dashboard"))
    dashboard.open("Experiments")
    expect(page.get_by_text("stock is worse than before at all 6 points")).to_be_in_viewport()
    picture("experiments")
    page.goto(f"{dashboard.address}/live?experiment={name}")
    report = dashboard.report
    expect(report.get_by_role("heading", name=f"{name}: worse")).to_be_in_viewport()
    expect(report.get_by_role("img", name="by experiment")).to_be_in_viewport()
    # At 5 days and a threshold of 10, the model gives 20 before, and 16 now.
    expect(report.get_by_role("row", name=re.compile("^5 10 .* -4"))).to_be_attached()
    picture("worse")
