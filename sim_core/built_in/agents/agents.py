"""The nodes: an honest one, and two kinds of liars."""

from __future__ import annotations

from collections import deque

import mesa
import numpy as np
from mesa.discrete_space import Cell, CellAgent

from .ledger import Floats, Mask, Message, Proposal

WARMUP_FLOWS = 256
RECENT_FLOWS = 32
MIN_VARIANCE = 1e-6
MIN_SCALE = 0.5
BALLOTS = {True: "accept", False: "reject", None: "abstain"}


class AnomalyAgent(CellAgent):  # type: ignore[misc]  # mesa has no types
    """A node that watches its own traffic, and agrees with the others on what to block.

    Override `observe`, `detect`, `learn`, `propose`, `vote` or `respond`, or change a class attribute.
    Only `vote` returns something. `__init__` fits the detector, so set what that needs before you call it.

    Attributes:
        flows: This step's flows, with a row for each flow and a column for each feature.
        is_attack: Which of them are attacks. It is for metrics: a real node would not know.
        scores: How unusual each of them is.
        blocked: Which of them match the blacklist.
        flagged: Which of them are blocked, or score above `threshold`.
        recent: The last 32 flows that were not flagged.
        inbox: The messages that arrived in this step, each with a `kind` and a `proposal`.
        blacklist: The confirmed proposals that the node blocks.
    """

    false_alarm_share = 0.01
    """The share of benign warm-up flows that score above the threshold."""
    learning_rate = 0.02
    """The weight of one step's flows in the detector."""
    min_support = 3
    """The flows that a proposal needs."""
    cooldown_steps = 10
    """The steps from one proposal to the next."""
    min_history = 8
    """With fewer recent flows, the node abstains."""
    max_benign_coverage = 0.05
    """The node rejects a signature that matches a larger share of its recent flows."""
    blacklist_capacity = 16
    """A full blacklist drops its oldest signature."""

    def __init__(self, model: mesa.Model, cell: Cell) -> None:
        super().__init__(model)
        model.nodes[self.unique_id] = self
        self.cell = cell
        self.is_honest = True
        self.is_target = bool(self.rng.random() < model.node_share)

        self.flows: Floats = np.empty((0, model.features))
        self.recent: Floats = np.empty((0, model.features))
        self.scores: Floats = np.empty(0)
        self.is_attack: Mask = np.empty(0, dtype=bool)
        self.blocked: Mask = np.empty(0, dtype=bool)
        self.flagged: Mask = np.empty(0, dtype=bool)

        self.inbox: list[Message] = []
        self.heard: dict[Message, int] = {}  # with the step of its arrival
        self.blacklist: deque[Proposal] = deque(maxlen=self.blacklist_capacity)
        self.agreed = self.disagreed = 1
        self.ready_step = 0
        self.warm_up(self.rng.standard_normal((WARMUP_FLOWS, model.features)))

    @property
    def reputation(self) -> float:
        """The share of decisions that it agreed with, starting from one of two."""
        return self.agreed / (self.agreed + self.disagreed)

    @property
    def alarms(self) -> int:
        """The number of flows that it flagged in this step."""
        return int(self.flagged.sum())

    @property
    def neighbours(self) -> list[AnomalyAgent]:
        """The other nodes in its cell and in the eight around it."""
        cells = dict.fromkeys([self.cell, *self.cell.connections.values()])  # each once
        return [agent for cell in cells for agent in cell.agents if agent is not self]

    def warm_up(self, benign: Floats) -> None:
        """Fit the detector and its threshold to benign flows."""
        self.mean, self.variance = benign.mean(axis=0), benign.var(axis=0)
        if not hasattr(type(self), "threshold"):  # a subclass may fix it
            share = 1 - self.false_alarm_share
            self.threshold = float(np.quantile(self.score(benign), share, method="inverted_cdf"))

    def score(self, flows: Floats) -> Floats:
        """Return how unusual each flow is: its mean squared z-score."""
        scores: Floats = ((flows - self.mean) ** 2 / self.variance).mean(axis=-1)
        return scores

    def step(self) -> None:
        """Do the part of a step that needs no other node."""
        self.perform("observe", "is_attack")
        self.perform("detect", "scores", "blocked", "flagged")
        self.is_attack, self.blocked, self.flagged = np.array(
            [self.is_attack, self.blocked, self.flagged], dtype=bool
        )
        self.learn()
        self.recent = np.concatenate([self.recent, self.flows[~self.flagged]])[-RECENT_FLOWS:]

    def perform(self, method: str, *arrays: str) -> None:
        """Call a method that a subclass may have replaced, and check that it sets these arrays."""
        returned = getattr(self, method)()
        if returned is not None or any(len(getattr(self, a)) != len(self.flows) for a in arrays):
            task = getattr(AnomalyAgent, method).__doc__
            raise TypeError(
                f"{type(self).__name__}.{method}() must return nothing, and do this: {task}"
            )

    def observe(self) -> None:
        """Set `flows`, and `is_attack` for each of them."""
        model = self.model
        share = model.flow_share if self.is_target and model.steps > model.attack_start else 0
        self.is_attack = self.rng.random(model.flows_per_node) < share
        self.flows = self.rng.standard_normal((model.flows_per_node, model.features))
        self.flows[self.is_attack] += model.intensity

    def detect(self) -> None:
        """Set `scores`, `blocked` and `flagged` for each flow."""
        self.scores = self.score(self.flows)
        self.blocked = np.zeros(len(self.flows), dtype=bool)
        for signature in self.blacklist:
            self.blocked |= signature.matches(self.flows)
        self.flagged = self.blocked | (self.scores > self.threshold)

    def learn(self) -> None:
        """Move the detector towards the flows that looked normal."""
        normal = self.flows[~self.flagged]
        if len(normal) == 0:
            return
        rate, deviations = self.learning_rate, normal - self.mean
        shift = rate * deviations.mean(axis=0)
        variance = (1 - rate) * self.variance + rate * (deviations**2).mean(axis=0) - shift**2
        self.mean, self.variance = self.mean + shift, np.maximum(variance, MIN_VARIANCE)

    def evidence(self) -> Mask:
        """Return which flows it wants blocked: the alarms that no signature explains."""
        return self.flagged & ~self.blocked

    def propose(self) -> None:
        """Pass a `Proposal` of its evidence to `model.ledger.submit`, if it has enough and need not wait."""
        ledger, chosen = self.model.ledger, self.evidence()
        if chosen.sum() < self.min_support or self.model.steps < self.ready_step:
            return
        if any(proposal.proposer == self.unique_id for proposal in ledger.pending):
            return
        draft = Proposal(
            proposer=self.unique_id,
            step=self.model.steps,
            centroid=self.flows[chosen].mean(axis=0),
            scale=np.maximum(self.flows[chosen].std(axis=0), MIN_SCALE),
            confidence=float(np.mean(1 - self.threshold / self.scores[chosen]).clip(0, 1)),
            is_true=bool(self.is_attack[chosen].mean() > 0.5),
        )
        ledger.submit(draft)
        self.ready_step = self.model.steps + self.cooldown_steps

    def receive(self, message: Message) -> None:
        """Put a message into the inbox, unless it has heard it before."""
        if message not in self.heard:
            self.heard[message] = self.model.steps
            self.inbox.append(message)

    def cast_votes(self) -> None:
        """Vote on each proposal in the inbox for which it has a seat."""
        for kind, proposal in self.inbox:
            if kind == "proposal" and self.unique_id in proposal.voters:
                self.cast(proposal, self.vote(proposal))

    def vote(self, proposal: Proposal) -> bool | None:
        """Return True to accept, False to reject, or None to abstain.

        It accepts a signature that looks unusual, and would block little of its own normal traffic.
        """
        if len(self.recent) < self.min_history:
            return None
        is_unusual = self.score(proposal.centroid) > self.threshold
        return bool(is_unusual and proposal.matches(self.recent).mean() <= self.max_benign_coverage)

    def cast(self, proposal: Proposal, vote: bool | None) -> None:  # noqa: FBT001
        """Send a vote to the ledger. Every call counts."""
        if not isinstance(vote, bool | np.bool_ | None):
            raise TypeError(
                f"{type(self).__name__} voted {vote!r}. "
                "Return True to accept, False to reject, or None to abstain"
            )
        self.model.ledger.add_vote(proposal, self.unique_id, BALLOTS[vote])

    def respond(self) -> None:
        """Blacklist the signatures whose confirmation is in the inbox."""
        for kind, proposal in self.inbox:
            if kind == "decision" and proposal.outcome == "confirmed":
                self.blacklist.append(proposal)

    def move(self) -> None:
        """Walk to an adjacent cell, with the probability `walk_rate`."""
        if self.random.random() < self.model.walk_rate:
            self.cell = self.random.choice(list(self.cell.connections.values()))


class Flipper(AnomalyAgent):
    """A liar that votes against its own opinion."""

    def vote(self, proposal: Proposal) -> bool | None:
        """Return the opposite of an honest vote."""
        opinion = super().vote(proposal)
        return None if opinion is None else not opinion


class Colluder(AnomalyAgent):
    """A liar that works with the other liars to have benign traffic blocked."""

    def evidence(self) -> Mask:
        """Return its most ordinary flows."""
        ordinary = [flow for flow in np.argsort(self.scores) if not self.flagged[flow]]
        chosen = np.zeros_like(self.flagged)
        chosen[ordinary[: 2 * self.min_support]] = True
        return chosen

    def vote(self, proposal: Proposal) -> bool | None:
        """Accept the proposals of liars, and reject all others."""
        return not self.model.nodes[proposal.proposer].is_honest
