"""Which seeds a user's model can be given, and which one a stored run has received."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.seeds import PointSeeds, SingleSeed
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.request import binding_of, seed_of
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.user_models.shared_seeds import shared_seed_doubts

KEY = "experiment.seeds"


class ExternalSeed(SingleSeed):
    """The seed of a user's model."""

    def expect_seeds(self, settings: ExternalSettings, seeds: Sequence[int]) -> None:
        """Check that the seeds reach the model, and fit what takes them."""
        binding = binding_of(settings)
        largest = max(seeds)
        if binding.kind == "command" and binding.seed_parameter is None:
            from quorumlab.sim_core.user_models.trials.check import seed_advice

            raise ConfigurationError(f"the command gets no seed. {seed_advice(binding)}", key=KEY)
        if settings.seed_type == "int31" and largest >= 2**31:
            raise ConfigurationError(
                f"{largest} is too large for seed_type=int31. Give seeds below 2**31, or set seed_type=int",
                key=KEY,
            )
        is_global = binding.seed_parameter is None and binding.kind != "program"
        if (is_global or binding.seed_type == "random_state") and largest >= 2**32:
            taker = "global generator" if is_global else "RandomState"
            raise ConfigurationError(
                f"{largest} is too large for NumPy's {taker}. Give seeds below 2**32", key=KEY
            )

    def shared_seed_doubts(self, points: Sequence[PointSeeds]) -> Sequence[Doubt]:
        """Return warnings about the seeds that stay fixed among the parameters."""
        return shared_seed_doubts(points)

    def received_seed(self, point: Mapping[str, Any], seed: int, replicate: int) -> int:
        """Return the given seed, or the derived one. Points of early releases have no binding."""
        if point.get("seed_is_given"):
            return seed
        return seed_of(seed, replicate, (point.get("binding") or point).get("seed_type"))
