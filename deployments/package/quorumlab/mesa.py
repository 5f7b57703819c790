"""The built-in model as a Mesa model."""

from __future__ import annotations

from quorumlab.sim_core.models.network.mesa_view import NetworkModel, NodeAgent

__all__ = ["NetworkModel", "NodeAgent"]
