"""The dissemination interface, and the protocols that need no peer-to-peer messages.

A proposal spreads from the step after its publication for as long as it is pending. A decision
spreads from the step after it is made.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from quorumlab.sim_core.built_in.engine.arrays import Ints, Mask
from quorumlab.sim_core.built_in.engine.consensus import Outcome
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.state import RUN_BITS, Proposals, State
from quorumlab.sim_core.built_in.engine.topology import Topology

PENDING, CONFIRMED = int(Outcome.PENDING), int(Outcome.CONFIRMED)
HELD, INFORMED = 0, 1
"""Indices into axis 1 of `Proposals.known`: the node has the proposal, or its decision."""
SENT, DELIVERED, LOST, PROPOSAL_COPIES, DECISION_COPIES, N_COUNTS = range(6)
"""Column indices of `Deliveries.counts`."""


@dataclass(frozen=True)
class Deliveries:
    """The deliveries and message counts of one dissemination step."""

    row: Ints
    """Rows of the confirmed proposals whose decision reached a node, by row, then by node."""
    node: Ints
    """The node that each of these reached."""
    gained: Mask
    """Newly received updates, shaped like `Proposals.known`."""
    counts: Ints
    """Messages sent, delivered and lost, and copies of proposals and decisions in those sent, in the
    order of `SENT`, ... `[n_replicates, 5]`; over a run sent = delivered + lost + in flight."""


@dataclass(frozen=True)
class Exchange:
    """Inputs to one step's exchange, in addition to the state."""

    run: Ints
    """Replicate of each proposal `[n_proposals]`."""
    travels: Mask
    """Whether each proposal, and its decision, is spreading `[n_proposals, 2]`."""
    up: Mask
    """Nodes that are up and have joined `[n_replicates, n_nodes]`."""
    joined: Mask
    counts: Ints
    """Message counts, updated in place; see `Deliveries.counts`."""


class Dissemination:
    """Base class of dissemination protocols. Subclasses implement `_exchange`."""

    shared = True
    """Whether drafts are matched against all nodes' signatures, or only the node's own."""

    def __init__(
        self, config: NetworkConfig, streams: Sequence[Streams], topologies: Sequence[Topology]
    ) -> None:
        self.config = config
        self.streams = streams
        self.topologies = topologies
        self.n_nodes = config.simulation.nodes
        self.n_replicates = len(streams)
        settings: Any = config.dissemination
        self.lengths = {
            "informed": self.n_nodes if self.shared else 0,  # isolated nodes need no tracking
            "flooded": self.n_nodes if settings.kind == "flood" else 0,
            "latency": getattr(settings, "latency", 0),
        }
        """Protocol-dependent axis lengths of `Proposals`."""

    def publish(self, new: Proposals) -> None:
        """Mark new proposals as known to their proposers."""
        new.known[np.arange(len(new)), HELD, new.proposer % self.n_nodes] = True

    def travel(self, state: State, joined: Mask) -> Deliveries:
        """Phase 5: spread proposals and decisions. Return the deliveries and message counts."""
        proposals, shape = state.proposals, (self.n_replicates, self.n_nodes)
        is_pending = (proposals.outcome == PENDING) & (proposals.step < state.step)
        is_decided = (proposals.decided >= 0) & (proposals.decided < state.step)
        exchange = Exchange(
            run=proposals.number >> RUN_BITS,
            travels=np.stack([is_pending, is_decided], axis=1),
            up=(state.up & joined).reshape(shape),
            joined=joined.reshape(shape),
            counts=np.zeros((self.n_replicates, N_COUNTS), dtype=np.int64),
        )
        gained = self._exchange(state, exchange) & ~proposals.known
        proposals.known |= gained
        confirmed = np.flatnonzero(is_decided & (proposals.outcome == CONFIRMED))
        index, node = np.nonzero(gained[confirmed, INFORMED])
        row = confirmed[index]
        return Deliveries(row, node + exchange.run[row] * self.n_nodes, gained, exchange.counts)

    def holding(self, proposals: Proposals, rows: Ints) -> Mask:
        """Return whether the voter in each seat has received the proposal `[len(rows), n_voters]`."""
        voters = proposals.voters[rows]
        held: Mask = proposals.known[rows[:, None], HELD, voters % self.n_nodes] & (voters >= 0)
        return held

    def retire(self, state: State, joined: Mask) -> Mask:
        """Phase 8: return the mask of proposals to keep `[n]`.

        Pending ones stay; a decision stays until all nodes that have joined are informed, and for
        `lifetime` steps at most.
        """
        proposals = state.proposals
        joined = joined.reshape(self.n_replicates, -1)[proposals.number >> RUN_BITS]
        is_spreading = (joined & ~proposals.known[:, INFORMED]).any(axis=1)
        is_spreading &= state.step - proposals.decided < self.config.dissemination.lifetime
        return is_spreading | (proposals.decided < 0)  # type: ignore[no-any-return]

    def _exchange(self, state: State, exchange: Exchange) -> Mask:
        """Return the delivered updates, shaped like `Proposals.known`, and count the messages."""
        raise NotImplementedError


class SharedLedger(Dissemination):
    """Every running node reads the ledger once per step. Each item read counts as one message."""

    def _exchange(self, state: State, exchange: Exchange) -> Mask:
        gained = exchange.travels[:, :, None] & exchange.up[exchange.run][:, None]
        copies = np.zeros((self.n_replicates, 2), dtype=np.int64)
        np.add.at(copies, exchange.run, np.count_nonzero(gained & ~state.proposals.known, axis=2))
        exchange.counts[:, [PROPOSAL_COPIES, DECISION_COPIES]] += copies
        exchange.counts[:, [SENT, DELIVERED]] += copies.sum(axis=1, keepdims=True)
        return gained


class Centralised(SharedLedger):
    """A centre decides alone; nodes send it their traffic and read its decisions.

    Proposals stay with the centre, which votes at once. Each node that is up sends one message a
    step, its traffic; each decision read is one message.
    """

    def publish(self, new: Proposals) -> None:
        """Leave new proposals with the centre."""

    def holding(self, proposals: Proposals, rows: Ints) -> Mask:
        """Return true for every occupied seat, since the centre has all proposals."""
        return np.greater_equal(proposals.voters[rows], 0)

    def _exchange(self, state: State, exchange: Exchange) -> Mask:
        exchange.travels[:, HELD] = False
        exchange.counts[:, [SENT, DELIVERED]] += np.count_nonzero(exchange.up, axis=1)[:, None]
        return super()._exchange(state, exchange)


class Isolated(Dissemination):
    """Nodes do not share proposals: each decides on its own, and nothing is sent."""

    shared = False

    def publish(self, new: Proposals) -> None:
        """Leave new proposals with their proposers."""

    def travel(self, state: State, joined: Mask) -> Deliveries:
        """Phase 5: deliver earlier confirmations to their own proposers, if they are running."""
        proposals = state.proposals
        is_due = (proposals.outcome == CONFIRMED) & (proposals.decided < state.step)
        row = np.flatnonzero(is_due & (state.up & joined)[proposals.proposer])
        counts = np.zeros((self.n_replicates, N_COUNTS), dtype=np.int64)
        return Deliveries(row, proposals.proposer[row], proposals.known, counts)

    def holding(self, proposals: Proposals, rows: Ints) -> Mask:
        """Return true for the proposer's seat."""
        return np.equal(proposals.voters[rows], proposals.proposer[rows, None])

    def retire(self, state: State, joined: Mask) -> Mask:
        """Phase 8: keep pending proposals, and decisions that the proposer has not yet applied."""
        proposals, age = state.proposals, state.step - state.proposals.decided
        is_applied = (age > 0) & (state.up & joined)[proposals.proposer]
        return (proposals.decided < 0) | ~(is_applied | (age >= self.config.dissemination.lifetime))
