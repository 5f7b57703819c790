"""The network-wide phases of a step. Node-local phases are in `node_partition`.

Each phase updates the state and records its ledger entries.
`SimulatedNetwork.step` calls them in order. Details: docs/built-in/model.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
from numba import njit
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.adversaries import Ballot, joined_nodes, wake
from quorumlab.sim_core.built_in.engine.arrays import Doubles, Ints, Mask
from quorumlab.sim_core.built_in.engine.consensus import Outcome, Tally, decide, vote_weights
from quorumlab.sim_core.built_in.engine.dissemination.base import Deliveries
from quorumlab.sim_core.built_in.engine.entries import pack_ballots
from quorumlab.sim_core.built_in.engine.kernels import put_on_blacklists
from quorumlab.sim_core.built_in.engine.node_partition import StepInputs
from quorumlab.sim_core.built_in.engine.philox import UNIT, pick_words
from quorumlab.sim_core.built_in.engine.random_streams import Purpose
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.signatures import cover_references, find_number
from quorumlab.sim_core.built_in.engine.state import NUMBER, RUN_BITS, Received, Signatures, State
from quorumlab.sim_core.built_in.engine.worms import infected_now, spread_worms

if TYPE_CHECKING:
    from quorumlab.sim_core.built_in.engine.network import Network

PENDING, CONFIRMED, EXPIRED = map(int, (Outcome.PENDING, Outcome.CONFIRMED, Outcome.EXPIRED))
NO_BALLOT, ACCEPT, REJECT = map(int, (Ballot.NONE, Ballot.ACCEPT, Ballot.REJECT))
"""Plain integers, because enums are slow in compiled code and array comparisons."""
_REGISTERED = 4


def step_inputs(config: NetworkConfig, state: State, received_radius: float) -> StepInputs:
    """Return the inputs to phases 1 to 4. `received_radius` is the previous step's match radius."""
    able = state.ready_step <= state.step
    pending = state.proposals.outcome == PENDING
    infected = infected_now(config, state.infected, state.step)
    able[state.proposals.proposer[pending]] = False
    return StepInputs(
        step=state.step,
        up=state.up,
        able=able,
        awake=state.awake,
        infected=infected.swapaxes(0, 1).reshape(-1 if infected.size else 0, len(state.up)),
        blacklist=state.blacklist,
        signatures=state.signatures,
        received=state.received,
        received_radius=received_radius,
        wants_histogram=state.step % config.metrics.auroc_every == 0,
        counts_histogram=state.step >= config.metrics.from_step,
    )


def vote(net: Network) -> None:
    """Phase 6: each eligible voter votes once on each pending proposal it has received."""
    state, proposals = net.state, net.state.proposals
    pending = np.flatnonzero(proposals.outcome == PENDING)
    voters = proposals.voters[pending]
    eligible = net.dissemination.holding(proposals, pending) & (voters >= 0)
    eligible &= (proposals.ballots[pending] == NO_BALLOT) & state.up[voters]
    index, seat = np.nonzero(eligible)
    row, node = pending[index], voters[index, seat].astype(np.int64)
    ballots = _ballots(net, row, node) if row.size else np.zeros(0, dtype=np.uint8)
    proposals.ballots[row, seat] = ballots
    cast = ballots != NO_BALLOT
    net.record(
        "vote", proposals.number[row[cast]], node=node[cast] % net.n_nodes, ballot=ballots[cast]
    )


def _ballots(net: Network, row: Ints, node: Ints) -> NDArray[np.uint8]:
    """Return the ballot of `node[k]` on the proposal in `row[k]`."""
    proposals, settings = net.state.proposals, net.config.voting
    if settings.mode == "competence":  # independently correct with a fixed probability
        is_right = vote_uniforms(net, "votes", row, node) < settings.competence
        accept = proposals.is_true[row] == is_right
        opinion = np.where(accept, Ballot.ACCEPT, Ballot.REJECT).astype(np.uint8)
    else:
        opinion = net.partitions.evaluate_signatures(proposals.centroid, proposals.scale, row, node)
    if net.config.dissemination.kind == "centralised":
        return opinion  # the centre is trusted
    active = net.malicious & net.state.awake
    attacking = np.flatnonzero(active[node])
    if attacking.size:
        proposer = proposals.proposer[row[attacking]]
        opinion[attacking] = net.adversary.ballots(
            opinion[attacking],
            own=proposer == node[attacking],
            by_malicious=active[proposer],
            uniforms=vote_uniforms(net, "adversary", row[attacking], node[attacking]),
        )
    return opinion


def vote_uniforms(net: Network, purpose: Purpose, row: Ints, node: Ints) -> Doubles:
    """Return a uniform random number per (proposal, node) pair, independent of the step."""
    out, number = np.empty(len(row), dtype=np.uint32), net.state.proposals.number[row]
    keys = np.array([streams.key(purpose) for streams in net.streams])[number >> RUN_BITS]
    pick_words(out, node % net.n_nodes, (number & NUMBER) + 1, keys[:, 0], keys[:, 1])
    return out.astype(np.float64) * UNIT


def decide_proposals(net: Network) -> None:
    """Phase 7: apply the consensus rule and record this step's decisions."""
    config, state, proposals = net.config, net.state, net.state.proposals
    rows = np.flatnonzero(proposals.outcome == PENDING)
    ballots, voters = proposals.ballots[rows], proposals.voters[rows]
    counts = tally_ballots(ballots, voters, np.ones(len(state.up), dtype=np.int64))
    weights = counts
    if config.consensus.kind == "weighted":
        weights = tally_ballots(ballots, voters, vote_weights(state.reputation))
    due = state.step - proposals.step[rows] >= config.consensus.vote_deadline
    outcome = decide(config.consensus, counts, weights, due)
    closed = np.flatnonzero(outcome != PENDING)
    decided = rows[closed]
    proposals.outcome[decided] = outcome[closed]
    proposals.decided[decided] = state.step
    accept, reject, registered = (
        counts.accept[closed],
        counts.reject[closed],
        counts.registered[closed],
    )
    net.record(
        "decision",
        proposals.number[decided],
        outcome=outcome[closed],
        accept=accept,
        reject=reject,
        abstain=registered - counts.outstanding[closed] - accept - reject,
        registered=registered,
        ballots=pack_ballots(ballots[closed]),
    )


def tally_ballots(ballots: NDArray[np.uint8], voters: NDArray[np.int32], weight: Ints) -> Tally:
    """Sum the vote weights of each ballot type in `ballots` `[n_proposals, n_voters]`.

    `weight` has each node's weight `[n_nodes]`. Voter -1 marks an empty seat.
    """
    counts = np.zeros((5, len(ballots)), dtype=np.int64)
    _tally(ballots, voters, weight, counts)
    return Tally(
        accept=counts[Ballot.ACCEPT],
        reject=counts[Ballot.REJECT],
        registered=counts[_REGISTERED],
        outstanding=counts[Ballot.NONE],
    )


def respond(net: Network, arrived: Deliveries, joined: Mask) -> None:
    """Phase 8: update blacklists and reputations, and drop unused proposals and signatures."""
    state, proposals = net.state, net.state.proposals
    fresh = np.flatnonzero(proposals.decided == state.step)
    confirmed = fresh[proposals.outcome[fresh] == CONFIRMED]
    if confirmed.size:
        _add_signatures(net, confirmed)
    number = proposals.number[arrived.row]
    put_on_blacklists(state.blacklist, state.blacklist_count, arrived.node, number)
    retained = (state.blacklist[arrived.node] == number[:, None]).any(axis=1)
    state.received = Received(arrived.node[retained], number[retained])
    move_reputations(
        state.reputation, fresh, proposals.outcome, proposals.proposer, proposals.voters,
        proposals.ballots,
    )  # fmt: skip
    state.awake = wake(net.config, net.malicious, state.reputation, state.awake)
    stays = net.dissemination.retire(state, joined)
    retired_confirmed = bool((proposals.outcome[~stays] == CONFIRMED).any())
    if not stays.all():
        state.proposals = proposals.take(stays)
    if len(state.signatures) and (retired_confirmed or number.size):
        in_use = np.isin(state.signatures.number, state.proposals.number)
        _mark_held(state.blacklist, state.signatures.number, in_use)
        if not in_use.all():
            state.signatures = state.signatures.take(in_use)


def _add_signatures(net: Network, rows: Ints) -> None:
    """Add confirmed proposals to the known signatures, in order of number."""
    confirmed, radius = net.state.proposals.take(rows), net.config.signature.match_radius
    references = net.references[confirmed.number >> RUN_BITS]
    covers = cover_references(references, confirmed.centroid, confirmed.scale, radius)
    shape = confirmed.centroid, confirmed.scale
    more = Signatures(confirmed.number, confirmed.proposer, *shape, covers)
    net.state.signatures = net.state.signatures.append(more).in_order()


def move(net: Network, joined: Mask) -> Ints:
    """Phase 9: apply movement, worm spread, churn and joins. Return the new infection counts."""
    config, state = net.config, net.state
    before = np.count_nonzero(state.infected >= 0, axis=(1, 2))
    if state.infected.size or state.position.size:
        for r, topology in enumerate(net.topologies):
            rows = slice(r * net.n_nodes, (r + 1) * net.n_nodes)
            position, up, immune = state.position[rows], state.up[rows], net.immune[rows]
            topology.walk(position, up, state.step)
            neighbours = topology.neighbours(position)
            spread_worms(
                config, net.streams[r], neighbours, state.infected[r], up, immune, state.step
            )
    infections: Ints = np.count_nonzero(state.infected >= 0, axis=(1, 2)) - before
    if config.churn.crash_rate > 0:
        u = net.uniforms("churn")
        survives, returns = u >= config.churn.crash_rate, u < config.churn.recovery_rate
        state.up = np.where(state.up, survives, returns & joined)
    joining = joined_nodes(config, net.malicious, state.step + 1) & ~joined
    if joining.any():
        state.up = state.up | joining
    return infections


@njit(cache=True, nogil=True)
def _mark_held(blacklist: Any, number: Any, held: Any) -> None:
    """Set `held` for each of the numbers (ascending) that is in a blacklist."""
    index = 0
    for i in range(blacklist.shape[0]):
        for slot in range(blacklist.shape[1]):
            if blacklist[i, slot] >= 0:
                index = find_number(number, blacklist[i, slot], index)
                held[index] = True


@njit(cache=True, nogil=True)
def _tally(ballots: Any, voters: Any, weight: Any, counts: Any) -> None:
    for p in range(ballots.shape[0]):
        for seat in range(ballots.shape[1]):
            if voters[p, seat] >= 0:
                counts[ballots[p, seat], p] += weight[voters[p, seat]]
                counts[_REGISTERED, p] += weight[voters[p, seat]]


@njit(cache=True, nogil=True)
def move_reputations(
    reputation: Any, rows: Any, outcome: Any, proposer: Any, voters: Any, ballots: Any
) -> None:
    """Update voters' and proposers' reputations by their agreement with the decisions in `rows`."""
    for p in rows:
        if outcome[p] == EXPIRED:
            continue
        agreeing = ACCEPT if outcome[p] == CONFIRMED else REJECT
        for seat in range(voters.shape[1]):
            ballot = ballots[p, seat]
            if voters[p, seat] >= 0 and ballot in (ACCEPT, REJECT):
                reputation[voters[p, seat], 0 if ballot == agreeing else 1] += 1
        reputation[proposer[p], 0 if outcome[p] == CONFIRMED else 1] += 1
