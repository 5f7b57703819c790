"""Tell a model without randomness from one that fixes its own seed. Both give identical replicates."""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path

from quorumlab.sim_core.models.external.binding import Binding

RANDOM = re.compile(rb"seed|rand|rng", re.IGNORECASE)
"""Code cannot fix a seed without one of these words."""


def uses_no_randomness(binding: Binding, sources: Iterable[Path]) -> bool:
    """Return whether a Python model takes no seed, and none of its source files mentions one."""
    if binding.seed_parameter or binding.kind in ("command", "program"):
        return False
    found = [bool(RANDOM.search(path.read_bytes())) for path in sources if path.is_file()]
    return bool(found) and not any(found)
