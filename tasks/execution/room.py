"""Decide which kind of run gets free CPUs and memory, if the points of an experiment differ in them.

The largest runs that fit go first, and smaller ones fill the gaps. So a large run takes over the room
of the one before it. No room is held empty for it, which a stuck run could make last for ever.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable, Sequence

from quorumlab.sim_core.config import ExecutorConfig
from quorumlab.sim_core.model_interface.needs import Needs, RunKind
from quorumlab.sim_core.system.machine.operating_system import usable_memory_mb, usable_processors

Size = tuple[float, float]
"""CPUs and MiB."""


class Room:
    """The CPUs and memory of this machine, or of the nodes of a cluster."""

    def __init__(
        self,
        needs: Needs,
        config: ExecutorConfig,
        node_sizes: Callable[[], Sequence[Size] | None],
    ) -> None:
        """`node_sizes` returns None if the executor has only this machine."""
        self._least = _size(RunKind(needs.cpus, needs.memory_mb))
        self._node_sizes = node_sizes if config.uses_other_machines else lambda: None
        self._machine = config.num_cpus or usable_processors(), usable_memory_mb()
        self._max_cpus = config.num_cpus or math.inf

    def next_kind(self, waiting: Sequence[RunKind], running: Collection[RunKind]) -> RunKind | None:
        """Return the kind of the next batch, or None while none fits. Of equal ones, it is the first.

        A run that is too large for this machine is tried alone. One that is too large for every node
        goes to the executor, which waits for a larger node or gives up.
        """
        if all(_size(kind) == self._least for kind in (*waiting, *running)):
            return waiting[0]  # the executor has as many workers as such runs fit
        if (nodes := self._node_sizes()) is None:
            nodes = [self._machine]
            if not all(_fits(kind, nodes) for kind in running):
                return None
        placed = [kind for kind in running if _fits(kind, nodes)]
        free = _left(nodes, placed)
        cpus_left = self._max_cpus - sum(kind.cpus for kind in placed)
        fitting = [kind for kind in waiting if kind.cpus <= cpus_left and _fits(kind, free)]
        return max(fitting if running else waiting, key=lambda k: _share(k, nodes), default=None)


def _size(kind: RunKind) -> Size:
    return kind.cpus, kind.memory_mb or 0


def _fits(kind: RunKind, nodes: Iterable[Size]) -> bool:
    cpus, memory_mb = _size(kind)
    return any(cpus <= node[0] and memory_mb <= node[1] for node in nodes)


def _share(kind: RunKind, nodes: Iterable[Size]) -> float:
    """Return the part of the best node that a run takes, in CPUs or in memory."""
    cpus, memory_mb = _size(kind)
    return min((max(cpus / node[0], memory_mb / max(1, node[1])) for node in nodes), default=cpus)


def _left(nodes: Sequence[Size], running: Iterable[RunKind]) -> list[Size]:
    """Return what is free if the runs are packed, largest first. On a cluster, Ray has the last word."""
    free = sorted(nodes)
    for kind in sorted(running, key=_size, reverse=True):
        cpus, memory_mb = _size(kind)
        for index, node in enumerate(free):
            if _fits(kind, [node]):
                free[index] = node[0] - cpus, node[1] - memory_mb
                break
    return free
