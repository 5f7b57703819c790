"""Faults to plant in the agents or in the engine, each with a setting in which it matters."""

from quorumlab.sim_core.built_in.agents import agents, ledger
from quorumlab.sim_core.built_in.engine import consensus, metrics

MESSAGES = metrics._messages


def free_votes(network, *arguments):
    counts = MESSAGES(network, *arguments)
    votes = network.edges["vote"][1:] - network.edges["vote"][:-1]
    return counts | {"messages_sent": counts["messages_sent"] - votes}


def a_third_suffices(_, accept, base):
    return 3 * accept > base


FAULTS = {
    "agents block nothing": ("most collude", agents.AnomalyAgent, "respond", lambda _: None),
    "agents match too narrowly": ("honest", ledger, "MATCH_RADIUS", 1.5),
    "agents do not flip": (
        "flippers in committees",
        agents.Flipper,
        "vote",
        agents.AnomalyAgent.vote,
    ),
    "engine counts no votes as messages": ("honest", metrics, "_messages", free_votes),
    "engine confirms with a third": (
        "flippers",
        consensus,
        "RULES",
        {"majority": a_third_suffices},
    ),
}
"""The setting, and the arguments of `monkeypatch.setattr`."""
