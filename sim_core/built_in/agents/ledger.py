"""What the nodes share: proposed signatures, the votes on them, and the decisions."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import mesa
import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]
Mask = NDArray[np.bool_]

MATCH_RADIUS = 2.0
VOTE_DEADLINE = 5
"""Steps after which a proposal is decided with the votes that it has."""
NEWS_LIFETIME = 100
"""Steps after which a decision stops travelling."""
TABLES = {
    "proposals": ["step", "proposal", "proposer", "confidence", "is_true"],
    "votes": ["step", "proposal", "node", "ballot"],
    "decisions": ["step", "proposal", "outcome", "accept", "reject", "abstain", "registered"],
}


@dataclass(eq=False)
class Proposal:
    """The signature of some flows, which a node wants all nodes to block."""

    proposer: int
    """The node's `unique_id`."""
    step: int
    centroid: Floats
    scale: Floats
    confidence: float
    """From 0 to 1: how far the flows scored above the proposer's threshold."""
    is_true: bool
    """Whether most of the flows were attacks. It is for metrics: a real node would not know."""
    number: int = 0
    voters: list[int] = field(default_factory=list)
    votes: tuple[tuple[int, str], ...] = ()
    """Each voter so far, with "accept", "reject" or "abstain"."""
    outcome: str = "pending"
    """Later "confirmed", "rejected" or "expired"."""

    def matches(self, flows: Floats) -> Mask:
        """Return which flows the signature would block."""
        distances: Floats = np.sqrt((((flows - self.centroid) / self.scale) ** 2).mean(axis=-1))
        return distances <= MATCH_RADIUS


class Message(NamedTuple):
    """News of a proposal, or of the decision on it."""

    kind: Literal["proposal", "decision"]
    proposal: Proposal


def majority(accept: int, reject: int, outstanding: int, seats: int) -> str:
    """Return the outcome of a vote, in which half of the seats must accept or reject.

    >>> majority(accept=3, reject=0, outstanding=2, seats=5), majority(2, 1, 2, 5)
    ('confirmed', 'pending')
    """
    if accept + reject + outstanding < seats / 2:
        return "expired"
    if accept + reject < seats / 2:
        return "pending"
    if accept > reject + outstanding:
        return "confirmed"
    return "rejected" if accept + outstanding <= reject else "pending"


class Ledger:
    """Takes proposals and votes, decides, and writes all three to the model's tables."""

    def __init__(self, model: mesa.Model) -> None:
        self.model = model
        self.published = 0
        self.pending: list[Proposal] = []
        self.confirmed: list[Proposal] = []
        """The signatures that a node still blocks, or has yet to hear of."""
        self.news: dict[Message, int] = {}
        """The messages that still travel, each with the step in which it was written."""

    def submit(self, draft: Proposal) -> None:
        """Publish a draft. If a known signature covers it, count it as support for that one."""
        self.model.counts["messages_sent"] += 1
        if any(known.matches(draft.centroid) for known in self.pending + self.confirmed):
            self.model.counts["supports"] += 1
            return
        draft.number, draft.voters = self.published, self.model.choose_voters()
        self.published += 1
        self.pending.append(draft)
        self.news[Message("proposal", draft)] = self.model.steps
        self.model.counts["proposals"] += 1
        self._record("proposals", draft, draft.proposer, draft.confidence, draft.is_true)

    def add_vote(self, proposal: Proposal, node: int, ballot: str) -> None:
        """Add a vote. The ledger trusts the nodes to vote once, and only where they have a seat."""
        proposal.votes += ((node, ballot),)
        self.model.counts.update(["messages_sent", f"votes_{ballot}"])
        self._record("votes", proposal, node, ballot)

    def decide(self) -> None:
        """Close each vote that has reached its deadline, or whose outcome is certain."""
        for proposal in list(self.pending):
            tally = Counter(ballot for _, ballot in proposal.votes)
            accept, reject, abstain = tally["accept"], tally["reject"], tally["abstain"]
            silent = set(proposal.voters) - {node for node, _ in proposal.votes}
            is_due = self.model.steps >= proposal.step + VOTE_DEADLINE
            seats = len(proposal.voters)
            outcome = majority(accept, reject, 0 if is_due else len(silent), seats)
            if outcome != "pending":
                self._close(proposal, outcome)
                self._record("decisions", proposal, outcome, accept, reject, abstain, seats)

    def forget(self) -> None:
        """Drop the decisions that have finished travelling, and the signatures that no node keeps."""
        agents = self.model.agents
        for message, step in list(self.news.items()):
            is_old = self.model.steps >= step + NEWS_LIFETIME
            if message.kind == "decision" and (is_old or all(message in a.heard for a in agents)):
                del self.news[message]
        self.confirmed = [
            each
            for each in self.confirmed
            if Message("decision", each) in self.news or any(each in a.blacklist for a in agents)
        ]

    def _close(self, proposal: Proposal, outcome: str) -> None:
        proposal.outcome = outcome
        self.pending.remove(proposal)
        del self.news[Message("proposal", proposal)]
        self.news[Message("decision", proposal)] = self.model.steps
        self.model.counts[outcome] += 1
        if outcome == "confirmed":
            self.confirmed.append(proposal)
            truth = "true" if proposal.is_true else "false"
            self.model.counts[f"{truth}_confirmations"] += 1
        if outcome != "expired":
            self._update_reputations(proposal)

    def _update_reputations(self, proposal: Proposal) -> None:
        """Credit the nodes on the winning side. To propose counts as one more vote to accept."""
        winner = "accept" if proposal.outcome == "confirmed" else "reject"
        for node, ballot in [*proposal.votes, (proposal.proposer, "accept")]:
            if ballot == winner:
                self.model.nodes[node].agreed += 1
            elif ballot != "abstain":
                self.model.nodes[node].disagreed += 1

    def _record(self, table: str, proposal: Proposal, *values: object) -> None:
        row = zip(TABLES[table], [self.model.steps, proposal.number, *values], strict=True)
        self.model.datacollector.add_table_row(table, dict(row))
