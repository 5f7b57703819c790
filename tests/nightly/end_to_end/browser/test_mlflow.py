"""From MLflow's first page, a few clicks compare the points of a user's Mesa model."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from playwright.sync_api import Page, expect

from quorumlab.flows.services.mlflow_pages import ALL_POINTS, mlflow_links
from tests.support.commands.program import Program
from tests.support.services.workspace_services import Services

MODEL = """
import mesa

class Town(mesa.Model):
    def __init__(self, traders=50, spending=0.5, seed=None):
        super().__init__(seed=seed)
        self.spending = spending
        for trader in mesa.Agent.create_agents(self, traders):
            trader.cash = {cash}
        self.datacollector = mesa.DataCollector(
            {{"poor": lambda town: sum(trader.cash == 0 for trader in town.agents)}}
        )

    def step(self):
        for trader in self.agents:
            if trader.cash and self.random.random() < self.spending:
                trader.cash -= 1
                self.random.choice(list(self.agents)).cash += 1
        self.datacollector.collect(self)
"""
SWEEP = (
    "-m",
    "--model",
    "town.py:Town",
    "simulation.steps=100",
    "parameters.spending=0.1,0.3,0.9",
    "parameters.traders=40,80",
    "experiment.replicates=5",
)


@pytest.mark.timeout(900)
def test_points_of_one_sweep_and_of_two_are_compared(
    services: Program, page: Page, picture: Callable[[str], None]
) -> None:
    for name, cash in (("five-coins", 5), ("three-coins", 3)):
        (services.folder / "town.py").write_text(MODEL.format(cash=cash))
        done = services.run("run", *SWEEP, f"experiment.name={name}")
        assert done.returncode == 0, done.stderr
    links = mlflow_links("three-coins", services.workspace)
    with pytest.MonkeyPatch.context() as patch:  # a password must not reach the links
        patch.setenv("MLFLOW_TRACKING_URI", Services(services, ()).mlflow)
        assert mlflow_links("three-coins", services.workspace) == links
    assert links[ALL_POINTS] in done.stdout
    page.add_locator_handler(
        page.get_by_role("button", name="Got it"), lambda button: button.click()
    )
    page.goto(Services(services, ()).link("MLflow"))
    page.get_by_role("button", name="Close", exact=True).first.click()  # MLflow's assistant

    page.get_by_text("Model training").first.click()
    page.get_by_text("Town", exact=True).first.click()
    expect(page.get_by_role("link", name="five-coins", exact=True)).to_be_visible()
    listed = page.url
    page.get_by_role("link", name="three-coins", exact=True).click()
    with page.expect_popup() as opened:
        page.get_by_role("link", name="Compare the 6 points").click()
    expect_comparison(opened.value, 6)
    page.goto(links["Points side by side in MLflow"])
    expect_comparison(page, 6)
    picture("mlflow_compare")

    page.goto(listed)
    for name in ("three-coins", "five-coins"):
        row = page.get_by_role("row").filter(has=page.get_by_role("link", name=name, exact=True))
        row.get_by_role("button").last.click()
        expect(page.get_by_role("link", name="spending-0.1_traders-40").last).to_be_visible()
        row.get_by_role("checkbox").first.click()
        if name == "three-coins":
            picture("mlflow_runs")
    page.get_by_role("button", name="Compare", exact=True).first.click()
    expect_comparison(page, 14)  # the page opens on the first three parameters that differ


def expect_comparison(page: Page, n_runs: int) -> None:
    """Check that both plots open on the result, and the parallel coordinates on the swept parameters."""
    expect(page.get_by_role("heading", name=f"Comparing {n_runs} Runs")).to_be_visible()
    for tab, names in (
        ("Scatter Plot", ()),
        ("Parallel Coordinates Plot", ("parameters.spending", "parameters.traders")),
    ):
        page.get_by_role("tab", name=tab).click()
        outcome = page.locator("svg:visible").get_by_text(re.compile("^Outcome/poor"))
        expect(outcome.first).to_be_visible()
        for name in names:
            expect(page.locator("svg:visible").get_by_text(name, exact=True).first).to_be_visible()
