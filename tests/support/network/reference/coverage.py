"""Names of what occurs in a step: models in which nothing happens agree easily."""

from __future__ import annotations

from collections.abc import Iterator

from quorumlab.sim_core.built_in.engine.adversaries import ADVERSARIES
from quorumlab.sim_core.built_in.engine.consensus import RULES
from quorumlab.sim_core.built_in.engine.detectors import DETECTORS
from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from quorumlab.sim_core.built_in.engine.entries import KINDS
from quorumlab.sim_core.built_in.engine.settings.protocol import SECTIONS
from quorumlab.sim_core.built_in.engine.topology import TOPOLOGIES
from tests.support.network.reference.agents import ABSTAIN, Silent
from tests.support.network.reference.model import OracleModel

OUTCOMES = {1: "confirmed", 2: "rejected", 3: "expired"}
COUNTS = (
    "infected", "messages_lost", "messages_in_flight", "votes_abstain", "supports",
    "false_confirmations",
)  # fmt: skip
"""Metrics that must be above zero in some step."""
REQUIRED = {
    *COUNTS, "flow matched", "blacklist full", "node down", "immune node", "immunity stops worm",
    "decision comes too late", "decided without votes", "committee", "committee without sybils",
    "auroc",
    *(f"entry {kind}" for kind in KINDS),
    *(f"intervention in {section}" for section in SECTIONS),
    *(f"{rule} {outcome}" for rule in RULES for outcome in OUTCOMES.values()),
    *(f"{kind} liar acts" for kind in ADVERSARIES if kind != "none"),
    *(f"{kind} brings a signature" for kind in DISSEMINATIONS),
    *(f"{kind} carries a signature" for kind in TOPOLOGIES),
    *(f"{kind} alarms" for kind in DETECTORS),
}  # fmt: skip


def events_of_step(model: OracleModel) -> Iterator[str]:
    """Yield what has occurred in the last step."""
    config, entries = model.config, model.entries
    row, alerts = entries["metrics"][0], entries["alert"]
    yield from (f"entry {kind}" for kind in KINDS if len(entries[kind]))
    yield from (name for name in COUNTS if row[name] > 0)
    conditions = {
        "auroc": row["auroc"] == row["auroc"],
        "flow matched": alerts["matched"].any(),
        f"{config.detector.kind} alarms": not alerts["matched"].all(),
        "immunity stops worm": model.spared,
        "decision comes too late": model.dissemination.stale,
    }
    yield from (name for name, occurs in conditions.items() if occurs)
    if model.now - 1 == model.intervention.step:
        yield from (f"intervention in {name}" for name in model.intervention.replaced)
    yield from _events_of_decisions(model)
    yield from _events_of_nodes(model)


def _events_of_decisions(model: OracleModel) -> Iterator[str]:
    for proposal in model.decided_now:
        yield f"{model.config.consensus.kind} {OUTCOMES[proposal.outcome]}"
        n_joined = sum(node.has_joined(proposal.step) for node in model.nodes)
        if 1 < len(proposal.seats) < n_joined:
            yield "committee" if n_joined == len(model.nodes) else "committee without sybils"
        if set(proposal.ballots.values()) <= {ABSTAIN}:
            yield "decided without votes"


def _events_of_nodes(model: OracleModel) -> Iterator[str]:
    for node in model.nodes:
        if node.lies and (node.cast or node.draft is not None or isinstance(node, Silent)):
            yield f"{model.config.adversary.kind} liar acts"
        if not node.was_up:
            yield "node down"
        if node.learned:
            yield f"{model.config.dissemination.kind} brings a signature"
        if any(proposal.proposer is not node for proposal in node.learned):
            yield f"{model.config.topology.kind} carries a signature"
        if len(node.blacklist) == node.blacklist.maxlen:
            yield "blacklist full"
        if any(node.is_immune(target) for target in range(len(model.targets))):
            yield "immune node"
