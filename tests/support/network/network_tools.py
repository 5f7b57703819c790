"""A network without its nodes' traffic: topology and dissemination, driven step by step."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.consensus import Outcome
from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from quorumlab.sim_core.built_in.engine.dissemination.base import Deliveries
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.state import Proposals
from quorumlab.sim_core.built_in.engine.topology import TOPOLOGIES, Topology

Mask = NDArray[np.bool_]


def network_config(n_nodes: int, topology: Any = "complete", way: Any = "ledger") -> NetworkConfig:
    """Return the configuration of a network; topology and way are kinds, or groups."""
    groups = {
        name: {"kind": group} if isinstance(group, str) else group
        for name, group in (("topology", topology), ("dissemination", way))
    }
    return NetworkConfig.model_validate({"simulation": {"nodes": n_nodes}, **groups})


def make_topology(config: NetworkConfig, streams: Streams) -> Topology:
    """Return the topology of a configuration."""
    return TOPOLOGIES[config.topology.kind](config, streams)


class Wire:
    """Proposals that travel through a network in which all nodes may vote."""

    def __init__(self, config: NetworkConfig, replicate: int = 0) -> None:
        streams = Streams(7, replicate)
        self.topology = make_topology(config, streams)
        self.way = DISSEMINATIONS[config.dissemination.kind](config, [streams], [self.topology])
        self.position = self.topology.start()
        self.n_nodes = config.simulation.nodes
        self.n_seats = config.n_voters
        self.lengths = {"features": 1, "voters": self.n_seats} | self.way.lengths
        self.proposals = Proposals.empty(**self.lengths)
        self.due_messages = np.zeros((1, self.lengths["latency"], self.n_nodes), dtype=np.int64)
        self.up = self.joined = np.ones(self.n_nodes, dtype=np.bool_)
        self.step = self.published = 0

    def publish(self, proposers: Iterable[int]) -> None:
        """Publish a proposal of each proposer in this step."""
        proposer = np.array([*proposers], dtype=np.int64)
        n = len(proposer)
        seats = proposer[:, None] if self.n_seats == 1 else np.arange(self.n_seats)
        new = Proposals.empty(n, **self.lengths)
        new.number[:], new.step[:] = self.published + np.arange(n), self.step
        new.proposer[:], new.decided[:], new.voters[:] = proposer, -1, seats
        self.published += n
        self.way.publish(new)
        self.proposals = self.proposals.append(new)

    @property
    def state(self) -> Any:
        """The part of the state that dissemination needs."""
        return self

    def travel(self) -> Deliveries:
        """Run phase 5 of this step."""
        return self.way.travel(self.state, self.joined)

    def decide(self, rows: Any, outcome: Outcome = Outcome.CONFIRMED) -> None:
        """Decide proposals in this step."""
        self.proposals.outcome[rows] = outcome
        self.proposals.decided[rows] = self.step

    def retire(self) -> Mask:
        """End this step; return which proposals stayed."""
        stays = self.way.retire(self.state, self.joined)
        self.proposals = self.proposals.take(stays)
        self.topology.walk(self.position, self.up, self.step)
        self.step += 1
        return stays

    def run_step(self) -> Deliveries:
        """Run a whole step in which nothing is published or decided."""
        arrived = self.travel()
        self.retire()
        return arrived

    @property
    def held(self) -> Mask:
        """Return which nodes have each proposal `[n_nodes, n]`."""
        return self.proposals.known[:, 0].T

    @property
    def informed(self) -> Mask:
        """Return which nodes have each decision `[n_nodes, n]`."""
        return self.proposals.known[:, 1].T
