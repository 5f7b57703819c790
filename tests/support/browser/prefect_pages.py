"""Prefect's pages: the form of a deployment, and the artifacts of a flow run."""

from __future__ import annotations

from playwright.sync_api import Locator, Page, expect


def log_in(page: Page, address: str, password: str) -> None:
    """Open the deployments, and give the password that Prefect asks for."""
    page.goto(f"{address}/deployments")
    page.get_by_placeholder("admin:pass").fill(password)
    page.get_by_role("button", name="Login").click()
    expect(page).to_have_url(f"{address}/deployments")
    page.reload()  # removes the error messages that Prefect shows before a login


class Form:
    """The form of a deployment."""

    def __init__(self, page: Page, deployment: str) -> None:
        """Open the form from the list of deployments."""
        self._page = page
        page.get_by_role("link", name=deployment, exact=True).first.click()
        page.get_by_role("button", name="Run", exact=True).click()
        page.get_by_role("button", name="Custom run").click()
        expect(page.get_by_role("button", name="Submit")).to_be_enabled()

    def field(self, name: str) -> Locator:
        """Return a parameter with its help and its value."""
        label = self._page.get_by_text(f"{name} (Optional)", exact=True)
        return self._page.locator(".p-label").filter(has=label).last

    def write(self, name: str, value: str | int) -> None:
        """Set a parameter that is None."""
        kind = "int" if isinstance(value, int) else "str"
        self.field(name).get_by_role("button", name=kind, exact=True).click()
        role = "spinbutton" if kind == "int" else "textbox"
        self.field(name).get_by_role(role).fill(str(value))

    def add(self, name: str, *values: float) -> None:
        """Add numbers to a list."""
        numbers = self.field(name).get_by_role("spinbutton")
        for value in values:
            n_before = numbers.count()
            self.field(name).get_by_role("button", name="Add item").click()
            numbers.nth(n_before).fill(str(value))

    def change_last(self, name: str, value: float) -> None:
        """Replace the last number of a list, and wait until the form has validated it."""
        with self._page.expect_response(lambda answer: answer.url.endswith("/schemas/validate")):
            self.field(name).get_by_role("spinbutton").last.fill(str(value))

    def open_choices(self, name: str) -> None:
        """Show the options of a parameter."""
        self.field(name).locator(".p-select-button__icon").click()
        expect(self._page.get_by_role("option").first).to_be_visible()

    def choose(self, value: str) -> None:
        """Choose an option, and close the list."""
        self._page.get_by_role("option", name=value, exact=True).click()

    def close_choices(self) -> None:
        """Click beside the options."""
        self._page.get_by_role("heading", name="Parameters").click()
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
    page.get_by_role("tablist").get_by_text("Artifacts", exact=True).click()
    return page.get_by_role("tabpanel", name="Artifacts").get_by_role("link")


def open_artifact(page: Page, key: str) -> None:
    """Open an artifact from the page of its flow run."""
    artifacts_of(page).filter(has_text=key).click()
    expect(page.get_by_role("button", name="Show raw data")).to_be_visible()
