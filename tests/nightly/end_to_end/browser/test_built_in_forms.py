"""The wheel in an empty environment and folder: the quick start, `up`, a form, `down`.

With QUORUMLAB_SCREENSHOTS=1 it takes the pictures of docs/guides/services.md.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from quorumlab.flows.services.processes import DASHBOARD, PREFECT, address_of, password_of
from tests.support.browser.dashboard_pages import TITLES, Dashboard
from tests.support.browser.fixtures import serve
from tests.support.browser.prefect_pages import Form, artifacts_of, log_in, open_artifact
from tests.support.commands.installed import install
from tests.support.commands.program import Program

NAME = "poisoners"
Picture = Callable[[str], None]


@pytest.fixture(scope="module")
def full(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Program]:
    """Return `quorumlab[all]` after the quick start."""
    program = install(wheel, tmp_path_factory.mktemp("full"), "all")
    done = program.run("run", "+study=quickstart", "experiment.name=quickstart")
    assert done.returncode == 0, done.stderr
    yield program
    program.stop_all()


@pytest.fixture(scope="module")
def services(chromium: str, full: Program) -> Iterator[Program]:
    yield from serve(full)


def test_quick_start_finishes_and_is_published(full: Program) -> None:
    folder = full.workspace / "experiments" / "quickstart"
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["counts"]["finished"] == 40
    assert summary["validation"]["success"]
    assert all(point["mlflow_run_id"] for point in summary["points"])
    assert (folder / "report.html").is_file()


def test_sweep_from_a_form_to_its_results(services: Program, page: Page, picture: Picture) -> None:
    prefect = str(address_of(services.workspace, PREFECT)).removesuffix("/api")
    log_in(page, prefect, str(password_of(services.workspace)))
    expect(page.get_by_role("link", name="quickstart", exact=True).first).to_be_visible()
    picture("deployments")
    form = Form(page, "sweep")
    fill_in(form, page, picture)
    form.submit()
    expect(form.field("adversary_shares")).to_contain_text("1.5 is greater than the maximum")
    form.field("adversaries").evaluate("element => element.scrollIntoView()")
    picture("refused")
    form.change_last("adversary_shares", 0.2)
    form.change_last("nodes", 20)
    page.goto(f"{prefect}/runs/flow-run/{form.start()}")
    expect(page.get_by_text("Completed", exact=True).first).to_be_visible()
    expect(artifacts_of(page).filter(has_text="summary")).to_be_visible()
    picture("completed")
    open_artifact(page, "results")
    row = page.get_by_role("row").filter(has=page.get_by_text("f1", exact=True))
    expect(row.get_by_text(re.compile(r"^0\.\d{3} ± 0\.\d{3}$"))).to_have_count(2)
    picture("results")
    page.go_back()
    open_artifact(page, "summary")
    expect(page.get_by_role("link", name="All points in MLflow")).to_be_visible()
    picture("summary")
    runs = f"SELECT count(*) FROM experimentrun WHERE experiment = '{NAME}'"
    assert services.query(runs) == [(6,)]


def fill_in(form: Form, page: Page, picture: Picture) -> None:
    """Ask for a small sweep, with a share and a size that are too large."""
    page.get_by_role("textbox").first.fill(NAME)  # of the flow run
    form.write("name", NAME)
    picture("form")
    form.open_choices("adversaries")
    form.choose("poisoner")
    picture("choices")
    form.close_choices()
    form.add("adversary_shares", 0.1, 1.5)
    form.add("nodes", 10_001)
    form.write("steps", 40)
    form.write("replicates", 3)
    form.field("executor").get_by_role("button", name="str", exact=True).click()
    form.open_choices("executor")
    form.choose("inline")


def test_dashboard_shows_the_workspace(services: Program, page: Page) -> None:
    dashboard = Dashboard(page, str(address_of(services.workspace, DASHBOARD)))
    for title in TITLES:
        dashboard.open(title)
    page.goto(f"{dashboard.address}/?experiment=quickstart")  # the newest may be a scheduled one
    expect(dashboard.tile("Runs finished")).to_contain_text("40")
    assert dashboard.foreign == []
