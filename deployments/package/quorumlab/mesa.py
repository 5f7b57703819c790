"""The built-in network model, for use with Mesa.

`AnomalyModel` is written with Mesa agents, which you can subclass. `NetworkModel` gives the fast
implementation of the same model a Mesa interface.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel, NodeAgent
    from quorumlab.sim_core.built_in.agents.agents import AnomalyAgent
    from quorumlab.sim_core.built_in.agents.ledger import Proposal
    from quorumlab.sim_core.built_in.agents.model import AnomalyModel

__all__ = ["AnomalyAgent", "AnomalyModel", "NetworkModel", "NodeAgent", "Proposal"]
_HOMES = {
    "AnomalyAgent": "agents.agents",
    "AnomalyModel": "agents.model",
    "NetworkModel": "adapter.mesa_view",
    "NodeAgent": "adapter.mesa_view",
    "Proposal": "agents.ledger",
}
"""The module that defines each name. Names are imported on first use, so that using one model does
not load the other model or its libraries."""


def __getattr__(name: str) -> Any:
    if name not in _HOMES:
        raise AttributeError(f"module 'quorumlab.mesa' has no attribute {name!r}")
    return getattr(import_module(f"quorumlab.sim_core.built_in.{_HOMES[name]}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
