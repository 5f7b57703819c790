"""Push, pull and push-pull gossip, and flooding. A call is one exchange between two nodes.

Gossip: Demers et al., "Epidemic algorithms for replicated database maintenance" (PODC 1987). Rounds
are synchronous: a call transfers the updates known at the start of the step, and the receiver
forwards them from the next step. A decision starts at its proposer, which gets one message from the
ledger in the next step that it is up.

A call is lost as a whole with probability `loss`, and so is one to a node that is down. On the
complete graph only nodes that have joined are called; on others a neighbour that has not joined is
like one that is down.

`latency` delays only messages that carry updates. A pull request arrives immediately, and the reply
contains the updates that the callee has at that time.

Each call has its own random numbers, so adding a node does not change those of the others. The
kernels process one replicate, with `known` shaped `[n_proposals, 2, n_nodes]`.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import numpy as np
from numba import njit, uint32, uint64

from quorumlab.sim_core.built_in.engine.arrays import Ints, Mask
from quorumlab.sim_core.built_in.engine.dissemination.base import (
    DECISION_COPIES,
    DELIVERED,
    INFORMED,
    LOST,
    PROPOSAL_COPIES,
    SENT,
    Dissemination,
    Exchange,
)
from quorumlab.sim_core.built_in.engine.philox import philox4x32
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.state import Proposals, State
from quorumlab.sim_core.built_in.engine.topology import Topology


class Messages(Dissemination):
    """Nodes send messages to neighbours.

    In gossip, each node calls random neighbours. Push sends all active updates, pull fetches the
    missing ones, and push-pull does both. In flooding, a node sends each new update once to all
    neighbours, in the next step that it is up.
    """

    def __init__(
        self, config: NetworkConfig, streams: Sequence[Streams], topologies: Sequence[Topology]
    ) -> None:
        super().__init__(config, streams, topologies)
        settings: Any = config.dissemination
        self.settings, self.floods = settings, settings.kind == "flood"
        self._loss = np.uint64(round(settings.loss * 2**32))
        """A call is lost if its random 32-bit word is below this bound."""

    def publish(self, new: Proposals) -> None:
        """Mark new proposals as known to their proposers."""
        super().publish(new)
        if self.floods:
            new.fresh[:] = new.known

    def _exchange(self, state: State, exchange: Exchange) -> Mask:
        proposals, is_up = state.proposals, exchange.up[exchange.run][:, None]
        gained, messages = self._call(state, exchange)
        if self.settings.latency:  # deliver the updates sent `latency` steps ago
            slot = state.step % self.settings.latency
            sent, gained = gained, proposals.due[:, slot] & is_up
            proposals.due[:, slot] = sent
            sent_messages, messages = messages, state.due_messages[:, slot].copy()
            state.due_messages[:, slot] = sent_messages
        exchange.counts[:, DELIVERED] += (messages * exchange.up).sum(axis=1)
        exchange.counts[:, LOST] += (messages * ~exchange.up).sum(axis=1)
        notified = np.flatnonzero(
            exchange.travels[:, INFORMED] & exchange.up.ravel()[proposals.proposer]
        )
        index = notified, INFORMED, proposals.proposer[notified] % self.n_nodes
        n_notified = np.bincount(
            exchange.run[notified[~proposals.known[index]]], minlength=self.n_replicates
        )
        exchange.counts[:, [SENT, DELIVERED, DECISION_COPIES]] += n_notified[:, None]
        gained[index] = True
        if self.floods:
            proposals.fresh &= ~(exchange.travels[:, :, None] & is_up)
            proposals.fresh |= gained & ~proposals.known
        return gained

    def _call(self, state: State, exchange: Exchange) -> tuple[Mask, Ints]:
        """Return the transferred updates and the messages per receiver `[n_replicates, n_nodes]`."""
        proposals, settings = state.proposals, self.settings
        out, messages = np.zeros_like(proposals.known), np.zeros(exchange.up.shape, dtype=np.int64)
        edges = np.searchsorted(exchange.run, np.arange(self.n_replicates + 1))
        for r, (first, last) in enumerate(pairwise(edges)):
            own, up, joined = slice(first, last), exchange.up[r], exchange.joined[r]
            position = state.position[r * self.n_nodes : (r + 1) * self.n_nodes]
            graph = self.topologies[r].neighbours(position)
            common = (
                exchange.travels[own], up, graph.indptr, graph.indices, settings.batch, self._loss,
                state.step, *self.streams[r].key("dissemination"), out[own], messages[r], exchange.counts[r],
            )  # fmt: skip
            if self.floods:
                call_all_neighbours(proposals.fresh[own], joined, *common)
            else:
                members, rank = np.flatnonzero(joined), np.cumsum(joined) - joined
                pushes, pulls = settings.kind != "pull", settings.kind != "push"
                call_random_neighbours(
                    pushes, pulls, settings.fanout, proposals.known[own], members, rank, *common
                )
        return out, messages


@njit(inline="always")
def _callee(i: Any, word: Any, indptr: Any, indices: Any, members: Any, rank: Any) -> Any:
    """Map a random word to a uniformly chosen neighbour of node i, or -1 if it has none.

    Without `indptr` all members are neighbours; `rank` is each node's index among them.
    """
    if indptr.shape[0]:
        degree = indptr[i + 1] - indptr[i]
        if degree == 0:
            return np.int64(-1)
        index = np.int64((uint64(word) * uint64(degree)) >> uint64(32))
        return np.int64(indices[indptr[i] + index])
    if members.shape[0] < 2:
        return np.int64(-1)
    index = np.int64((uint64(word) * uint64(members.shape[0] - 1)) >> uint64(32))
    return np.int64(members[index + (index >= rank[i])])  # skip the caller


@njit(inline="always")
def _count_items(source: Any, target: Any, known: Any, travels: Any) -> Any:
    """Count the active proposals and decisions that `source` has and `target` lacks (-1: all)."""
    n_held, n_informed = np.int64(0), np.int64(0)
    for p in range(travels.shape[0]):
        held = known[p, 0, source] & travels[p, 0]
        informed = known[p, 1, source] & travels[p, 1]
        if target >= 0:
            held &= not known[p, 0, target]
            informed &= not known[p, 1, target]
        n_held += held
        n_informed += informed
    return n_held, n_informed


@njit(inline="always")
def _send(messages: Any, n_held: Any, n_informed: Any, counts: Any) -> None:
    counts[SENT] += messages
    counts[PROPOSAL_COPIES] += n_held
    counts[DECISION_COPIES] += n_informed


@njit(inline="always")
def _deliver(
    source: Any, target: Any, messages: Any, known: Any, travels: Any, out: Any, out_messages: Any
) -> None:
    """Deliver the active updates of `source` to `target`, and count the messages."""
    for p in range(travels.shape[0]):
        out[p, 0, target] |= known[p, 0, source] & travels[p, 0]
        out[p, 1, target] |= known[p, 1, source] & travels[p, 1]
    out_messages[target] += messages


@njit(cache=True, nogil=True)
def call_random_neighbours(
    pushes: Any, pulls: Any, fanout: int, known: Any, members: Any, rank: Any, travels: Any, up: Any,
    indptr: Any, indices: Any, batch: int, loss: Any, step: int, k0: Any, k1: Any, out: Any,
    out_messages: Any, counts: Any,
) -> None:  # fmt: skip
    """Let nodes that are up call `fanout` random neighbours each.

    Call f uses the node's random words 2f (callee) and 2f + 1 (lost if below `loss`). `out`
    receives the delivered updates, and `out_messages` the message counts.
    """
    for i in range(up.shape[0]):
        if not up[i]:
            continue
        n_held, n_informed = np.int64(0), np.int64(0)
        if pushes:
            n_held, n_informed = _count_items(i, -1, known, travels)
            if n_held + n_informed == 0 and not pulls:
                continue
        messages = max(np.int64(1), -(-(n_held + n_informed) // batch))  # at least the request
        a, b, c, d = uint32(0), uint32(0), uint32(0), uint32(0)
        for f in range(fanout):
            if f % 2 == 0:
                a, b, c, d = philox4x32(uint32(f // 2), uint32(0), uint32(i), uint32(step), k0, k1)
            else:
                a, b = c, d
            j = _callee(i, a, indptr, indices, members, rank)
            if j < 0:
                break
            _send(messages, n_held, n_informed, counts)
            if not up[j] or uint64(b) < loss:
                counts[LOST] += messages
                continue
            if pushes:
                _deliver(i, j, messages, known, travels, out, out_messages)
            else:
                counts[DELIVERED] += messages  # requests have no latency
            if pulls:
                new_held, new_informed = _count_items(j, i, known, travels)
                if new_held + new_informed:
                    answers = -(-(new_held + new_informed) // batch)
                    _send(answers, new_held, new_informed, counts)
                    _deliver(j, i, answers, known, travels, out, out_messages)


@njit(cache=True, nogil=True)
def call_all_neighbours(
    fresh: Any, joined: Any, travels: Any, up: Any, indptr: Any, indices: Any, batch: int, loss: Any,
    step: int, k0: Any, k1: Any, out: Any, out_messages: Any, counts: Any,
) -> None:  # fmt: skip
    """Send each running node's new, active updates to all its neighbours.

    Word 0 of (item receiver, node sender, step) says whether the call is lost.
    """
    is_complete = indptr.shape[0] == 0
    for i in range(up.shape[0]):
        if not up[i]:
            continue
        n_held, n_informed = _count_items(i, -1, fresh, travels)
        if n_held + n_informed == 0:
            continue
        messages = -(-(n_held + n_informed) // batch)
        first, last = np.int64(0), np.int64(up.shape[0])
        if not is_complete:
            first, last = indptr[i], indptr[i + 1]
        for index in range(first, last):
            j = index if is_complete else np.int64(indices[index])
            if j == i or (is_complete and not joined[j]):
                continue
            _send(messages, n_held, n_informed, counts)
            is_lost = not up[j]
            if loss > uint64(0) and not is_lost:
                word = philox4x32(uint32(0), uint32(j), uint32(i), uint32(step), k0, k1)[0]
                is_lost = uint64(word) < loss
            if is_lost:
                counts[LOST] += messages
            else:
                _deliver(i, j, messages, fresh, travels, out, out_messages)
