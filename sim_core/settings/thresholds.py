"""The setting `thresholds`, in which a study asks where a result passes a level, or two curves cross.

    thresholds:
      critical: {x: density, y: crossed, level: 0.5, half_width: 0.005}
      overtaking: {x: step, y: profit, between: {policy: [spray, refuge]}}

This module checks what can be checked without points. `methods/thresholds` does the rest.
"""

from __future__ import annotations

from typing import Annotated, Any, Self

from pydantic import Field, model_validator

from quorumlab.sim_core.schema import Frozen, Name

SECTION = "thresholds"
MAX_THRESHOLDS = 20


class Threshold(Frozen):
    """The value of `x` at which the mean of `y` passes a level, or at which two curves cross."""

    x: str = Field(min_length=1)
    """A numeric factor, `step`, or the model's own clock. There is a threshold for each combination
    of the other factors."""
    y: str = Field(min_length=1)
    """An outcome, an expression or a formula. Over time, a series or a formula of series."""
    level: float | None = Field(None, allow_inf_nan=False)
    """The level that the mean of `y` passes."""
    between: dict[str, Any] = Field({}, max_length=1)
    """In place of `level`: a factor with the two values whose curves cross, as in {policy: [spray, refuge]}."""
    where: dict[str, Any] = Field({}, max_length=50)
    """The values of the points to use, as in {wind: 0}."""
    half_width: float | None = Field(None, gt=0, allow_inf_nan=False)
    """quorumlab adds points and replicates until the 95 % interval is at most twice as wide as
    this, in the unit of `x`. With null, it uses only the study's own runs."""
    max_runs: int = Field(10_000, ge=1)
    """The most runs that `half_width` adds for one combination of the other factors."""

    @model_validator(mode="after")
    def _has_one_target(self) -> Self:
        if (self.level is None) == (not self.between):
            raise ValueError(
                "give either level, as in level: 0.5, or between, as in between: {policy: [spray, refuge]}"
            )
        return self


Thresholds = Annotated[dict[Name, Threshold], Field(max_length=MAX_THRESHOLDS)]
