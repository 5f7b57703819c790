"""The browser."""

from tests.integration.browser.conftest import chromium, page, picture

__all__ = ["chromium", "page", "picture"]
