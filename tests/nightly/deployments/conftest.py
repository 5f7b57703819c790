"""The browser and the engine, for the tests of containers."""

import pytest

from tests.support.browser.fixtures import chromium, page
from tests.support.containers.engine import running_engine

__all__ = ["chromium", "page"]


@pytest.fixture(scope="session")
def engine():
    with running_engine() as made:
        yield made
