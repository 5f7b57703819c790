"""Whether a Ray cluster has room for a run, and how long to wait for it."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.system.machine.operating_system import MIB

GROWTH_SECONDS = 1_800.0
"""Default time to wait for a cluster that may grow."""
AUTOSCALED = "ray.io/node-group"
"""Label of the nodes of a cluster with an autoscaler."""
Nodes = Sequence[Mapping[str, Any]]
"""As `ray.nodes()` returns them, dead ones included."""


class Capacity:
    """Compares the nodes of a cluster with the needs of one run. Threads may share it."""

    def __init__(
        self,
        needs: Needs,
        wait_seconds: float | None,
        warn: Callable[[str], None],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._needs = needs
        self._wait_seconds = wait_seconds
        self._warn = warn
        self._clock = clock
        self._lock = threading.Lock()
        self._waiting_since: float | None = None
        self._had_room = False

    def runs_at_once(self, nodes: Nodes) -> int:
        """Return how many runs the cluster can hold. A run cannot span nodes."""
        n_runs = sum(self._needs.runs_at_once(*size) for size in sizes_of(nodes))
        if n_runs:
            self.note_room()
        return n_runs

    def note_room(self) -> None:
        """Remember that a node is large enough. If it is lost, another is waited for."""
        with self._lock:
            self._had_room = True
            self._waiting_since = None

    def check(self, nodes: Nodes) -> None:
        """Warn once if no node is large enough, busy or not.

        Raises:
            ServiceUnavailable: none is to be expected, or none has joined in time.
        """
        if self.runs_at_once(nodes):
            return
        patience = self._patience(nodes)
        problem = self._describe(nodes)
        with self._lock:
            if self._waiting_since is None:
                self._waiting_since = self._clock()
                if patience:
                    self._warn(f"{problem}. Waiting up to {patience:,.0f} s for a node to join")
            if self._clock() - self._waiting_since >= patience:
                raise ServiceUnavailable(
                    f"{problem}. Add a node, ask for less in `resources` or executor.partitions, or "
                    "wait longer with executor.wait_seconds"
                )

    def _patience(self, nodes: Nodes) -> float:
        if self._wait_seconds is not None:
            return self._wait_seconds
        has_autoscaler = any(node.get("Labels", {}).get(AUTOSCALED) for node in nodes)
        return GROWTH_SECONDS if has_autoscaler or self._had_room or not sizes_of(nodes) else 0.0

    def _describe(self, nodes: Nodes) -> str:
        sizes = sizes_of(nodes)
        found = f"its largest node has {_amount(*max(sizes))}" if sizes else "no node has CPUs"
        asked = _amount(self._needs.cpus, self._needs.memory_mb)
        return f"a run needs {asked} on one node of the Ray cluster, but {found}"


def sizes_of(nodes: Nodes) -> list[tuple[float, float]]:
    """Return CPUs and MiB of each living node that has CPUs."""
    offers = [node["Resources"] for node in nodes if node["Alive"]]
    return [(each["CPU"], each.get("memory", 0) / MIB) for each in offers if each.get("CPU")]


def _amount(cpus: float, memory_mb: float | None) -> str:
    text = "1 CPU" if cpus == 1 else f"{cpus:g} CPUs"
    return f"{text} and {memory_mb:,.0f} MiB" if memory_mb else text
