"""What the engine asks of a model whose warm-ups it keeps in the ledger.

A *warm-up* is the part of a run before its intervention. `runs/warm_ups.py` explains how runs share one.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar, NamedTuple

from quorumlab.sim_core.model_interface.capabilities import Capability
from quorumlab.sim_core.model_interface.simulation import Arrays

INTERVENTION = "intervention"
"""The section of the settings that holds a change in mid-run. The engine knows this name for all
models, as it knows `parameters`."""
# The keys of that section for the step of the change, and for a function that makes the change.
CHANGE_STEP = "step"
APPLY = "apply"

WRITTEN_AGAIN = "written-again"
"""The code of the warning that the check of a warm-up has changed a file outside the project."""


class WarmUp(NamedTuple):
    """The first steps of a run, as its stored settings describe them."""

    settings: Mapping[str, Any]
    """Runs with equal settings here, and the same seed, are alike until the earlier of their ends."""
    end: int | None
    """The step of the run's intervention. None if it has none."""
    version: str = ""
    """The version of the model's code. It is no part of `settings`, since an edit may concern only
    later steps."""


class StoredWarmUps(Capability):
    """The model takes a checkpoint at the step of its intervention, from which other runs can start."""

    stores_warm_ups: ClassVar[bool] = False

    def warm_up_of(self, identity: Mapping[str, Any]) -> WarmUp:
        """Return the warm-up of a run, given the settings that its key hashes."""
        return WarmUp(identity, None)

    def state_for_branch(
        self, settings: Any, state: Arrays, *, is_same_version: bool
    ) -> Arrays | None:
        """Return another run's state for a run with these settings. None if it must not start there."""
        return None

    def without_checkpoints(self, settings: Any) -> Any:
        """Return settings with which the same run neither takes a checkpoint nor resumes from one."""
        return settings
