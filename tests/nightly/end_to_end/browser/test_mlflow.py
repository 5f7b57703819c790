"""MLflow lists the points of an experiment with their means, and two of them are compared by ticking them."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest
from playwright.sync_api import Page, expect

from quorumlab.flows.services.mlflow_pages import ALL_POINTS, mlflow_links
from tests.support.commands.program import Program

SWEEP = (
    "-m",
    "experiment.name=poisoners",
    "experiment.replicates=3",
    "simulation.nodes=20",
    "simulation.steps=40",
    "adversary=poisoner",
    "adversary.share=0.1,0.2",
    "executor=inline",
)


@pytest.mark.timeout(900)
def test_points_are_listed_with_their_means_and_compared(
    services: Program, page: Page, picture: Callable[[str], None]
) -> None:
    done = services.run("run", *SWEEP)
    assert done.returncode == 0, done.stderr
    links = mlflow_links("poisoners", services.workspace)
    with pytest.MonkeyPatch.context() as patch:  # a password must not reach the links
        address = links[ALL_POINTS].partition("/#")[0]
        patch.setenv("MLFLOW_TRACKING_URI", address.replace("//", "//me:secret@"))
        assert mlflow_links("poisoners", services.workspace) == links
    assert links[ALL_POINTS] in done.stdout
    tour = page.get_by_role("button", name="Got it")
    page.add_locator_handler(tour, lambda button: button.click())
    page.goto(links[ALL_POINTS].partition("/runs?")[0])
    with page.expect_popup() as opened:
        page.get_by_role("link", name="poisoners", exact=True).click()
    expect_means(opened.value)
    page.goto(links[ALL_POINTS])
    expect_means(page)
    for label in ("share-0.1", "share-0.2"):
        row = page.get_by_role("row").filter(has=page.get_by_role("link", name=label, exact=True))
        row.get_by_role("checkbox").first.click()
    picture("mlflow_runs")
    page.get_by_role("button", name="Compare", exact=True).first.click()
    expect_comparison(page)
    page.goto(links["Points side by side in MLflow"])
    expect_comparison(page)
    picture("mlflow_compare")


def expect_means(page: Page) -> None:
    """Check that MLflow's list of runs has a mean of each point."""
    expect(page.get_by_role("columnheader", name="f1", exact=True).first).to_be_visible()
    means = page.locator("[role=gridcell][col-id='metrics.`f1`']")
    expect(means.filter(has_text=re.compile(r"^0\.\d+"))).to_have_count(2)


def expect_comparison(page: Page) -> None:
    """Check that MLflow compares two points, and plots the main metric over what differs."""
    expect(page.get_by_role("heading", name="Comparing 2 Runs")).to_be_visible()
    for name in ("adversary.share", "f1"):
        expect(page.locator("svg").get_by_text(name, exact=True).first).to_be_visible()
