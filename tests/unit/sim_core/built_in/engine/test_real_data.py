"""AUROC of whole runs on real data, beside figures of other programs.

The run metric `auroc` comes through replay, the detectors of the nodes and the histogram of scores.
`test_detectors_real_data.py` measures detector objects alone.
"""

from __future__ import annotations

import math
from typing import Any

import numpy as np
import pytest
from sklearn.metrics import roc_auc_score

from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.engine.metrics import summarise
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from tests.support.network.real_data import data_set

N_NODES = 4
N_REPLICATES = 3
STEPS = {"nsl_kdd": 5, "smtp": 75}


def auroc_of_run(
    data: str, transform: str, detector: str, replicate: int
) -> tuple[float, float, float]:
    """Return the metric of a run, the AUROC from ranks of all rows at all nodes, and its error."""
    traffic = {"kind": data, "path": str(data_set(data)), "transform": transform}
    config = NetworkConfig.model_validate(
        {
            "simulation": {"nodes": N_NODES, "flows_per_node": 500, "steps": STEPS[data]},
            "traffic": traffic,
            "detector": {"kind": detector, "learn": False},
            "dissemination": {"kind": "none"},
            "signature": {"min_support": 501},
        }
    )
    model: Any = NetworkModel(config, seed=1, replicates=[replicate])
    for _ in range(STEPS[data]):
        model.step()
    metric = summarise(model.collect(), model.traffic.targets, STEPS[data])[0]["auroc"]
    rows = model.traffic.recording
    x = np.repeat(rows.values[None], N_NODES, axis=0)
    score = model.partitions._local.detectors[0].score(model.state.nodes.detector, x)
    label = np.broadcast_to(rows.label > 0, score.shape)
    exact = float(roc_auc_score(label.ravel(), score.ravel()))
    n_benign, n_attacks = model.state.histogram[0].sum(axis=1)
    return metric, exact, hanley_mcneil(exact, n_attacks, n_benign)


def hanley_mcneil(area: float, n_attacks: int, n_benign: int) -> float:
    """Return the standard error of an AUROC (Hanley and McNeil, Radiology 1982)."""
    q1, q2 = area / (2 - area), 2 * area**2 / (1 + area)
    variance = area * (1 - area) + (n_attacks - 1) * (q1 - area**2)
    variance += (n_benign - 1) * (q2 - area**2)
    return math.sqrt(variance / (n_attacks * n_benign))


@pytest.mark.parametrize(
    ("data", "transform", "detector", "reference", "sd"),
    [
        ("nsl_kdd", "none", "zscore", 0.898, 0.0),
        ("nsl_kdd", "none", "mahalanobis", 0.924, 0.0),
        ("nsl_kdd", "log1p", "zscore", 0.939, 0.0),
        ("nsl_kdd", "log1p", "mahalanobis", 0.955, 0.0),
        ("nsl_kdd", "none", "isolation_forest", 0.9227, 0.0058),
        ("smtp", "none", "isolation_forest", 0.9059, 0.0103),
        ("smtp", "none", "ecod", 0.880, 0.006),
        ("smtp", "none", "hbos", 0.806, 0.06),
    ],
)
def test_auroc_of_runs_agrees_with_other_programs(
    data: str, transform: str, detector: str, reference: float, sd: float
) -> None:
    """`sd` is the deviation between forests, or between choices of the warm-up rows."""
    found = [
        auroc_of_run(data, transform, detector, replicate) for replicate in range(N_REPLICATES)
    ]
    metric, exact, errors = np.array(found).T
    assert (np.abs(metric - exact) < 4 * errors).all()
    error = math.sqrt(((errors**2).mean() + 2 * sd**2) / N_REPLICATES)
    assert metric.mean() == pytest.approx(reference, abs=3.29 * error)
