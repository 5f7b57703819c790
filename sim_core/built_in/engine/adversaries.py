"""Selection and behaviour of malicious nodes. Adversaries never see the ground truth."""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Doubles, Floats, Mask
from quorumlab.sim_core.built_in.engine.plugins import load
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.protocol import (
    SignatureConfig,
    SleeperAdversary,
    SybilAdversary,
    malicious_count,
)

Ballots = NDArray[np.uint8]


class Ballot(IntEnum):
    """A vote, as the ledger stores it (2 bits)."""

    NONE = 0
    ACCEPT = 1
    REJECT = 2
    ABSTAIN = 3


NONE, ACCEPT, REJECT, ABSTAIN = (np.uint8(ballot) for ballot in Ballot)


class Adversary:
    """Base class for the behaviour of malicious nodes. The default methods follow the protocol."""

    def __init__(self, config: Any) -> None:
        self._config = config

    def supporting_flows(
        self, support: Mask, score: Floats, flagged: Mask, config: SignatureConfig
    ) -> Mask:
        """Return the flows from which malicious nodes build signatures.

        `support` `[n_malicious, n_flows]` are the flows that an honest node in their place would use.
        """
        return support

    def ballots(
        self, opinion: Ballots, *, own: Mask, by_malicious: Mask, uniforms: Doubles
    ) -> Ballots:
        """Return the malicious nodes' ballots. `Ballot.NONE` withholds a vote.

        Args:
            opinion: The ballot of an honest node, per (voter, proposal) pair `[n_pairs]`.
            own: Whether the proposal is the voter's own.
            by_malicious: Whether the proposer is malicious.
            uniforms: A uniform random number for each pair.
        """
        return opinion


class Silent(Adversary):
    """Never proposes and never votes: a crash fault that still counts as registered."""

    def supporting_flows(
        self, support: Mask, score: Floats, flagged: Mask, config: SignatureConfig
    ) -> Mask:
        """Return no flows."""
        return np.zeros_like(support)

    def ballots(
        self, opinion: Ballots, *, own: Mask, by_malicious: Mask, uniforms: Doubles
    ) -> Ballots:
        """Return no ballot for anything."""
        return np.full_like(opinion, NONE)


class RandomVoter(Adversary):
    """Votes at random, and proposes like an honest node."""

    def ballots(
        self, opinion: Ballots, *, own: Mask, by_malicious: Mask, uniforms: Doubles
    ) -> Ballots:
        """Return accept with the configured probability, otherwise reject."""
        return np.where(uniforms < self._config.accept_probability, ACCEPT, REJECT)


class Flipper(Adversary):
    """Votes the opposite of what its own detector says; proposes like an honest node."""

    def ballots(
        self, opinion: Ballots, *, own: Mask, by_malicious: Mask, uniforms: Doubles
    ) -> Ballots:
        """Return accept for reject and reject for accept."""
        return np.array([NONE, REJECT, ACCEPT, ABSTAIN])[opinion]


class Poisoner(Adversary):
    """Proposes and accepts signatures of its own benign flows. Otherwise votes honestly.

    It uses its `2 * min_support` lowest-scoring flows. They form a tight cluster, which looks like
    an attack to nodes that carry other services.
    """

    def supporting_flows(
        self, support: Mask, score: Floats, flagged: Mask, config: SignatureConfig
    ) -> Mask:
        """Return each malicious node's lowest-scoring unflagged flows."""
        unflagged_score = np.where(flagged, np.inf, score)
        lowest = np.argsort(unflagged_score, axis=1, kind="stable")[:, : 2 * config.min_support]
        chosen = np.zeros_like(flagged)
        np.put_along_axis(chosen, lowest, True, axis=1)
        return chosen & ~flagged

    def ballots(
        self, opinion: Ballots, *, own: Mask, by_malicious: Mask, uniforms: Doubles
    ) -> Ballots:
        """Return the honest opinion, and accept for its own proposal."""
        return np.where(own, ACCEPT, opinion)


class Colluder(Poisoner):
    """A poisoner that accepts malicious nodes' proposals and rejects all others.

    Also used for sleepers once they wake, and for sybils (Douceur, "The Sybil attack", 2002) once
    they join.
    """

    def ballots(
        self, opinion: Ballots, *, own: Mask, by_malicious: Mask, uniforms: Doubles
    ) -> Ballots:
        """Accept proposals from malicious nodes and reject all others."""
        return np.where(by_malicious, ACCEPT, REJECT)


ADVERSARIES: dict[str, Callable[[Any], Adversary]] = {
    "none": Adversary,
    "silent": Silent,
    "random_voter": RandomVoter,
    "flipper": Flipper,
    "poisoner": Poisoner,
    "colluder": Colluder,
    "sleeper": Colluder,
    "sybil": Colluder,
}


def make_adversary(config: NetworkConfig) -> Adversary:
    """Return the strategy that `config.adversary.kind` names."""
    kind = config.adversary.kind
    make = ADVERSARIES.get(kind) or load("adversary", kind).make
    adversary: Adversary = make(config.adversary)
    return adversary


def choose_malicious(config: NetworkConfig, streams: Streams) -> Mask:
    """Return the mask of malicious nodes `[n_nodes]`: a prefix of one random node order.

    The set for a larger share contains the set for a smaller one. Adding a node does not change the
    relative order of the others.
    """
    n_nodes = config.simulation.nodes
    malicious = np.zeros(n_nodes, dtype=np.bool_)
    n_malicious = malicious_count(config.adversary, n_nodes)
    order = streams.uniforms("adversary", n_nodes)[:, 0]
    malicious[np.argsort(order, kind="stable")[:n_malicious]] = True
    return malicious


def joined_nodes(config: NetworkConfig, malicious: Mask, step: int) -> Mask:
    """Return which nodes are in the network in a step `[n_nodes]`: sybils join late."""
    adversary = config.adversary
    if isinstance(adversary, SybilAdversary) and step < adversary.join_step:
        return ~malicious
    return np.ones(len(malicious), dtype=np.bool_)


def wake(config: NetworkConfig, malicious: Mask, reputation: Doubles, awake: Mask) -> Mask:
    """Wake sleepers whose reputation reached the threshold. Return the new mask `[n_nodes]`.

    `awake` is the previous mask. For other adversaries it is always all true.
    """
    if not isinstance(config.adversary, SleeperAdversary):
        return awake
    mean = reputation[:, 0] / (reputation[:, 0] + reputation[:, 1])
    active: Mask = awake | (malicious & (mean >= config.adversary.wake_reputation))
    return active
