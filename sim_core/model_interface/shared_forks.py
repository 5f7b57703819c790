"""The capability of a model whose short runs can use one process in turn. See `runs/shared_forks.py`."""

from __future__ import annotations

from typing import Any

from quorumlab.sim_core.model_interface.capabilities import Capability


class SharedForks(Capability):
    """The model follows `ExecutionOptions.sharing`. Such a run must fail before it has a lasting effect."""

    def wants_sharing(self, settings: Any) -> bool:
        """Return whether the user has asked for shared forks."""
        del settings
        return False

    def obstacle_to_sharing(self, settings: Any) -> str | None:
        """Return why runs cannot share a fork, or None if they can."""
        del settings
        return None
