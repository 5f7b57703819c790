"""AUROC of every detector on NSL-KDD and smtp, beside published figures of other implementations.

`fit-all`: the warm-up is the unlabelled rows that are scored. `normal-only`: it is half of the benign
rows, and the rest is scored; for KDDTest+ it is the benign rows of KDDTrain+_20Percent. Numeric
columns, scaled to the mean and standard deviation of the warm-up, in which constant ones are dropped.
One node, learning off. `docs/built-in/traffic.md` has the table.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import roc_auc_score

from quorumlab.sim_core.built_in.engine.detectors import make_detector
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings.detectors import (
    EcodDetector,
    HalfSpaceTreesDetector,
    HbosDetector,
    IsolationForestDetector,
    MahalanobisDetector,
    ZScoreDetector,
)
from tests.support.network.real_data import data_file

SYMBOLIC = [1, 2, 3]
LABEL, DIFFICULTY = 41, 42
ROWS_AT_ONCE = 4_096
N_ROOTS = 5
ALL = 100_000
"""A window that holds every row of the warm-up, as the references do."""


@cache
def read_rows(path: Path) -> tuple[Any, Any]:
    """Return the numeric columns of a data set, and which rows are attacks."""
    if path.suffix == ".npz":
        with np.load(path) as file:
            return file["X"], file["y"].astype(bool)
    table = pd.read_csv(path, header=None)
    is_attack = (table[LABEL] != "normal").to_numpy()
    return table.drop(columns=[*SYMBOLIC, LABEL, DIFFICULTY]).to_numpy(dtype=float), is_attack


def rows_of(name: str, setting: str, root: int) -> tuple[Any, Any, Any]:
    """Return warm-up, scored rows, and which of these are attacks."""
    paths = {
        "test": "nsl-kdd/KDDTest+.txt",
        "train": "nsl-kdd/KDDTrain+_20Percent.txt",
        "smtp": "adbench/34_smtp.npz",
    }
    x, is_attack = read_rows(data_file(paths[name]))
    if setting == "fit-all":
        return x, x, is_attack
    if name == "test":
        train, is_train_attack = read_rows(data_file(paths["train"]))
        return train[~is_train_attack], x, is_attack
    benign = np.random.default_rng(root).permutation(np.flatnonzero(~is_attack))
    fit = benign[: len(benign) // 2]
    rest = np.setdiff1d(np.arange(len(x)), fit)
    return x[fit], x[rest], is_attack[rest]


def auroc_of(config: Any, rows: tuple[Any, Any, Any], root: int) -> float:
    """Return the AUROC of a detector that was started with the warm-up."""
    warmup, x, is_attack = rows
    mean, sd = warmup.mean(axis=0), warmup.std(axis=0)
    kept = sd > 0
    warmup, x = (
        ((part[:, kept] - mean[kept]) / sd[kept]).astype(np.float32)[None] for part in (warmup, x)
    )
    detector = make_detector(config, Streams(root=root, replicate=0))
    state = detector.init(1, warmup)
    parts = range(0, x.shape[1], ROWS_AT_ONCE)
    score = [detector.score(state, x[:, start : start + ROWS_AT_ONCE])[0] for start in parts]
    return float(roc_auc_score(is_attack, np.concatenate(score)))


@pytest.mark.parametrize(
    ("config", "name", "setting", "reference", "within"),
    [
        # scikit-learn's forest; 3.29 standard errors of the difference of two means of 5
        (IsolationForestDetector(window=ALL), "test", "fit-all", 0.8622, 0.0125),
        (IsolationForestDetector(window=ALL), "test", "normal-only", 0.9227, 0.0120),
        (IsolationForestDetector(window=ALL), "train", "normal-only", 0.9750, 0.0033),
        (IsolationForestDetector(window=ALL), "smtp", "fit-all", 0.9036, 0.0096),
        # PyOD; HBOS with heights in place of densities
        (EcodDetector(window=ALL), "test", "fit-all", 0.848, 0.0011),
        (EcodDetector(window=ALL), "smtp", "fit-all", 0.880, 0.0011),
        (HbosDetector(), "test", "fit-all", 0.838, 0.005),
        (HbosDetector(), "smtp", "fit-all", 0.806, 0.005),
        # River's half-space trees: the range of three seeds, and the error of a mean of 5
        (HalfSpaceTreesDetector(), "test", "fit-all", 0.833, 0.035),
        (HalfSpaceTreesDetector(), "smtp", "fit-all", 0.779, 0.1),
        # NumPy
        (MahalanobisDetector(), "test", "normal-only", 0.924, 0.0011),
        (MahalanobisDetector(), "test", "fit-all", 0.771, 0.0011),
        (ZScoreDetector(), "test", "normal-only", 0.898, 0.0011),
        (ZScoreDetector(), "test", "fit-all", 0.823, 0.0011),
    ],
    ids=lambda value: getattr(value, "kind", None),
)
def test_auroc_is_that_of_other_implementations(
    config: Any, name: str, setting: str, reference: float, within: float
):
    is_random = config.kind in ("isolation_forest", "half_space_trees")
    found = [
        auroc_of(config, rows_of(name, setting, root), root)
        for root in range(N_ROOTS if is_random else 1)
    ]
    assert np.mean(found) == pytest.approx(reference, abs=within)
