"""The wheel."""

from tests.integration.deployments.installed import wheel

__all__ = ["wheel"]
