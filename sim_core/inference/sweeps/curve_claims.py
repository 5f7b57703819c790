"""The claims that a sentence about a grid is built from.

`slices.py` makes the claims, and `answers/sweeps/clauses.py` words them. They are values, so a
test can check each claim against the formula of a surface. For example, "rises with dose only where
treated is true" is a `CurveClaim` with the shape `RISES`, one `Condition` and `is_only_there`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

from quorumlab.sim_core.inference.sweeps.effect import FactorEffect, Mean
from quorumlab.sim_core.inference.sweeps.shapes import Shape


class Condition(NamedTuple):
    """Some values of another factor, which limit where a claim holds."""

    factor: str
    levels: tuple[Any, ...]


class Strongest(NamedTuple):
    """The partner's value or `Range` with the largest change, and the means at both ends."""

    factor: str
    level: Any
    start: float
    end: float
    is_ratio: bool
    """Whether the changes were compared as ratios."""


@dataclass(frozen=True)
class CurveClaim:
    """The shape of an outcome over one factor, wherever the other factors meet some conditions."""

    factor: str
    shape: Shape
    where: tuple[Condition, ...] = ()
    is_only_there: bool = False
    """Whether the outcome is flat everywhere else."""
    is_average: bool = False
    """Whether the shape is known only for the mean over the other factors."""
    is_overall: bool = False
    """Whether a rise or fall is known only from end to end, and may have a setback in between."""
    turn: Any = None
    """The value at which the curve peaks or dips.

    For a non-numeric factor, this is the value with the highest mean.
    """
    has_close_rival: bool = False
    """Whether another value has a higher mean than `turn` in some slice, though not clearly so."""
    landmarks: tuple[Mean, ...] = ()
    """The means to quote: the ends and any turn, or else the lowest and the highest."""
    strongest: Strongest | None = None
    has_waves: bool = False
    quoted_where: tuple[Condition, ...] = ()
    """The lines that `landmarks` come from, if other lines of the claim lack such a level."""
    of_each_part: tuple[Mean, ...] = ()
    """The mean of each part, if the factor's levels are a few parts of a study."""

    @property
    def conditions(self) -> set[str]:
        """The other factors that the claim's shape depends on."""
        return {condition.factor for condition in self.where}

    @property
    def partners(self) -> set[str]:
        """The other factors that the claim names."""
        return self.conditions | ({self.strongest.factor} if self.strongest else set())


class Extreme(NamedTuple):
    """The simulated point with the highest or the lowest mean."""

    shape: Shape
    """`PEAKS` or `DIPS`."""
    settings: dict[str, Any]
    value: float


class Description(NamedTuple):
    """All claims about one outcome."""

    claims: dict[str, list[CurveClaim]]
    """The claims about each factor, with the strongest factor first."""
    extreme: Extreme | None
    """The highest or lowest point, which replaces an optimum that does not hold everywhere."""

    def explains(self, pair: FactorEffect) -> bool:
        """Return whether a claim says how two factors interact."""
        all_claims = (claim for factor_claims in self.claims.values() for claim in factor_claims)
        return any({*pair.factors} <= {claim.factor, *claim.partners} for claim in all_claims)
