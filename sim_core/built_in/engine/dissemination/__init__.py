"""Dissemination protocols for proposals and decisions, and their registry."""

from __future__ import annotations

from quorumlab.sim_core.built_in.engine.dissemination.base import (
    Centralised,
    Dissemination,
    Isolated,
    SharedLedger,
)
from quorumlab.sim_core.built_in.engine.dissemination.gossip import Messages

DISSEMINATIONS: dict[str, type[Dissemination]] = {
    "ledger": SharedLedger,
    "push": Messages,
    "pull": Messages,
    "push_pull": Messages,
    "flood": Messages,
    "none": Isolated,
    "centralised": Centralised,
}
