"""The network-wide part of phase 4: each draft becomes a new proposal or supports an existing one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
from numba import float32, njit
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Array, Ints, Mask
from quorumlab.sim_core.built_in.engine.consensus import Outcome, draw_voters
from quorumlab.sim_core.built_in.engine.signatures import is_within
from quorumlab.sim_core.built_in.engine.state import NUMBER, RUN_BITS, Proposals, State

if TYPE_CHECKING:
    from quorumlab.sim_core.built_in.engine.network import Network
    from quorumlab.sim_core.built_in.engine.node_partition import Drafts


def propose(net: Network, drafts: Drafts, joined: Mask) -> None:
    """Phase 4: publish drafts in the order of activation; record proposals and supports."""
    state, settings = net.state, net.config.signature
    number, is_new = np.empty(len(drafts), dtype=np.int64), np.ones(len(drafts), dtype=np.bool_)
    if len(drafts):
        drafts = drafts.take(activation_order(net, drafts.node))
        state.ready_step[drafts.node] = state.step + max(1, settings.cooldown_steps)
        group_size = net.n_nodes if net.dissemination.shared else 1
        _match_drafts(
            drafts.node // group_size, drafts.node // net.n_nodes, drafts.centroid, drafts.scale,
            settings.match_radius, state.next_proposal, number, is_new, *_existing_signatures(state, group_size),
        )  # fmt: skip
    chosen = drafts.take(is_new)
    if len(chosen):
        _publish(net, chosen, number[is_new], joined)
    columns = {name: column for name, column in vars(chosen).items() if name != "node"}
    net.record("proposal", number[is_new], proposer=chosen.node % net.n_nodes, **columns)
    supported, node = number[~is_new], drafts.node[~is_new]
    order = np.lexsort((node, supported))
    net.record("support", supported[order], node=node[order] % net.n_nodes)


def activation_order(net: Network, nodes: Ints) -> Ints:
    """Return the processing order of the drafts of `nodes` (ascending), as row indices."""
    size, state = net.config.simulation, net.state
    if size.activation == "random":
        key = net.uniforms("activation")[nodes]
    elif size.activation == "priority":
        agreed, differed = state.reputation[nodes].T
        key = -agreed / (agreed + differed)
    else:
        return np.arange(len(nodes))
    return np.lexsort((key, nodes // net.n_nodes))


def _existing_signatures(state: State, group_size: int) -> list[Array]:
    """Return the signatures that a draft can support: confirmed ones and pending proposals.

    The columns are number, proposer's group, centroid, scale and eligibility, sorted by group and number.
    """
    confirmed, pending = state.signatures, state.proposals
    number, proposer, centroid, scale = (
        np.concatenate([getattr(confirmed, name), getattr(pending, name)])
        for name in ("number", "proposer", "centroid", "scale")
    )
    is_open = np.ones(len(confirmed), dtype=np.bool_), pending.outcome == int(Outcome.PENDING)
    group = proposer // group_size
    order = np.lexsort((number, group))
    return [c[order] for c in (number, group, centroid, scale, np.concatenate(is_open))]


def _publish(net: Network, drafts: Drafts, number: Ints, joined: Mask) -> None:
    """Add proposals to the state, select their voters and start their dissemination."""
    new = Proposals.empty(len(drafts), **net.lengths)
    for name in ("centroid", "scale", "is_true", "family"):
        getattr(new, name)[:] = getattr(drafts, name)
    new.number[:], new.step[:], new.proposer[:] = number, net.state.step, drafts.node
    new.decided[:] = -1
    new.voters[:] = _seats(net, number, drafts.node, joined)
    net.dissemination.publish(new)
    net.state.proposals = net.state.proposals.append(new).in_order()


def _seats(net: Network, number: Ints, proposer: Ints, joined: Mask) -> NDArray[np.int32]:
    """Return the voters of each proposal, sampled from its replicate's random stream."""
    committees = []
    for r in np.unique(number >> RUN_BITS).tolist():
        selected, first = number >> RUN_BITS == r, r * net.n_nodes
        voters = draw_voters(
            net.config, net.streams[r], number[selected] & NUMBER, proposer[selected] - first,
            joined[first : first + net.n_nodes],
        )  # fmt: skip
        committees.append(np.where(voters < 0, voters, voters + np.int32(first)))
    return np.concatenate(committees)


@njit(cache=True, nogil=True)
def _match_drafts(
    group: Any, replicate: Any, centroid: Any, scale: Any, radius: Any, next_proposal: Any,
    number: Any, is_new: Any, known: Any, known_group: Any, known_centroid: Any, known_scale: Any,
    is_open: Any,
) -> None:  # fmt: skip
    """Write each draft's proposal number, and whether it creates or supports that proposal.

    A draft within a known signature of its group, or else within an earlier new one, supports the
    oldest of these. Both drafts and known signatures are ordered by group.
    """
    limit = float32(radius * radius * centroid.shape[1])
    start = 0
    for k in range(group.shape[0]):
        if group[k] != group[start]:
            start = k
        first = np.searchsorted(known_group, group[k])
        last = np.searchsorted(known_group, group[k], side="right")
        for s in range(first, last):
            if is_open[s] and is_within(centroid[k], known_centroid[s], known_scale[s], limit):
                number[k], is_new[k] = known[s], False
                break
        for t in range(start, k):
            if not is_new[k]:
                break
            if is_new[t] and is_within(centroid[k], centroid[t], scale[t], limit):
                number[k], is_new[k] = number[t], False
        if is_new[k]:
            r = replicate[k]
            number[k] = (r << RUN_BITS) + next_proposal[r]
            next_proposal[r] += 1
