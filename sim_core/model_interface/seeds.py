"""Which seed a model receives, and whether the user can choose it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.capabilities import Capability
from quorumlab.sim_core.text.doubts import Doubt

SHARED_SEED = "seed-is-set"
"""The code of the error, and of the warning, that replicates share a seed."""
ENOUGH_RUNS = 4
"""So many replicates must share a seed before the others are known. Two may draw the same one by chance."""


class PointSeeds(NamedTuple):
    """What decides whether the replicates of a point share a seed."""

    settings: Mapping[str, Any]
    n_replicates: int
    varies: Callable[[str], bool]
    """Whether the replicates draw different values of a dotted key."""
    details: Sequence[Mapping[str, Any]] = ()
    """Of the runs that have a result."""


def is_factor(config: Mapping[str, Any], key: str) -> bool:
    """Return whether stored settings leave the values of a dotted key to a design, a search or a draw."""
    sections = (
        config.get(name) or {} for name in ("design", "optimise", "uncertainty", "calibrate")
    )
    return any(key in (section.get("factors") or ()) for section in sections)


class SingleSeed(Capability):
    """One number decides a run's randomness, so `experiment.seeds` can give it as `Replicate.seed`.

    Other models derive their random streams from the root seed and the replicate's number.
    """

    may_fix_seeds: ClassVar[bool] = False
    """Whether the model's own code or parameters may set a seed that all replicates share."""

    def expect_seeds(self, settings: Any, seeds: Sequence[int]) -> None:
        """Check that a point can get these seeds as they are.

        Raises:
            ConfigurationError: the point cannot take them.
        """
        del seeds
        raise ConfigurationError(
            f"the model {settings.model} takes no single seed: it derives its random numbers from "
            "both experiment.seed and the replicate number. Use experiment.seed and "
            "experiment.replicates instead",
            key="experiment.seeds",
        )

    def received_seed(self, point: Mapping[str, Any], seed: int, replicate: int) -> int:
        """Return the seed that the model gets in a run. `point` has the stored settings."""
        del point, replicate
        return seed

    def expect_own_seeds_ahead(self, examples: Sequence[Any], points: Sequence[PointSeeds]) -> None:
        """Check before the runs that replicates will share no seed. `examples` has each point's settings.

        Raises:
            ConfigurationError: they would. It has the code `SHARED_SEED`.
        """
        del examples, points

    def expect_own_seeds(self, points: Sequence[PointSeeds], *, is_complete: bool) -> None:
        """Check that the stored runs share no seed. Without `is_complete`, more runs will follow.

        Raises:
            ConfigurationError: they do. It has the code `SHARED_SEED`.
        """
        del points, is_complete

    def shared_seed_doubts(self, points: Sequence[PointSeeds]) -> Sequence[Doubt]:
        """Return warnings about the seeds that the replicates of a stored experiment share."""
        del points
        return ()

    def seed_sentences(self, settings: Any) -> Sequence[str]:
        """Return what a methods section must say about seeds that the model fixes."""
        del settings
        return ()
