"""Combine single-replicate traffic sources into one source for a batch."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from quorumlab.sim_core.built_in.engine.arrays import Array, Floats, Mask
from quorumlab.sim_core.built_in.engine.traffic.base import FlowRecords, Flows, Traffic
from quorumlab.sim_core.errors import DataError


class SideBySide:
    """Forwards each call to the source of the replicate that owns the nodes."""

    def __init__(self, sources: Sequence[Traffic], n_nodes: int) -> None:
        """Join sources whose features and targets are the same.

        Raises:
            DataError: they differ, so the replicates must be simulated separately.
        """
        self._sources, self._n_nodes = sources, n_nodes
        self.first = first = sources[0]
        self.feature_names, self.families = first.feature_names, first.families
        self.targets, self.protocols = first.targets, first.protocols
        for other in sources:
            if other.feature_names != first.feature_names:
                raise DataError("replicates with different features cannot be simulated together")
            if other.targets != first.targets or not np.array_equal(
                other.protocols, first.protocols
            ):
                raise DataError("replicates with different targets cannot be simulated together")

    def warmup(self, first: int = 0, last: int | None = None) -> Floats:
        """Return the benign flows of some nodes of one replicate."""
        source, start = self._source(first)
        return source.warmup(first - start, None if last is None else last - start)

    def draw(
        self,
        step: int,
        first: int = 0,
        last: int | None = None,
        *,
        infected: Mask | None = None,
        into: Flows | None = None,
    ) -> Flows:
        """Return the flows of some nodes of one replicate."""
        source, start = self._source(first)
        until = None if last is None else last - start
        flows = source.draw(step, first - start, until, infected=infected, into=into)
        return replace(flows, first=first)

    def references(self) -> Floats:
        """Return the flows of each target, one replicate after the other."""
        return np.concatenate([source.references() for source in self._sources])

    def describe(self, step: int, flows: Flows, rows: Array, columns: Array) -> FlowRecords:
        """Return the records of flows of one replicate."""
        source, start = self._source(flows.first)
        return source.describe(step, replace(flows, first=flows.first - start), rows, columns)

    def _source(self, row: int) -> tuple[Traffic, int]:
        replicate = row // self._n_nodes
        return self._sources[replicate], replicate * self._n_nodes
