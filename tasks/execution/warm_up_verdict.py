"""The possible results of checking a saved warm-up (`check_warm_up.py`), and their warnings."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

from quorumlab.sim_core.text.doubts import Doubt

DIFFERS = Doubt(
    "warm-up-differs",
    "A warm-up is not shared, because a run that started from it {subjects}. So the runs were "
    "simulated from step 0, and without checkpoints",
    advice="Look for state that a library holds, or for numbers that the seed does not decide.",
)
UNCHECKED = Doubt(
    "warm-up-unchecked", "A warm-up is not shared, because it could not be checked: {subjects}."
)


class Finding(Enum):
    """The result of repeating one run, the *witness*, from its saved warm-up."""

    CONFIRMED = auto()
    """The repeated run matches the stored run, and its intervention has an effect."""
    NO_EFFECT = auto()
    """The repeated run matches the stored run, but its intervention has no effect."""
    NO_WARM_UP = auto()
    """The witness has no saved warm-up, for example because the model stopped too early."""
    DIFFERS = auto()
    """The repeated run differs from the stored run, or fails."""
    UNUSABLE = auto()
    """The run could not start from the warm-up."""


@dataclass(frozen=True)
class Verdict:
    """A finding, with the warnings that tell the user why a warm-up is not shared."""

    finding: Finding
    warnings: tuple[Any, ...] = ()
    """The warnings, in the JSON form in which a run's details store them."""
