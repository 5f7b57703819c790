"""Chromium as it is installed, the services of a workspace, and pictures for the documentation."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator
from io import BytesIO

import pytest
from PIL import Image
from playwright.sync_api import Page, expect, sync_playwright

from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT
from tests.support.services.ports import free_port

PROGRAMS = ("chromium", "chromium-browser", "google-chrome")
HOW_TO_INSTALL = "Chromium is not installed (Debian: apt-get install chromium), or set CHROMIUM"
ONLY_LOOPBACK = [
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
    "--no-proxy-server",  # a proxy would resolve the names instead
]
PATIENCE_MS = 120_000
MAX_BYTES = 150_000
WITHOUT_PATH = "[data-testid=stSidebar] [data-testid=stCaptionContainer] {display: none}"
N_COLOURS = 128


@pytest.fixture(scope="session")
def chromium() -> str:
    """Return the browser's path; without it tests skip, and fail where CI=true."""
    named = os.environ.get("CHROMIUM")
    for name in [named] if named else PROGRAMS:
        if path := shutil.which(name):
            return path
    if os.environ.get("CI") == "true":
        pytest.fail(HOW_TO_INSTALL)
    pytest.skip(HOW_TO_INSTALL)


@pytest.fixture
def page(chromium: str) -> Iterator[Page]:
    """Return an empty page of a new browser."""
    expect.set_options(timeout=PATIENCE_MS)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=ONLY_LOOPBACK)
        context = browser.new_context(
            viewport={"width": 1280, "height": 950},
            locale="en-GB",
            timezone_id="UTC",
            color_scheme="light",
            reduced_motion="reduce",
        )
        context.set_default_timeout(PATIENCE_MS)
        yield context.new_page()
        browser.close()


@pytest.fixture
def picture(page: Page) -> Callable[[str], None]:
    """Return a function that takes the documentation's picture of a name.

    With QUORUMLAB_SCREENSHOTS=1 it replaces docs/images/*/NAME.png; otherwise it does nothing.
    """

    def take(name: str) -> None:
        if not os.environ.get("QUORUMLAB_SCREENSHOTS"):
            return
        page.mouse.move(0, 0)
        page.evaluate("() => document.fonts.ready.then(() => true)")
        shot = BytesIO(page.screenshot(animations="disabled", caret="hide", style=WITHOUT_PATH))
        small = BytesIO()
        Image.open(shot).convert("RGB").quantize(N_COLOURS).save(small, "PNG", optimize=True)
        assert small.tell() < MAX_BYTES, name
        for path in (ROOT / "docs" / "images").glob(f"*/{name}.png"):
            path.write_bytes(small.getvalue())

    return take


@pytest.fixture(scope="module")
def services(chromium: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Program]:
    """Return a program whose services `up` has started."""
    del chromium  # without it nothing is started
    yield from serve(Program(tmp_path_factory.mktemp("services")))


def serve(made: Program) -> Iterator[Program]:
    """Yield a program between `up` and `down`."""
    made.environment["PREFECT_WORKER_QUERY_SECONDS"] = "3"
    ports = ("--prefect-port", "--mlflow-port", "--dashboard-port", "--ray-port")
    up = made.run("up", *(word for name in ports for word in (name, str(free_port()))))
    assert up.returncode == 0, up.stdout + up.stderr
    yield made
    down = made.run("down")
    made.stop_all()
    assert down.returncode == 0, down.stderr
