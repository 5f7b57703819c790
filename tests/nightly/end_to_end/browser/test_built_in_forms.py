"""The wheel in an empty environment and folder: the quick start, `up`, a form, `down`.

With QUORUMLAB_SCREENSHOTS=1 it takes a picture of docs/guides/services.md.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from quorumlab.tasks.services.service_processes import DASHBOARD, PREFECT, address_of, password_of
from tests.support.browser.dashboard_pages import TITLES, Dashboard
from tests.support.browser.fixtures import serve
from tests.support.browser.prefect_pages import Form, log_in, open_answer
from tests.support.commands.installed import install
from tests.support.commands.program import Program
from tests.support.services.workspace_services import Services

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
    fill_in(form, page)
    form.submit()
    expect(form.field("adversary_shares").locator("input:out-of-range")).to_have_value("1.5")
    form.change_last("adversary_shares", 0.2)
    form.change_last("nodes", 20)
    page.goto(f"{prefect}/v2/runs/flow-run/{form.start()}")
    expect(page.get_by_text("Completed", exact=True).first).to_be_visible()
    open_answer(page)
    expect(page.get_by_role("img", name="The answer as a chart")).to_be_visible()
    for share in ("0.1", "0.2"):
        row = page.get_by_role("row").filter(has=page.get_by_text(share, exact=True))
        expect(row.get_by_text(re.compile(r"^0\.\d{3} ± 0\.\d{3}$")).first).to_be_visible()
    expect(page.get_by_role("link", name="All points in MLflow")).to_be_visible()
    runs = f"SELECT count(*) FROM experimentrun WHERE experiment = '{NAME}'"
    assert services.query(runs) == [(6,)]


def fill_in(form: Form, page: Page) -> None:
    """Ask for a small sweep, with a share and a size that are too large."""
    expect(page.get_by_text("Property is type")).to_have_count(0)
    form.run_name.fill(NAME)
    form.choose("adversaries", "poisoner")
    form.add("adversary_shares", 0.1, 1.5)
    form.add("nodes", 10_001)
    form.write("steps", 40)
    form.write("replicates", 3)
    form.choose("executor", "inline")


def test_dashboard_shows_the_workspace(services: Program, page: Page) -> None:
    dashboard = Dashboard(page, Services(services, ()).link(DASHBOARD))
    for title in TITLES:
        dashboard.open(title)
    page.goto(
        f"{dashboard.address}/live?experiment=quickstart"
    )  # the newest may be a scheduled one
    expect(page.get_by_text("40 of 40 runs finished")).to_be_visible()
    assert dashboard.foreign == []
