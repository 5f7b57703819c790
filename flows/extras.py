"""Explain a missing optional dependency.

The base package `quorumlab` can only compare tables. Everything else needs `quorumlab[all]`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.metadata import distributions, requires

from quorumlab.sim_core.errors import UserError


@contextmanager
def explain_missing_extra(feature: str) -> Iterator[None]:
    """Turn an `ImportError` into installation advice if packages of `quorumlab[all]` are missing.

    Args:
        feature: The name of the feature that needs the packages, for the error message.
    """
    try:
        yield
    except ImportError as error:
        names = (re.split(r"[^\w.-]", line)[0] for line in requires("quorumlab") or [])
        if all(list(distributions(name=name)) for name in names):
            raise
        raise UserError(f"{feature} needs more packages: pip install 'quorumlab[all]'") from error
