"""Consensus rules and committee selection."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import Any

import numpy as np
from numba import njit, uint32, uint64
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Doubles, Ints, Mask
from quorumlab.sim_core.built_in.engine.philox import philox4x32
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.protocol import (
    BftConsensus,
    ConsensusBase,
    SupermajorityConsensus,
)
from quorumlab.sim_core.built_in.engine.state import Table

Rule = Callable[[Any, Ints, Ints], Mask]
"""(config, accepting votes, total votes) -> whether each proposal is confirmed."""
WEIGHT_UNIT = 65_536
"""Vote weight for a mean reputation of 1. Weights are integers so that sums are exact."""


class Outcome(IntEnum):
    """The status of a proposal, as stored in the ledger."""

    PENDING = 0
    CONFIRMED = 1
    REJECTED = 2
    EXPIRED = 3


@dataclass
class Tally(Table):
    """Vote counts or vote weights. Arrays have shape `[n_proposals]`."""

    accept: Ints
    reject: Ints
    registered: Ints
    """All eligible voters."""
    outstanding: Ints
    """Eligible voters that have neither voted nor abstained."""

    @classmethod
    def join(cls, parts: Sequence[Tally]) -> Tally:
        """Return the rows of one or more tallies, in order."""
        return parts[0].append(*parts[1:])


def majority(config: ConsensusBase, accept: Ints, base: Ints) -> Mask:
    """Return whether more than half accept.

    >>> majority(ConsensusBase(), np.array([5, 6]), np.array([10, 10]))
    array([False,  True])
    """
    return np.greater(2 * accept, base)


def supermajority(config: SupermajorityConsensus, accept: Ints, base: Ints) -> Mask:
    """Return whether at least `config.share` accept.

    >>> supermajority(SupermajorityConsensus(share=2 / 3), np.array([5, 6]), np.array([9, 9]))
    array([False,  True])
    """
    enough: Mask = accept >= np.maximum(np.ceil(config.share * base - 1e-9), 1)
    return enough


def bft(config: BftConsensus, accept: Ints, base: Ints) -> Mask:
    """Return whether a Byzantine quorum of all registered voters accepts.

    The quorum is floor((n + f) / 2) + 1 of n. With f < n / 3 malicious voters, any two quorums
    share an honest voter (Malkhi and Reiter, "Byzantine quorum systems", 1998).

    >>> bft(BftConsensus(), np.array([2, 3, 20, 21]), np.array([4, 4, 31, 31]))
    array([False,  True, False,  True])
    """
    f = (base - 1) // 3
    enough: Mask = accept > (base + f) // 2
    return enough


RULES: dict[str, Rule] = {
    "majority": majority,
    "supermajority": supermajority,
    "weighted": majority,
    "bft": bft,
}


def vote_weights(reputation: Doubles) -> Ints:
    """Return the weight of each node's vote from its Beta counts `[n_nodes, 2]`.

    >>> vote_weights(np.array([[1.0, 1.0], [3.0, 1.0]]))
    array([32768, 49152])
    """
    agreed, differed = reputation[:, 0], reputation[:, 1]
    weights: Ints = np.floor(WEIGHT_UNIT * agreed / (agreed + differed)).astype(np.int64)
    return weights


def decide(config: ConsensusBase, votes: Tally, weights: Tally, due: Mask) -> NDArray[np.uint8]:
    """Return an `Outcome` per proposal; PENDING where outstanding votes can still change it.

    Votes missing at the deadline are ignored. Abstentions count as not cast, so with `base=all`
    they count against the proposal. A proposal below `min_turnout` expires.

    Args:
        config: The rule and its settings.
        votes: Unweighted counts, used for turnout.
        weights: The tally that the rule evaluates, weighted or not.
        due: Whether the deadline is reached `[n_proposals]`.
    """
    kind: str = config.kind  # type: ignore[attr-defined]  # every member of the union has it
    rule = RULES[kind]
    over_all = getattr(config, "base", "all") == "all"
    turnout = votes.accept + votes.reject
    needed = np.ceil(config.min_turnout * votes.registered - 1e-9)
    cast = weights.accept + weights.reject
    base = weights.registered if over_all else cast + weights.outstanding
    surely_confirmed = rule(config, weights.accept, base)
    surely_rejected = ~rule(config, weights.accept + weights.outstanding, base)
    final = due | (votes.outstanding == 0)
    confirmed = rule(config, weights.accept, weights.registered if over_all else cast)
    outcome = np.where(surely_rejected, int(Outcome.REJECTED), int(Outcome.PENDING))
    outcome[surely_confirmed] = int(Outcome.CONFIRMED)
    outcome[final & confirmed] = int(Outcome.CONFIRMED)
    outcome[final & ~confirmed] = int(Outcome.REJECTED)
    low_turnout = turnout < needed
    unreachable = turnout + votes.outstanding < needed
    outcome[low_turnout] = int(Outcome.PENDING)
    outcome[low_turnout & (final | unreachable)] = int(Outcome.EXPIRED)
    return outcome.astype(np.uint8)


def draw_voters(
    config: NetworkConfig, streams: Streams, number: Ints, proposer: Ints, joined: Mask
) -> NDArray[np.int32]:
    """Return the voters of each proposal, ascending, -1 for empty seats `[n, config.n_voters]`.

    Isolated nodes and the centre decide alone. Otherwise every joined node votes if there are
    enough seats. If not, a committee is sampled without replacement, seeded by the proposal's
    number (sortition; Gilad et al., "Algorand", SOSP 2017).
    """
    voters = np.full((len(number), config.n_voters), -1, dtype=np.int32)
    if config.dissemination.kind in ("none", "centralised"):
        voters[:, 0] = proposer
        return voters
    n_joined = int(np.count_nonzero(joined))
    if n_joined <= config.n_voters:
        voters[:, :n_joined] = np.flatnonzero(joined)
        return voters
    k0, k1 = streams.key("committee")
    _draw_committees(voters, number, joined, k0, k1)
    voters.sort(axis=1)
    return voters


@njit(cache=True, nogil=True)
def _draw_committees(voters: Any, number: Any, joined: Any, k0: Any, k1: Any) -> None:
    """Fill each row with distinct joined nodes. Requires more joined nodes than seats.

    Candidate c is the first word of counter (c, 0, 0, number), scaled to the node range. Candidates
    that are already seated or have not joined are skipped.
    """
    n_nodes, n_seats = joined.shape[0], voters.shape[1]
    seated = np.zeros(n_nodes, np.bool_)
    for p in range(number.shape[0]):
        n_taken, call = 0, 0
        while n_taken < n_seats:
            word = philox4x32(uint32(call), uint32(0), uint32(0), uint32(number[p]), k0, k1)[0]
            call += 1
            node = np.int64((uint64(word) * uint64(n_nodes)) >> uint64(32))
            if joined[node] and not seated[node]:
                seated[node] = True
                voters[p, n_taken] = node
                n_taken += 1
        for seat in range(n_seats):
            seated[voters[p, seat]] = False
