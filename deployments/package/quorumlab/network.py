"""The parts of the built-in model, for plug-ins that add a detector, an adversary or a traffic source."""

from __future__ import annotations

from quorumlab.sim_core.network.adversaries import ADVERSARIES, Adversary, Ballot
from quorumlab.sim_core.network.consensus import RULES, Outcome, Tally, decide
from quorumlab.sim_core.network.detectors import DETECTORS
from quorumlab.sim_core.network.detectors.base import Detector, flows_innermost, spread_rows
from quorumlab.sim_core.network.dissemination import DISSEMINATIONS
from quorumlab.sim_core.network.plugins import Plugin
from quorumlab.sim_core.network.settings import AdversaryBase, DetectorBase, NetworkConfig
from quorumlab.sim_core.network.topology import TOPOLOGIES
from quorumlab.sim_core.network.traffic import TRAFFIC
from quorumlab.sim_core.network.traffic.base import (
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
