"""The settings that every model has."""

from __future__ import annotations

from typing import ClassVar

from pydantic import Field

from quorumlab.sim_core.schema import Frozen


class StepsSection(Frozen):
    """The length of a run."""

    steps: int = Field(100, ge=1, le=10_000_000)
    """Number of steps per run (the horizon). Raise it later to extend finished runs."""


class ModelSettings(Frozen):
    """Model settings. Together with seed and replicate, they determine a run's result."""

    derived: ClassVar[tuple[str, ...]] = ()
    """Settings that follow from the others, and so are not shown as differences between points."""

    model: str
    """Name of the model."""
    simulation: StepsSection = StepsSection()
