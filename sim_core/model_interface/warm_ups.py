"""The names of an intervention's settings, and the description of a warm-up.

A *warm-up* is the part of a run before its intervention. `tasks/execution/warm_ups` explains how
runs share one.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

INTERVENTION = "intervention"
"""The section of the settings that holds a change in mid-run. The engine knows this name for all
models, as it knows `parameters`."""
# The keys of that section for the step of the change, and for a function that makes the change.
CHANGE_STEP = "step"
APPLY = "apply"
APPLY_KEY = f"{INTERVENTION}.{APPLY}"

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
