"""Every link leads to the experiment that it was made for, also after its name has been used again.

Three experiments are named `depot` in turn. The pages tell them apart by their numbers of runs.
"""

import re
from pathlib import Path
from typing import NamedTuple

import pytest
from playwright.sync_api import expect

from tests.support.browser.dashboard_pages import Dashboard
from tests.support.browser.fixtures import serve
from tests.support.browser.prefect_pages import log_in, open_answer
from tests.support.commands.program import Program
from tests.support.services.workspace_services import Services

pytestmark = pytest.mark.timeout(1500)
MODEL = """\
import random, time

def simulate(interval=5, seed=0):
    time.sleep(0.4)
    return {"stock": 50 / interval + random.Random(seed).random()}
"""
STUDY = """\
# @package _global_
model: depot.py:simulate
experiment: {name: depot, replicates: 4}
points:
  grid: ["parameters.interval=31,32"]
"""
QUICK = ("executor=inline", "validation=off")
DATED = re.compile(r"depot-\d{4}-\d\d-\d\d")


class Started(NamedTuple):
    """An experiment that a flow run has made."""

    flow_run: str
    intervals: tuple[int, int]
    finished: str
    printed: str
    """The log of the flow run, or the output of the command."""


def start_form(services, run_name, intervals, replicates):
    parameters = {"interval": intervals, "replicates": replicates}
    return services.trigger("study-form/stock", parameters, name=run_name)


def from_form(services, run_name, intervals, replicates):
    triggered = start_form(services, run_name, intervals, replicates)
    state, message = services.end_of(triggered)
    assert state == "COMPLETED", message
    flow_run = triggered.json()["id"]
    logs = services.ask("POST", "logs/filter", {"logs": {"flow_run_id": {"any_": [flow_run]}}})
    printed = "\n".join(line["message"] for line in logs.json())
    return Started(
        flow_run, intervals, f"{2 * replicates} of {2 * replicates} runs finished", printed
    )


def from_terminal(services):
    done = services.program.run("run", "+study=stock", *QUICK)
    assert done.returncode == 0, done.stderr
    flow_run = re.search(r"/runs/flow-run/([\w-]+)", done.stdout)[1]
    return Started(flow_run, (31, 32), "8 of 8 runs finished", done.stdout)


@pytest.fixture(scope="module")
def project(chromium, tmp_path_factory):
    """Yield the services, and the two experiments that lost the name."""
    del chromium  # without it nothing is run
    variables = {"QUORUMLAB_OVERRIDES": " ".join(QUICK)}
    program = Program(tmp_path_factory.mktemp("depot"), variables)
    (program.folder / "conf/study").mkdir(parents=True)
    for name, text in {"depot.py": MODEL, "conf/study/stock.yaml": STUDY}.items():
        (program.folder / name).write_text(text)
    for served in serve(program):
        services = Services(served, ())
        earlier = [from_form(services, "First try", (11, 12), 3), from_terminal(services)]
        from_form(services, "Third try", (51, 52), 5)
        yield services, earlier


class Visitor:
    """A browser that is logged in to the three services."""

    def __init__(self, page, services):
        self.page = page
        self.prefect = services.entries["Prefect"]["address"].removesuffix("/api")
        self.dashboard = Dashboard(page, services.link("dashboard"))
        page.request.get(services.link("MLflow"))
        log_in(page, self.prefect, ":".join(services.password))

    def address(self, text):
        """Return where a link of the current page leads."""
        return self.page.get_by_role("link", name=text).first.evaluate("link => link.href")

    def open(self, address):
        self.page.goto("about:blank")  # MLflow's addresses differ only in their fragments
        self.page.goto(address)

    def check_report(self, address, started):
        self.open(address)
        expect(self.page.get_by_text(started.finished)).to_be_visible()
        expect(self.page.get_by_role("combobox", name="Experiment")).to_have_value(DATED)
        cell = self.dashboard.report.get_by_text(str(started.intervals[0]), exact=True)
        expect(cell.first).to_be_attached()

    def check_flow_run(self, address, started):
        self.open(address)
        expect(self.page).to_have_url(re.compile(started.flow_run))
        open_answer(self.page)
        expect(self.page.get_by_text(started.finished).first).to_be_visible()

    def check_mlflow_run(self, address, started):
        self.open(address)
        expect(self.page.get_by_text(started.finished).first).to_be_attached()

    def check_mlflow_list(self, address):
        self.open(address)
        expect(self.page.get_by_role("link", name=re.compile("^depot"))).to_have_text([DATED])

    def check_mlflow_comparison(self, address, started):
        self.open(address)
        for interval in started.intervals:
            expect(
                self.page.get_by_text(f"grid_interval-{interval}", exact=True).first
            ).to_be_attached()


def test_links_of_a_form_lead_to_its_experiment(project, page):
    services, (of_form, _) = project
    visitor = Visitor(page, services)

    report, listed = re.findall(r"(?m)^(?:Results so far|MLflow): (http\S+)", of_form.printed)
    visitor.check_report(report, of_form)
    in_prefect, in_mlflow = visitor.address("In Prefect"), visitor.address("In MLflow")
    visitor.check_flow_run(in_prefect, of_form)
    assert visitor.address("Report") == report
    assert visitor.address("All points in MLflow") == in_mlflow
    visitor.check_mlflow_comparison(visitor.address("Points side by side"), of_form)
    visitor.check_mlflow_run(in_mlflow, of_form)
    assert (visitor.address("Report"), visitor.address("Prefect")) == (report, in_prefect)
    visitor.check_mlflow_comparison(visitor.address("Compare the 2 points"), of_form)
    assert "experimentSearchFilter=stock" in listed, "the study's first experiment has no list yet"


def test_links_of_a_command_lead_to_its_experiment(project, page):
    services, (_, of_command) = project
    visitor = Visitor(page, services)

    live, listed, report, in_mlflow, in_prefect = re.findall(
        r"(?m)^(?:live|dashboard|MLflow|Prefect) +(http\S+)", of_command.printed
    )
    assert live == report
    visitor.check_report(report, of_command)
    visitor.check_mlflow_list(listed)
    visitor.check_mlflow_run(in_mlflow, of_command)
    visitor.check_flow_run(in_prefect, of_command)

    visitor.dashboard.open("Experiments")
    links = page.get_by_role("link", name="Report", exact=True)
    expect(links.nth(2)).to_be_visible()
    assert links.nth(-2).evaluate("link => link.href") == report


def test_sidebar_and_reload_keep_a_comparison(project, page):
    services, (of_form, _) = project
    dashboard = Dashboard(page, services.link("dashboard"))
    first = re.search(r"live\?(experiment=\w+)", of_form.printed)[1]
    page.goto(f"{dashboard.address}/compare?{first}&experiment=depot")
    chosen = page.get_by_test_id("stMultiSelect")
    expect(chosen).to_contain_text(DATED)
    expect(page).to_have_url(re.compile(rf"\?{first}&experiment=[0-9a-f]{{12}}$"))
    address, names = page.url, chosen.inner_text()
    sidebar = page.get_by_test_id("stSidebarNav")
    sidebar.get_by_role("link", name="Live").click()
    expect(page.get_by_text(of_form.finished)).to_be_visible()
    sidebar.get_by_role("link", name="Compare").click()
    expect(page).to_have_url(address)
    page.reload()
    expect(chosen).to_have_text(names, use_inner_text=True)


def test_live_follows_an_extension_and_downloads_what_it_shows(project, page):
    services, _ = project
    dashboard = Dashboard(page, services.link("dashboard"))
    page.goto(f"{dashboard.address}/live?experiment=depot")
    expect(page.get_by_text("10 of 10 runs finished")).to_be_visible()
    page.get_by_text("Runs", exact=True).click()
    table = page.get_by_test_id("stDataFrame").locator("table")
    expect(table).to_have_attribute("aria-rowcount", "11")

    extension = start_form(services, "More runs", (51, 52), 400).json()["id"]
    expect(page.get_by_text(re.compile(r"\b(?!10 )\d{2,3} of 800 runs finished"))).to_be_visible()
    expect(table).to_have_attribute("aria-rowcount", "801")
    expect(page.get_by_role("link", name="In Prefect")).to_have_attribute(
        "href", re.compile(extension)
    )
    cancelling = {"state": {"type": "CANCELLING", "name": "Cancelling"}}
    services.ask("POST", f"flow_runs/{extension}/set_state", cancelling).raise_for_status()
    progress = page.get_by_text("To continue: quorumlab resume depot")
    expect(progress).to_be_visible()
    n_finished = re.search(r"(\d+) of 800", progress.inner_text())[1]
    expect(dashboard.report.get_by_text(f"{n_finished} of 800").first).to_be_attached()
    dashboard.wait_until_idle()
    with page.expect_download() as download:
        page.get_by_role("button", name="Download the report").click()
    shown = page.locator("iframe").get_attribute("srcdoc").replace("about:srcdoc#", "#")
    assert Path(download.value.path()).read_text("utf-8") in shown
    assert f"{n_finished} of 800" in Path(download.value.path()).read_text("utf-8")

    # An open page stays with its experiment when another one takes the name.
    from_form(services, "Fifth try", (71, 72), 2)
    expect(page.get_by_role("combobox", name="Experiment")).to_have_value(DATED)
    expect(page.get_by_text(f"{n_finished} of 800 runs finished")).to_be_visible()
