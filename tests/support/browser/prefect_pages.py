"""Prefect's pages as the address of `up` opens them: the form of a deployment, and a flow run."""

from __future__ import annotations

import re

from playwright.sync_api import Locator, Page, expect


def log_in(page: Page, address: str, password: str) -> None:
    """Open Prefect, give the password that it asks for, and go to the deployments."""
    page.goto(address)
    page.get_by_placeholder("admin:pass").fill(password)
    assert not page.get_by_text("Authentication failed").count()
    page.get_by_role("button", name="Login").click()
    page.get_by_role("link", name="Deployments", exact=True).click()
    expect(page).to_have_url(re.compile("/v2/deployments"))


class Form:
    """The form of a deployment."""

    def __init__(self, page: Page, deployment: str) -> None:
        """Open the form from the list of deployments."""
        self._page = page
        page.get_by_role("link", name=deployment, exact=True).first.click()
        page.get_by_role("button", name="Run", exact=True).click()
        page.get_by_role("menuitem", name="Custom run").click()
        expect(page.get_by_role("button", name="Submit")).to_be_enabled()
        self.run_name = page.get_by_role("textbox", name="Run Name")

    def field(self, name: str) -> Locator:
        """Return a parameter with its help and its value."""
        label = self._page.get_by_text(f"{name} (Optional)", exact=True)
        return self._page.locator("div.group").filter(has=label).last

    def write(self, name: str, value: str | int) -> None:
        """Type into the box of a parameter."""
        self._page.get_by_label(f"{name} (Optional)", exact=True).fill(str(value))

    def add(self, name: str, *values: float) -> None:
        """Add numbers to a list."""
        numbers = self.field(name).get_by_role("spinbutton")
        for value in values:
            n_before = numbers.count()
            self.field(name).get_by_role("button", name="Add item").click()
            numbers.nth(n_before).fill(str(value))

    def sweep(self, name: str, *values: float) -> None:
        """Give a model's parameter a list of numbers."""
        self.field(name).get_by_role("tab", name="list", exact=True).click()
        self.add(name, *values)

    def change_last(self, name: str, value: float) -> None:
        """Replace the last number of a list."""
        self.field(name).get_by_role("spinbutton").last.fill(str(value))

    def choose(self, name: str, value: str) -> None:
        """Choose an option of a parameter, and close the list."""
        button = self.field(name).get_by_role("button", name="Select")
        button.focus()  # right after typing into another field, a click alone does not open the list
        button.click()
        self._page.get_by_role("option", name=value, exact=True).click()
        self._page.keyboard.press("Escape")
        expect(self._page.get_by_role("option")).to_have_count(0)

    def submit(self) -> None:
        """Press the button."""
        self._page.get_by_role("button", name="Submit").click()

    def start(self) -> str:
        """Submit, and return the flow run's id."""
        with self._page.expect_response("**/create_flow_run") as answer:
            self.submit()
        assert answer.value.ok, answer.value.text()
        return answer.value.json()["id"]


def artifacts_of(page: Page) -> Locator:
    """Return the artifacts on the page of a flow run."""
    page.get_by_role("tab", name="Artifacts").click()
    return page.get_by_test_id("flow-run-artifacts-grid").get_by_role("link")


def open_answer(page: Page) -> None:
    """Open the only artifact from the page of its flow run, with one click."""
    expect(artifacts_of(page)).to_have_count(1)
    artifacts_of(page).click()
    expect(page).to_have_url(re.compile("/artifacts/artifact/"))
