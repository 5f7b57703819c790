"""The capability of a model whose short runs can use one process in turn. See `runs/shared_forks.py`."""

from __future__ import annotations

from typing import Any

from quorumlab.sim_core.model_interface.capabilities import Capability


class SharedForks(Capability):
    """The model follows `ExecutionOptions.sharing`. Such a run must fail before it has a lasting effect."""

    def obstacle_to_sharing(self, settings: Any) -> str | None:
        """Return why runs cannot share a fork, None if they can, or "" if they have no forks at all."""
        del settings
        return ""
