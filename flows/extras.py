"""Plain `quorumlab` compares tables. Everything else needs the packages of `quorumlab[all]`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.metadata import distributions, requires

from quorumlab.sim_core.errors import UserError


@contextmanager
def explain_missing_extra(feature: str) -> Iterator[None]:
    """Say what to install if an import fails and packages of `quorumlab[all]` are missing."""
    try:
        yield
    except ImportError as error:
        names = (re.split(r"[^\w.-]", line)[0] for line in requires("quorumlab") or [])
        if all(list(distributions(name=name)) for name in names):
            raise
        raise UserError(f"{feature} needs more packages: pip install 'quorumlab[all]'") from error
