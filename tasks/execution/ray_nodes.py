"""The nodes of a Ray cluster that a command can use."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from typing import Any

from quorumlab.sim_core.errors import RayNodeDiffers
from quorumlab.tasks.execution.ray_capacity import AUTOSCALED, Nodes, sizes_of

TEMPORARY = "quorumlab/temporary"
"""Label of a node that is meant to leave, such as a small job under SLURM."""


class UsableNodes:
    """Leaves out nodes that differ from the driver's host, and warns of lost ones. Thread-safe."""

    def __init__(
        self, every: Callable[[], Nodes], address: str, warn: Callable[[str], None]
    ) -> None:
        self._every = every
        self._warn = warn
        self._address = os.environ.get("RAY_ADDRESS", "HEAD:PORT") if address == "auto" else address
        self._refused = set[str]()
        self._living = set[str]()
        self._lock = threading.RLock()

    def __call__(self) -> Nodes:
        """Return the nodes that were not refused, dead ones included."""
        with self._lock:
            nodes = [node for node in self._every() if node["NodeID"] not in self._refused]
            for node in (n for n in nodes if n["NodeID"] in self._living and not n["Alive"]):
                if not any(map(node.get("Labels", {}).get, (AUTOSCALED, TEMPORARY))):
                    self._warn(
                        f"node {node['NodeManagerHostname']} has left the Ray cluster. {self._way_back()}"
                    )
            self._living = {node["NodeID"] for node in nodes if node["Alive"]}
        return nodes

    def refuse(self, name: str, reason: str) -> None:
        """Give no more work to a node, whose name ends with the start of its id.

        Raises:
            RayNodeDiffers: no other node has CPUs.
        """
        error = RayNodeDiffers(node=name, reason=reason)
        start = name.rpartition("/")[2]
        with self._lock:
            new = {node["NodeID"] for node in self() if node["NodeID"].startswith(start)}
            self._refused |= new
            if not self._refused or (new and not sizes_of(self())):
                raise error
        if new:
            self._warn(f"{error}. The other nodes go on without it")

    def options(self) -> dict[str, Any]:
        """Return the options that keep a task away from the refused nodes."""
        refused = ",".join(sorted(self._refused))
        return {"label_selector": {"ray.io/node-id": f"!in({refused})"}} if refused else {}

    def _way_back(self) -> str:
        if "SLURM_JOB_ID" in os.environ:
            return "The job goes on with the others, unless it comes back"
        return f"To bring it back, run there: quorumlab ray start --address={self._address}"
