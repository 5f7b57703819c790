"""The browser and the services of the integration tests."""

from tests.integration.browser.conftest import chromium, page, picture, services
from tests.integration.deployments.installed import wheel

__all__ = ["chromium", "page", "picture", "services", "wheel"]
