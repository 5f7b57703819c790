"""Give the agents the engine's random draws. They must then do the same in every step.

The engine has 32-bit floats. About one flow in a million lies so near a threshold or a radius that
the models judge it differently, so keep the runs small.
"""

import pytest
from mesa.agent import AgentSet

from quorumlab.mesa import AnomalyAgent, AnomalyModel
from quorumlab.sim_core.built_in.agents.model import LIARS
from quorumlab.sim_core.built_in.agents.reporters import COUNTS
from quorumlab.sim_core.built_in.engine.adversaries import Ballot
from quorumlab.sim_core.built_in.engine.consensus import Outcome
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from tests.support.anomaly.agreement import engine_config


class Following:
    """A node with the flows and the walk of the engine's node."""

    def warm_up(self, _):
        super().warm_up(self.model.warmup[self.unique_id - 1].astype(float))

    def observe(self):
        self.flows = self.model.traffic.x[self.unique_id - 1].astype(float)
        self.is_attack = self.model.traffic.y[self.unique_id - 1] > 0

    def move(self):
        row, column = self.model.engine.state.position[self.unique_id - 1]
        self.cell = self.model.grid[column, row]


class Follower(AnomalyModel):
    """Steps an engine first, and takes its liars, committees and random order."""

    def __init__(self, engine, adversary="colluder", **arguments):
        self.engine, self.warmup = engine, engine.traffic.warmup()
        honest = type("Honest", (Following, AnomalyAgent), {})
        liar = type("Liar", (Following, LIARS[adversary]), {})
        super().__init__(**arguments, agent_class=honest, adversary=liar, rng=0)

    def step(self):
        self.traffic = self.engine.traffic.draw(self.engine.state.step)
        self.order = self.engine.uniforms("activation").argsort()
        self.engine.step()
        super().step()

    def choose_liars(self, _, count):
        assert count == self.engine.malicious.sum()
        return set(self.engine.malicious.nonzero()[0])

    def choose_voters(self):
        proposals = self.engine.travelled
        return (proposals.voters[proposals.number == self.ledger.published] + 1).ravel().tolist()

    def _in_activation_order(self):
        if self.activation == "random":
            return AgentSet([self.nodes[node + 1] for node in self.order], random=self.random)
        return super()._in_activation_order()


AS_IN_TABLES = {
    **dict.fromkeys(["step", "node", "proposer"], lambda number: number + 1),
    "ballot": lambda code: Ballot(code).name.lower(),
    "outcome": lambda code: Outcome(code).name.lower(),
}


def first_difference(arguments, seed, steps):
    """Return where counts, reputations, blacklists or tables first differ, or None."""
    engine = SimulatedNetwork(engine_config(arguments, steps), seed=seed)
    model, entries = Follower(engine, **arguments), []
    for step in range(steps):
        model.step()
        entries.append(engine.entries)
        series, metrics = model.datacollector.model_vars, engine.entries["metrics"][0]
        pairs = {name: (metrics[name], series[name][-1]) for name in COUNTS}
        pairs["reputations"] = (
            engine.state.reputation.tolist(),
            model.agents.get(["agreed", "disagreed"]),
        )
        pairs["blacklists"] = (
            [set(row) - {-1} for row in engine.state.blacklist.tolist()],
            [{each.number for each in agent.blacklist} for agent in model.agents],
        )
        for name, (expected, found) in pairs.items():
            if expected != found:
                return f"step {step}, {name}: the engine has {expected}, the agents {found}"
    for name, table in model.datacollector.tables.items():
        rows = [row for step in entries for row in step[name.removesuffix("s")]]
        expected = sorted([AS_IN_TABLES.get(c, float)(row[c]) for c in table] for row in rows)
        for theirs, ours in zip(expected, sorted(zip(*table.values(), strict=True)), strict=True):
            if list(ours) != pytest.approx(theirs, abs=1e-4):  # the engine has 32-bit floats
                return f"{name}: the engine has {theirs}, the agents {ours}"
    return None
