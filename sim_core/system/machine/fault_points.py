"""Named places where tests let the program die, stop, or run out of disk."""

from __future__ import annotations

from collections.abc import Callable

actions: list[Callable[[str], None]] = []
"""Called with the name of each place that the program reaches; tests add some."""


def fault_point(point: str) -> None:
    """Mark a place where tests can inject a fault."""
    for action in actions:
        action(point)
