"""The dashboard on every screen, while an experiment runs, and when its ledger goes away.

With QUORUMLAB_SCREENSHOTS=1 it takes the pictures of docs/guides/services.md.
"""

from __future__ import annotations

import re
import signal
from collections.abc import Callable, Iterator
from itertools import combinations

import psutil
import pytest
from playwright.sync_api import Page, expect

from tests.support.browser.dashboard_pages import TITLES, Dashboard
from tests.support.commands.program import Program
from tests.support.services.dashboard import EXPERIMENT, NAME, STEPS, served

pytestmark = pytest.mark.timeout(900)
BENCHMARK = ("--agents", "20", "--steps", "20")
LONG = (
    "experiment.name=long",
    "experiment.replicates=400",
    "simulation.nodes=60",
    "simulation.steps=200",
    "checkpoint.every=5",
    "executor=inline",
    "orchestrator=none",
    "tracking=off",
)
Picture = Callable[[str], None]


@pytest.fixture(scope="module")
def program(chromium: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Program]:
    """Return a workspace with a finished experiment and two benchmarks."""
    del chromium  # without it nothing is run
    made = Program(tmp_path_factory.mktemp("dashboard"))
    for argv in (("run", *EXPERIMENT), ("benchmark", *BENCHMARK), ("benchmark", *BENCHMARK)):
        done = made.run(*argv)
        assert done.returncode == 0, done.stderr
    yield made
    made.stop_all()


@pytest.fixture(scope="module")
def address(program: Program) -> Iterator[str]:
    with served(program) as found:
        yield found


@pytest.fixture
def dashboard(page: Page, address: str) -> Dashboard:
    return Dashboard(page, address)


@pytest.mark.parametrize("look", ["desktop", "desktop_dark", "phone", "phone_dark"])
def test_pages_fit_the_screen(dashboard: Dashboard, picture: Picture, look: str) -> None:
    for title in TITLES:
        dashboard.open(title, phone="phone" in look, dark="dark" in look)
        dashboard.grow()
        picture(f"{title.lower()}_{look}")


def test_network_plays_its_steps(dashboard: Dashboard) -> None:
    page = dashboard.page
    dashboard.open("Network")
    dashboard.slider("Step").press("Home")
    expect(page.get_by_text(re.compile("^Step 0: "))).to_be_visible()
    dashboard.slider("Seconds per step").press("Home")
    page.get_by_text("Play", exact=True).click()
    expect(page.get_by_text(f"Step {STEPS - 1}: ")).to_be_visible()


def test_sidebar_takes_the_run_from_network_to_ledger(dashboard: Dashboard) -> None:
    page = dashboard.page
    dashboard.open("Network")
    page.get_by_role("combobox", name="Run").click()
    option = page.get_by_role("option").nth(2)
    key = re.search(r"\((\w{12}),", option.inner_text())[1]
    option.click()
    expect(page).to_have_url(re.compile(f"run={key}$"))
    query = page.url.partition("?")[2]
    page.get_by_role("link", name="Ledger").click()
    expect(page).to_have_url(f"{dashboard.address}/ledger?{query}")


def test_labels_of_network_do_not_overlap_and_can_be_read_in_the_dark(dashboard: Dashboard) -> None:
    dashboard.open("Network", dark=True)
    dashboard.grow()
    labels = dashboard.page.locator(".mark-text.role-mark text")
    expect(labels.filter(has_text="proposer")).to_be_visible()
    boxes = labels.evaluate_all("all => all.map(each => each.getBoundingClientRect().toJSON())")
    for a, b in combinations(boxes, 2):
        assert min(a["right"], b["right"]) <= max(a["left"], b["left"]) or min(
            a["bottom"], b["bottom"]
        ) <= max(a["top"], b["top"])
    colour = labels.first.evaluate("attack => getComputedStyle(attack).fill")
    assert min(map(int, re.findall(r"\d+", colour))) > 200


def test_live_page_follows_an_experiment(
    dashboard: Dashboard, program: Program, picture: Picture
) -> None:
    running = program.start("run", *LONG)
    psutil.Process(running.pid).nice(10)
    program.wait_for(running, lambda: bool(program.query("SELECT 1 FROM run WHERE steps = 5")))
    dashboard.open("Live")
    dashboard.refresh_every_second()
    progress = dashboard.page.get_by_text(re.compile("runs finished"))
    expect(progress).to_contain_text("running")
    expect(progress).not_to_have_text(progress.inner_text())
    expect(dashboard.report.get_by_text("Provisional answer")).to_be_visible()
    for title in ("Runs", "Resources"):
        dashboard.page.get_by_text(title, exact=True).click()
    expect(dashboard.page.get_by_text("Processors and memory of the last")).to_be_visible()
    expect(dashboard.page.get_by_test_id("stException")).to_have_count(0)
    running.send_signal(signal.SIGINT)
    running.communicate(timeout=60)
    expect(progress).to_contain_text("To continue: quorumlab resume long")
    dashboard.open("Advice")
    expect(dashboard.page.get_by_text("quorumlab resume long")).to_be_visible()
    picture("advice_interrupted")


def test_figures_stay_while_the_ledger_is_away(
    dashboard: Dashboard, program: Program, picture: Picture
) -> None:
    dashboard.page.goto(f"{dashboard.address}/live?experiment={NAME}")
    expect(dashboard.page.get_by_text("finished", exact=True)).to_be_visible()
    dashboard.wait_until_idle()
    ledger = program.workspace / "ledger.db"
    away = ledger.rename(program.workspace / "away.db")
    try:
        dashboard.refresh_every_second()  # reloads the whole page
        stale = dashboard.page.get_by_text(re.compile("^Stale, read "))
        expect(stale.first).to_be_visible()
        expect(dashboard.page.get_by_text("finished", exact=True)).to_be_visible()
        picture("stale")
    finally:
        away.rename(ledger)
    expect(stale).to_have_count(0)
