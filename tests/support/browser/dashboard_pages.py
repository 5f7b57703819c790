"""The dashboard's pages in a browser."""

from __future__ import annotations

import re

from playwright.sync_api import FrameLocator, Locator, Page, Request, ViewportSize, expect

DESKTOP = ViewportSize(width=1280, height=900)
PHONE = ViewportSize(width=390, height=844)
MAX_HEIGHT = 2_600
IS_READY = """() => {
    const all = name => [...document.querySelectorAll(`[data-testid=${name}]`)];
    return all("stApp").some(app => app.dataset.testScriptState === "notRunning")
        && all("stSkeleton").length === 0
        && all("stVegaLiteChart").every(plot => plot.querySelector("canvas, svg"));
}"""
EXTRA_WIDTH = """() => {
    const main = document.querySelector("[data-testid=stMain]");
    return main.scrollWidth - main.clientWidth;
}"""
TITLES = ("Experiments", "Live", "Network", "Ledger", "Compare", "Benchmarks", "Advice")


class Dashboard:
    """A browser window on the dashboard."""

    def __init__(self, page: Page, link: str) -> None:
        self.page = page
        self.address, _, query = link.partition("/?")
        if query:
            page.request.get(link)  # it shares the browser's cookies
        self.foreign: list[str] = []
        """Requests to other servers."""
        page.on("request", self._note)

    def _note(self, request: Request) -> None:
        if not request.url.startswith((self.address, "ws://127.0.0.1", "data:", "blob:")):
            self.foreign.append(request.url)

    def open(self, title: str, *, phone: bool = False, dark: bool = False) -> None:
        """Open a page by its address, and check that nothing on it has failed."""
        self.page.set_viewport_size(PHONE if phone else DESKTOP)
        self.page.emulate_media(color_scheme="dark" if dark else "light", reduced_motion="reduce")
        self.page.goto(f"{self.address}/{'' if title == 'Experiments' else title.lower()}")
        expect(self.page.get_by_role("heading", name=title, exact=True)).to_be_visible()
        self.wait_until_idle()
        expect(self.page.get_by_test_id("stException")).to_have_count(0)
        assert self.page.evaluate(EXTRA_WIDTH) <= 0, "wider than the window"

    def wait_until_idle(self) -> None:
        """Wait until nothing is being computed or drawn."""
        self.page.wait_for_function(IS_READY)

    def grow(self) -> None:
        """Make the window as high as the page."""
        size = self.page.viewport_size or DESKTOP
        height = self.page.evaluate("document.querySelector('[data-testid=stMain]').scrollHeight")
        self.page.set_viewport_size(
            {"width": size["width"], "height": min(int(height), MAX_HEIGHT)}
        )
        self.wait_until_idle()

    @property
    def report(self) -> FrameLocator:
        """The report within the page."""
        return self.page.frame_locator("iframe")

    def refresh_every_second(self) -> None:
        """Let the page read the ledger each second."""
        slider = self.slider("Refresh interval")
        slider.press("Home")
        slider.press("ArrowRight")
        expect(slider).to_have_value("1")
        self.wait_until_idle()

    def slider(self, label: str) -> Locator:
        """Return the slider whose name begins with a label."""
        return self.page.get_by_role("slider", name=re.compile(f"^{re.escape(label)}"))
