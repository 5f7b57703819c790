"""Which seed a model receives, and whether the user can choose it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.capabilities import Capability
from quorumlab.sim_core.text.doubts import Doubt


class PointSeeds(NamedTuple):
    """What decides whether the replicates of a point share a seed."""

    settings: Mapping[str, Any]
    n_replicates: int
    varies: Callable[[str], bool]
    """Whether the replicates draw different values of a dotted key."""


class SingleSeed(Capability):
    """One number decides a run's randomness, so `experiment.seeds` can give it as `Replicate.seed`.

    Other models derive their random streams from the root seed and the replicate's number.
    """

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

    def shared_seed_doubts(self, points: Sequence[PointSeeds]) -> Sequence[Doubt]:
        """Return warnings about seeds among the settings, which are the same in all replicates."""
        del points
        return ()
