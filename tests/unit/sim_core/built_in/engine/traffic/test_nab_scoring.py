"""The scoring of the Numenta Anomaly Benchmark reproduces what its authors published."""

from __future__ import annotations

import json
from typing import Any

import numpy as np
import pandas as pd
import pytest

from tests.support.network.real_data import data_file
from tests.unit.docs.test_reference import load

scoring = load("nab_scoring")
best_threshold, normalised = scoring.best_threshold, scoring.normalised
file_score = scoring.file_score

Files = dict[str, tuple[Any, list[tuple[int, int]]]]


@pytest.fixture(scope="module")
def published() -> Files:
    """Return the published anomaly scores of windowedGaussian, and the windows, per file."""
    labelled = json.loads(data_file("nab/labels/combined_windows.json").read_text("utf-8"))
    found: Files = {}
    for key, windows in labelled.items():
        category, name = key.split("/")
        raw = pd.read_csv(
            data_file(f"nab/published_raw/windowedGaussian/{category}/windowedGaussian_{name}")
        )
        times = pd.to_datetime(raw["timestamp"])
        rows = [np.flatnonzero(times.between(a, b)) for a, b in windows]
        found[key] = (raw["anomaly_score"].to_numpy(), [(r[0], r[-1]) for r in rows])
    return found


def test_published_scores_of_windowed_gaussian_are_reproduced(published: Files) -> None:
    path = data_file("nab/published_scores/windowedGaussian_standard_scores.csv")
    table = pd.read_csv(path).set_index("File")
    assert len(published) == 5
    for key, (scores, windows) in published.items():
        found = file_score(scores, windows, float(table.loc[key, "Threshold"]))
        assert found == pytest.approx(table.loc[key, "Score"], abs=5e-6), key


def test_best_threshold_has_the_highest_score(published: Files) -> None:
    files = [(np.floor(scores * 200) / 200, windows) for scores, windows in published.values()]
    threshold, total = best_threshold(files)
    candidates = np.unique(np.concatenate([scores for scores, _ in files]))
    sums = [sum(file_score(s, w, t) for s, w in files) for t in candidates]
    assert total == pytest.approx(max(sums))
    assert threshold == max(c for c, s in zip(candidates, sums, strict=True) if s == max(sums))


def test_silent_detector_has_0_and_perfect_one_100(published: Files) -> None:
    n_windows = sum(len(windows) for _, windows in published.values())
    silent = sum(file_score(np.zeros(len(s)), windows, 0.5) for s, windows in published.values())
    assert normalised(silent, n_windows) == 0
    perfect = []
    for scores, windows in published.values():
        at_once = np.zeros(len(scores))
        at_once[[first for first, _ in windows]] = 1
        perfect.append((at_once, windows))
    _, total = best_threshold(perfect)
    assert normalised(total, n_windows) == pytest.approx(100)
