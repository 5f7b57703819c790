"""The project in which these tests run."""

from tests.integration.sim_core.versions.conftest import project

__all__ = ["project"]
