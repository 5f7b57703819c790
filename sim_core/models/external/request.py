"""The description of a run that a model's process gets."""

from __future__ import annotations

import hashlib
from typing import Any

from quorumlab.sim_core.models.external.pool import Host
from quorumlab.sim_core.models.external.settings import ExternalSettings
from quorumlab.sim_core.simulation import Replicate


def seed_of(seed: int, replicate: int) -> int:
    """Return a replicate's seed, which is below 2**32 and the same at every point.

    >>> seed_of(1, 0), seed_of(1, 1)
    (996108454, 1553053142)
    """
    digest = hashlib.sha256(f"{seed}:{replicate}".encode()).digest()
    return int.from_bytes(digest[:4], "little")


def model_seed(settings: ExternalSettings, replicate: Replicate) -> int:
    """Return the seed that the model gets."""
    seed = seed_of(replicate.seed, replicate.number)
    return seed % 2**31 if settings.seed_type == "int31" else seed


def request_for(
    settings: ExternalSettings, replicate: Replicate, host: Host, isolation: str
) -> dict[str, Any]:
    """Return the request for a run, without what concerns checkpoints."""
    call = host.call(settings)
    return {
        "parameters": call.parameters,
        "classes": settings.classes,
        "seed": model_seed(settings, replicate),
        "seed_parameter": call.seed_parameter,
        "seed_type": call.seed_type,
        "further_seeds": call.further_seeds,
        "seeding": settings.seeding,
        "replicate": replicate.number,
        "steps": settings.simulation.steps,
        "collect": vars(settings.collect),
        "isolation": isolation,
        "known": host.description.get("known"),
    }
