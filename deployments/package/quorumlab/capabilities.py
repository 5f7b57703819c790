"""Optional capabilities of a plug-in model. To offer one, inherit from it as well as from `Model`."""

from __future__ import annotations

from quorumlab.sim_core.ledger.rules import Query, Rules
from quorumlab.sim_core.model_interface.capabilities import (
    Branching,
    Checkpointing,
    OwnEntries,
    Placement,
    Preparation,
    Sizing,
)
from quorumlab.sim_core.model_interface.needs import Needs

__all__ = [
    "Branching",
    "Checkpointing",
    "Needs",
    "OwnEntries",
    "Placement",
    "Preparation",
    "Query",
    "Rules",
    "Sizing",
]
