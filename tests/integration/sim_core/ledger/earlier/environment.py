"""The environment in which the releases wrote their workspaces. Only there are their runs reused."""

from importlib.metadata import version

import pytest

LIBRARIES = {"numpy": "2.4.6", "numba": "0.68.1"}
HAS_THEIR_LIBRARIES = all(version(name) == theirs for name, theirs in LIBRARIES.items())
in_their_environment = pytest.mark.old_python_only(**LIBRARIES)
