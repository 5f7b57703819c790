"""Components of the built-in model, for plug-ins that add detectors, adversaries or traffic."""

from __future__ import annotations

from quorumlab.sim_core.built_in.engine.adversaries import ADVERSARIES, Adversary, Ballot
from quorumlab.sim_core.built_in.engine.consensus import RULES, Outcome, Tally, decide
from quorumlab.sim_core.built_in.engine.detectors import DETECTORS
from quorumlab.sim_core.built_in.engine.detectors.base import Detector, flows_innermost, spread_rows
from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from quorumlab.sim_core.built_in.engine.plugins import Plugin
from quorumlab.sim_core.built_in.engine.settings import AdversaryBase, DetectorBase, NetworkConfig
from quorumlab.sim_core.built_in.engine.topology import TOPOLOGIES
from quorumlab.sim_core.built_in.engine.traffic import TRAFFIC
from quorumlab.sim_core.built_in.engine.traffic.base import (
    REFERENCE_FLOWS,
    STEP_MILLISECONDS,
    TCP,
    UDP,
    FlowRecords,
    Flows,
    Target,
    Traffic,
    address,
    scramble,
)

__all__ = [
    "ADVERSARIES",
    "DETECTORS",
    "DISSEMINATIONS",
    "REFERENCE_FLOWS",
    "RULES",
    "STEP_MILLISECONDS",
    "TCP",
    "TOPOLOGIES",
    "TRAFFIC",
    "UDP",
    "Adversary",
    "AdversaryBase",
    "Ballot",
    "Detector",
    "DetectorBase",
    "FlowRecords",
    "Flows",
    "NetworkConfig",
    "Outcome",
    "Plugin",
    "Tally",
    "Target",
    "Traffic",
    "address",
    "decide",
    "flows_innermost",
    "scramble",
    "spread_rows",
]
