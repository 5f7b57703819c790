"""Optional capabilities of a plug-in model.

To provide a capability, inherit from its class as well as from `Model`.
"""

from __future__ import annotations

from quorumlab.sim_core.model_interface.capabilities import (
    Branching,
    Checkpointing,
    Hashing,
    LookAhead,
    OwnEntries,
    Placement,
    PointNames,
    Preparation,
    Rehearsing,
    SeedCheck,
    Sizing,
)
from quorumlab.sim_core.model_interface.needs import Needs
from quorumlab.sim_core.model_interface.rules import Query, Rules

__all__ = [
    "Branching",
    "Checkpointing",
    "Hashing",
    "LookAhead",
    "Needs",
    "OwnEntries",
    "Placement",
    "PointNames",
    "Preparation",
    "Query",
    "Rehearsing",
    "Rules",
    "SeedCheck",
    "Sizing",
]
