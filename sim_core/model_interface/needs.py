"""What the runs of an experiment need from the machines that execute them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any


@dataclass(frozen=True)
class Needs:
    """Resources, packages and files. None of them is part of a run key."""

    cpus: int = 1
    memory_mb: int | None = None
    requirements: tuple[str, ...] = ()
    """Lines for pip, for a node of a cluster that lacks the model's libraries."""
    pack: Callable[[Path], None] | None = None
    """Writes files into a folder that travels to the nodes, where `Model.on_node` gets it."""
    other_inputs: Callable[[Any, Mapping[str, Any]], list[str]] | None = None
    """Given a run's settings and details, names what it has read that is different on this machine."""

    def runs_at_once(self, cpus: float, memory_mb: float) -> int:
        """Return how many runs fit on a machine.

        >>> Needs(cpus=2).runs_at_once(9, 100), Needs(memory_mb=40).runs_at_once(9, 100)
        (4, 2)
        """
        by_memory = memory_mb // self.memory_mb if self.memory_mb else cpus
        return int(min(cpus // self.cpus, by_memory))
