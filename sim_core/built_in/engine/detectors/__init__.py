"""Anomaly detectors, and the registry of their kinds.

A detector gives each flow a score, and learns from the flows that were not flagged. One object
serves all nodes at once, with a row for each node in its arrays. `base` has the interface and the
thresholds. Each other module implements published methods, and cites them, except for `window`,
which several detectors share. For example, `detector=zscore` selects `moments.ZScore`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from quorumlab.sim_core.built_in.engine.detectors.base import Detector
from quorumlab.sim_core.built_in.engine.detectors.ecod import Ecod
from quorumlab.sim_core.built_in.engine.detectors.half_space_trees import HalfSpaceTrees
from quorumlab.sim_core.built_in.engine.detectors.hbos import Hbos
from quorumlab.sim_core.built_in.engine.detectors.isolation_forest import make_forest
from quorumlab.sim_core.built_in.engine.detectors.mahalanobis import Mahalanobis
from quorumlab.sim_core.built_in.engine.detectors.moments import Cusum, Ewma, ZScore
from quorumlab.sim_core.built_in.engine.plugins import load
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import DetectorBase

DETECTORS: dict[str, Callable[[Any, Streams], Detector]] = {
    "zscore": ZScore,
    "mahalanobis": Mahalanobis,
    "half_space_trees": HalfSpaceTrees,
    "isolation_forest": make_forest,
    "ecod": Ecod,
    "hbos": Hbos,
    "ewma": Ewma,
    "cusum": Cusum,
}


def make_detector(config: DetectorBase, streams: Streams) -> Detector:
    """Return the detector that `config.kind` names."""
    kind: str = config.kind  # type: ignore[attr-defined]  # every member of the union has it
    return (DETECTORS.get(kind) or load("detector", kind).make)(config, streams)
