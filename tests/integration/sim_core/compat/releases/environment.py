"""The environment in which the releases wrote their workspaces. Only there are their runs reused."""

import sys
from importlib.metadata import version

import pytest

HAS_THEIR_LIBRARIES = (version("numpy"), version("numba")) == ("2.4.6", "0.68.1")
in_their_environment = pytest.mark.skipif(
    not HAS_THEIR_LIBRARIES or sys.version_info[:2] != (3, 11),
    reason="needs the Python, NumPy and Numba that wrote the stored runs",
)
