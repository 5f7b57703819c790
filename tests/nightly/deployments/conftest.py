"""The browser, the engine of containers, and the guide's commands."""

import pytest

from tests.support.browser.fixtures import chromium, page
from tests.support.containers.engine import running_engine
from tests.support.docs.pages import ROOT, blocks_of

__all__ = ["chromium", "page"]


@pytest.fixture(scope="session")
def engine():
    with running_engine() as made:
        yield made


@pytest.fixture
def commands(request):
    """Return the blocks of the guide that are marked with the current test."""
    pages = ("deployments/README.md", "docs/guides/cluster.md")
    blocks = [b for page in pages for b in blocks_of(ROOT / page)]
    texts = [b.text for b in blocks if (b.mark or "").endswith(f"::{request.node.name}")]
    assert texts
    return "\n".join(texts)
