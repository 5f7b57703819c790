"""The network of nodes, and the order of things in a step."""

from __future__ import annotations

import math
from collections import Counter
from typing import Literal

import mesa
import numpy as np
from mesa.agent import AgentSet
from mesa.discrete_space import OrthogonalMooreGrid

from .agents import AnomalyAgent, Colluder, Flipper
from .arguments import node_class, one_of, positive, share, whole
from .ledger import Ledger
from .reporters import count_flows, make_collector

LIARS = {"colluder": Colluder, "flipper": Flipper}
BATCH = 10
"""So many proposals and decisions for one neighbour count as one message."""


class AnomalyModel(mesa.Model):  # type: ignore[misc]  # mesa has no types
    """Nodes on a torus detect attacks, propose signatures, vote on them, and block the confirmed ones.

    Args:
        nodes: The number of nodes.
        liars: The share of them that lie.
        agent_class: The class of the honest nodes.
        adversary: The kind of the liars: "colluder", "flipper", or a subclass of `AnomalyAgent`.
        committee: The number of voters that are drawn for each proposal. With None, all nodes vote.
        dissemination: Whether all nodes read the "ledger", or neighbours "flood" each other.
        activation: The order in which nodes propose: by number, shuffled, or by reputation.
        walk_rate: The probability that a node moves in a step.
        flows_per_node: The flows that a node sees in a step.
        features: The features of a flow. Those of benign flows are standard normal.
        attack_start: The number of steps before the attack. It then lasts to the end.
        node_share: The probability that a node is a target.
        flow_share: The probability that a flow of a target is an attack.
        intensity: How far an attack shifts each feature.
        rng: The seed, or a generator.

    Raises:
        ValueError: an argument is out of its range.
        TypeError: a class is no subclass of `AnomalyAgent`.

    Examples:
        >>> class Sceptic(AnomalyAgent):
        ...     def vote(self, proposal):
        ...         return super().vote(proposal) and proposal.confidence > 0.5
        >>> model = AnomalyModel(nodes=50, liars=0.2, agent_class=Sceptic, rng=1)
        >>> model.step()
        >>> len(model.agents_by_type[Sceptic])
        40
    """

    def __init__(
        self,
        nodes: int = 50,
        liars: float = 0.0,
        agent_class: type[AnomalyAgent] = AnomalyAgent,
        adversary: str | type[AnomalyAgent] = "colluder",
        committee: int | None = None,
        dissemination: Literal["ledger", "flood"] = "ledger",
        activation: Literal["simultaneous", "random", "priority"] = "simultaneous",
        walk_rate: float = 0.0,
        flows_per_node: int = 20,
        features: int = 8,
        attack_start: int = 10,
        node_share: float = 0.5,
        flow_share: float = 0.3,
        intensity: float = 1.75,
        rng: int | np.random.Generator | None = None,
    ) -> None:
        super().__init__(rng=rng)
        nodes, liars = whole("nodes", nodes), share("liars", liars)
        if isinstance(adversary, str):
            adversary = LIARS[one_of("adversary", adversary, *LIARS)]
        honest_class = node_class("agent_class", agent_class)
        liar_class = node_class("adversary", adversary)
        self.committee = None if committee is None else whole("committee", committee)
        self.dissemination = one_of("dissemination", dissemination, "ledger", "flood")
        self.activation = one_of("activation", activation, "simultaneous", "random", "priority")
        self.walk_rate = share("walk_rate", walk_rate)
        self.flows_per_node = whole("flows_per_node", flows_per_node)
        self.features = whole("features", features)
        self.attack_start = whole("attack_start", attack_start, least=0)
        self.node_share = share("node_share", node_share)
        self.flow_share = share("flow_share", flow_share)
        self.intensity = positive("intensity", intensity)

        self.ledger = Ledger(self)
        self.counts: Counter[str] = Counter()  # of this step
        self.totals: Counter[str] = Counter()  # of all steps
        self.nodes: dict[int, AnomalyAgent] = {}  # by unique_id

        width = math.ceil(math.sqrt(nodes))
        height = math.ceil(nodes / width)
        self.grid = OrthogonalMooreGrid((width, height), torus=True, random=self.random)
        lying = self.choose_liars(nodes, round(liars * nodes))
        for place in range(nodes):
            kind = liar_class if place in lying else honest_class
            agent = kind(self, self.grid[place % width, place // width])
            agent.is_honest &= place not in lying

        self.datacollector = make_collector()
        self.datacollector.collect(self)

    def step(self) -> None:
        """Let all nodes go through each phase, and collect the data."""
        self.counts = Counter()
        self.agents.do("step")  # observe, detect, learn
        self._in_activation_order().do("perform", "propose")
        self._disseminate()
        self.agents.do("cast_votes")
        self.ledger.decide()
        self.agents.do("respond")
        self.ledger.forget()
        self.agents.do("move")

        for agent in self.agents:
            self.counts.update(count_flows(agent))
        self.counts["pending"] = len(self.ledger.pending)
        self.totals.update(self.counts)
        self.datacollector.collect(self)

    def choose_liars(self, nodes: int, count: int) -> set[int]:
        """Return the places of the liars, counted row by row from 0."""
        return set(self.rng.permutation(nodes)[:count].tolist())

    def choose_voters(self) -> list[int]:
        """Return the `unique_id` of each node that may vote on a new proposal."""
        voters: list[int] = self.agents.get("unique_id")
        if self.committee is not None and self.committee < len(voters):
            voters = self.random.sample(voters, self.committee)
        return voters

    def _in_activation_order(self) -> AgentSet:
        if self.activation == "random":
            return self.agents.shuffle()
        if self.activation == "priority":
            return self.agents.sort("reputation", ascending=False)
        return self.agents

    def _disseminate(self) -> None:
        """Fill the inboxes. With flooding, only a proposer reads from the ledger."""
        news = self.ledger.news
        outboxes = {agent: [m for m in agent.inbox if m in news] for agent in self.agents}
        for agent in self.agents:
            agent.inbox = []

        for message, step in news.items():
            proposer = self.nodes[message.proposal.proposer]
            if step == self.steps:  # it has just proposed, and needs no message to know that
                proposer.receive(message)
            elif step == self.steps - 1:
                for reader in self.agents if self.dissemination == "ledger" else [proposer]:
                    self.counts["messages_sent"] += message not in reader.heard
                    reader.receive(message)

        if self.dissemination == "flood":
            for sender, outbox in outboxes.items():
                for neighbour in sender.neighbours:
                    self.counts["messages_sent"] += math.ceil(len(outbox) / BATCH)
                    for message in outbox:
                        neighbour.receive(message)
