"""The capability of a model whose own settings say how many steps a run takes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.model_interface.capabilities import Capability


class OwnLength(Capability):
    """A setting other than `simulation.steps` decides the horizon, as AgentPy's parameter `steps` does."""

    def own_steps(self, values: Mapping[str, Any]) -> float | None:
        """Return the number of steps that completed values ask for, or None if they leave it open."""
        del values
        return None
