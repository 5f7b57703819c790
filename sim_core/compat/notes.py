"""Tell users that they have used an old name."""

from __future__ import annotations

import sys
from functools import cache


@cache
def note(text: str) -> None:
    """Print a line on stderr, once in a process."""
    print(f"quorumlab: note: {text}", file=sys.stderr)
