"""Split one network into partitions that run in parallel.

The first partition is local. The others are remote objects such as Ray actors. Partitions consist
of whole node blocks and are combined in node order, so their number does not affect results.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import deepcopy
from itertools import pairwise
from typing import Any

import numpy as np

from quorumlab.sim_core.built_in.engine.arrays import BLOCK_NODES, Array, Floats, Ints, Mask
from quorumlab.sim_core.built_in.engine.entries import KEPT
from quorumlab.sim_core.built_in.engine.node_partition import (
    NodePartition,
    StepDetections,
    StepInputs,
)
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.state import Nodes, State
from quorumlab.sim_core.built_in.engine.traffic.base import Traffic
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.simulation import ExecutionOptions, RemoteObject


class PartitionReplica(NodePartition):
    """A partition in another process. It copies its arguments, which arrive read-only."""

    def __init__(self, options: dict[str, Any]) -> None:
        """Create the partition from the keyword arguments of `NodePartition`."""
        super().__init__(**deepcopy(options))

    def detect(self, inputs: StepInputs) -> StepDetections:
        """Run phases 1 to 4 of a step, up to drafting signatures."""
        return super().detect(deepcopy(inputs))

    def evaluate_signatures(self, centroid: Floats, scale: Floats, row: Ints, node: Ints) -> Array:
        """Return the honest ballots."""
        return super().evaluate_signatures(*deepcopy((centroid, scale, row, node)))


class Partitions:
    """All partitions of a network: one local, and optionally others in remote processes."""

    def __init__(
        self,
        config: NetworkConfig,
        streams: Sequence[Streams],
        malicious: Mask,
        traffic: Traffic,
        state: State | None,
        options: ExecutionOptions,
    ) -> None:
        """Warm up the nodes, or resume from a state.

        Raises:
            ConfigurationError: a centralised network cannot be partitioned.
        """
        n_partitions = 1 if options.open_remote is None else options.partitions
        if config.dissemination.kind == "centralised" and n_partitions > 1:
            raise ConfigurationError(
                "dissemination=centralised has one detector for all nodes and cannot be partitioned: set "
                "executor.partitions=1"
            )
        self._edges = cut_edges(len(malicious), n_partitions)
        parts: list[dict[str, Any]] = [
            {
                "config": config,
                "streams": streams,
                "malicious": malicious[first:last],
                "first": first,
                "nodes": None if state is None else state.nodes.slice(first, last),
                "histogram": None if state is None or first > 0 else state.histogram,
                "keeps_alerts": "alert" in KEPT[options.detail],
            }
            for first, last in pairwise(self._edges)
        ]
        self._local = NodePartition(**parts[0], traffic=traffic)
        self._remotes: list[tuple[RemoteObject, int, int]] = []
        if options.open_remote is not None:
            remotes = [options.open_remote(PartitionReplica, part) for part in parts[1:]]
            self._remotes = list(zip(remotes, self._edges[1:-1], self._edges[2:], strict=True))

    def detect(self, inputs: StepInputs) -> StepDetections:
        """Run detection on all partitions in parallel."""
        pending = [
            remote.submit("detect", inputs.of(first, last)) for remote, first, last in self._remotes
        ]
        local = self._local.detect(inputs.of(0, self._edges[1]))
        return StepDetections.join([local, *(wait() for wait in pending)])

    def evaluate_signatures(self, centroid: Floats, scale: Floats, row: Ints, node: Ints) -> Array:
        """Return the honest ballot of each pair, computed by the node's partition."""
        ballots = np.zeros(len(row), dtype=np.uint8)
        pending = []
        for remote, first, last in self._remotes:
            remote_pairs = np.flatnonzero((node >= first) & (node < last))
            if remote_pairs.size:
                wait = remote.submit(
                    "evaluate_signatures", centroid, scale, row[remote_pairs], node[remote_pairs]
                )
                pending.append((remote_pairs, wait))
        local_pairs = np.flatnonzero(node < self._edges[1])
        ballots[local_pairs] = self._local.evaluate_signatures(
            centroid, scale, row[local_pairs], node[local_pairs]
        )
        for remote_pairs, wait in pending:
            ballots[remote_pairs] = wait()
        return ballots

    def collect(self) -> tuple[Nodes, Ints]:
        """Return the state of all nodes in node order, and the sum of the histograms."""
        if not self._remotes:
            return self._local.collect()
        pending = [remote.submit("collect") for remote, _, _ in self._remotes]
        parts = [self._local.collect(), *(wait() for wait in pending)]
        nodes = Nodes.join([nodes for nodes, _ in parts])
        return nodes, np.sum([histogram for _, histogram in parts], axis=0)


def cut_edges(n_nodes: int, n_partitions: int) -> list[int]:
    """Return partition boundaries that distribute whole node blocks evenly.

    >>> cut_edges(200, 2)
    [0, 128, 200]
    """
    n_blocks = -(-n_nodes // BLOCK_NODES)
    n_partitions = min(n_partitions, n_blocks)
    starts = [-(-n_blocks * k // n_partitions) * BLOCK_NODES for k in range(n_partitions)]
    return [*starts, n_nodes]
