"""Replay of recorded flows, shared by all file-based traffic sources."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from numba import njit

from quorumlab.sim_core.built_in.engine.arrays import Array, Floats, Mask
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import ReplayTraffic
from quorumlab.sim_core.built_in.engine.traffic.base import (
    REFERENCE_FLOWS,
    STEP_MILLISECONDS,
    FlowRecords,
    Flows,
    Target,
    address,
    scramble,
)
from quorumlab.sim_core.built_in.engine.traffic.rows import Rows
from quorumlab.sim_core.built_in.engine.traffic.scaling import Recording, prepare
from quorumlab.sim_core.built_in.engine.traffic.split import InOrder, RandomSampling, plan_rows

Reference = tuple[Target, Array]
"""A target, and the rows that belong to it."""


class Replay:
    """A traffic source that replays table rows, standardised on held-out benign rows."""

    def __init__(
        self,
        config: NetworkConfig,
        streams: Streams,
        recording: Recording,
        plan: RandomSampling | InOrder,
        *,
        references: Sequence[Reference] | None = None,
    ) -> None:
        """Set up the replay. Without `references`, each attack family present is a target."""
        self.recording = recording
        self.feature_names = recording.feature_names
        self.families = recording.families
        self.protocols = recording.protocol
        self._n_nodes = config.simulation.nodes
        self._n_flows = config.simulation.flows_per_node
        self._streams = streams
        self._plan = plan
        self._by_feature = np.ascontiguousarray(recording.values.T)
        self._references = _families_of(recording, plan) if references is None else references
        self.targets = tuple(target for target, _ in self._references)

    def warmup(self, first: int = 0, last: int | None = None) -> Floats:
        """Return the benign pool of each node, or the one that all share `[1, n_rows, n_features]`."""
        pool = self.recording.pool
        if len(pool) == 1:
            return pool
        last = self._n_nodes if last is None else last
        return pool[np.arange(first, last) % len(pool)]

    def draw(
        self,
        step: int,
        first: int = 0,
        last: int | None = None,
        *,
        infected: Mask | None = None,
        into: Flows | None = None,
    ) -> Flows:
        """Return rows: drawn with replacement, or the next ones of each node."""
        last = self._n_nodes if last is None else last
        buffer = into or Flows.empty(last - first, self._n_flows, len(self.feature_names))
        flows = buffer.of(first, last)
        self._plan.fill(flows.origin, first, step)
        x = flows.x.transpose(0, 2, 1)
        _gather(x, flows.y, flows.origin, self._by_feature, self.recording.label)
        return flows

    def references(self) -> Floats:
        """Return rows of each target `[n_targets, 64, n_features]`, with replacement."""
        rng = self._streams.generator("reference")
        references = [
            self.recording.values[rng.choice(rows, REFERENCE_FLOWS)] for _, rows in self._references
        ]
        shape = (0, REFERENCE_FLOWS, len(self.feature_names))
        return np.stack(references) if references else np.empty(shape, dtype=np.float32)

    def describe(self, step: int, flows: Flows, rows: Array, columns: Array) -> FlowRecords:
        """Return records; files have no addresses, so a row's source is made from its number."""
        origin, nodes = flows.origin[rows, columns], rows + flows.first
        recording = self.recording
        if recording.timestamp is None:
            noise = scramble(nodes, columns, step) >> np.uint64(20)
            start = np.int64(step * STEP_MILLISECONDS)
            timestamp = start + noise.astype(np.int64) % STEP_MILLISECONDS
        else:
            timestamp = recording.timestamp[origin]
        return FlowRecords(
            timestamp=timestamp,
            source_ip=address("198.18.0.0", scramble(origin) % np.uint64(1 << 17)),
            destination_ip=address("10.0.0.0", nodes),
            bytes_transferred=recording.bytes_transferred[origin],
            protocol=recording.protocol[origin],
        )


def replay_rows(
    config: NetworkConfig,
    settings: ReplayTraffic,
    streams: Streams,
    rows: Rows,
    warmup: Rows | None = None,
) -> Replay:
    """Return a replay of a table.

    Args:
        config: The whole configuration.
        settings: The traffic settings.
        streams: Random streams.
        rows: The table that is replayed.
        warmup: A table whose benign rows are the warm-up. By default, some of `rows` are held out.

    Raises:
        DataError: too few rows of a kind that is needed, or values out of range.
    """
    recording = prepare(rows, warmup, settings, streams)
    plan = plan_rows(recording, settings, streams, config.simulation)
    return Replay(config, streams, recording, plan)


def _families_of(recording: Recording, plan: RandomSampling | InOrder) -> list[Reference]:
    """Return a target per replayed attack family, with its step range if replayed in time order."""
    rows, steps = plan.played()
    label = recording.label[rows]
    references = []
    for k in np.unique(label[label > 0]).tolist():
        start, duration, in_family = 0, None, label == k
        if steps is not None:
            start = int(steps[in_family].min())
            duration = int(steps[in_family].max()) - start + 1
        target = Target(recording.families[k - 1], k, start, duration)
        references.append((target, np.unique(rows[in_family])))
    return references


@njit(cache=True, nogil=True)
def _gather(x: Any, y: Any, origin: Any, by_feature: Any, label: Any) -> None:
    """Copy rows to `x` `[n_nodes, n_features, n_flows]` and `y` `[n_nodes, n_flows]`."""
    n_nodes, n_features, n_flows = x.shape
    for i in range(n_nodes):
        source = origin[i]
        for b in range(n_flows):
            y[i, b] = label[source[b]]
        for d in range(n_features):
            column, row = by_feature[d], x[i, d]
            for b in range(n_flows):
                row[b] = column[source[b]]
