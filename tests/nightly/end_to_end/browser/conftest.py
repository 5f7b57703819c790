"""The browser and the services of the integration tests."""

from tests.support.browser.fixtures import chromium, page, picture, services
from tests.support.commands.installed import wheel

__all__ = ["chromium", "page", "picture", "services", "wheel"]
