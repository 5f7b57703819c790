"""The threat model for Mesa.

`AnomalyModel` has real agents, which you can subclass. `NetworkModel` is a view of the fast engine.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorumlab.sim_core.models.anomaly.agents import AnomalyAgent
    from quorumlab.sim_core.models.anomaly.ledger import Proposal
    from quorumlab.sim_core.models.anomaly.model import AnomalyModel
    from quorumlab.sim_core.models.network.mesa_view import NetworkModel, NodeAgent

__all__ = ["AnomalyAgent", "AnomalyModel", "NetworkModel", "NodeAgent", "Proposal"]
_HOMES = {
    "AnomalyAgent": "anomaly.agents",
    "AnomalyModel": "anomaly.model",
    "NetworkModel": "network.mesa_view",
    "NodeAgent": "network.mesa_view",
    "Proposal": "anomaly.ledger",
}
"""Each name is imported on first use, so that neither model loads the other or its libraries."""


def __getattr__(name: str) -> Any:
    if name not in _HOMES:
        raise AttributeError(f"module 'quorumlab.mesa' has no attribute {name!r}")
    return getattr(import_module(f"quorumlab.sim_core.models.{_HOMES[name]}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
