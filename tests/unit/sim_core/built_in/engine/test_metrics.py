"""Metrics against SciPy and scikit-learn, and where they are undefined."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.stats import rankdata
from sklearn import metrics as scikit

from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.engine.metrics import aurocs, derived_ratios, summarise
from quorumlab.sim_core.built_in.engine.state import FIRST_BIN, SCORE_BINS
from quorumlab.sim_core.built_in.engine.traffic.base import Target

MakeModel = Callable[..., NetworkModel]


def histogram(score: Any, is_attack: Any) -> Any:
    """Return how many benign and attack flows have each leading 16 bits of a score."""
    leading = score.astype(np.float32).view(np.uint32).astype(np.int64) >> 16
    bins = np.clip(leading - FIRST_BIN, 0, SCORE_BINS - 1)
    return np.array([np.bincount(bins[is_attack == k], minlength=SCORE_BINS) for k in (0, 1)])


@given(seed=st.integers(0, 2**32 - 1), shift=st.floats(0, 3), decimals=st.integers(0, 6))
def test_auroc_equals_the_rank_statistic(seed: int, shift: float, decimals: int):
    """Mann and Whitney (1947), with ties where scores are rounded."""
    rng = np.random.default_rng(seed)
    is_attack = np.arange(1_000) % 5 < 2
    score = (rng.gamma(2, 1, 1_000) + shift * is_attack).round(decimals)
    ranks = rankdata(score)
    expected = (ranks[is_attack].sum() - 400 * 401 / 2) / (400 * 600)
    assert aurocs(histogram(score, is_attack)[None])[0] == pytest.approx(expected, abs=0.003)


def test_auroc_without_one_of_the_classes_is_undefined():
    for label in (0, 1):
        assert np.isnan(aurocs(histogram(np.ones(3), np.full(3, label))[None]))[0]


def test_ratios_are_those_of_scikit_learn():
    rng = np.random.default_rng(0)
    truth = rng.random(500) < 0.3
    alarm = (rng.random(500) < 0.2) | (truth & (rng.random(500) < 0.6))
    (tn, fp), (fn, tp) = scikit.confusion_matrix(truth, alarm)
    counts = {"honest_tp": tp, "honest_fp": fp, "honest_tn": tn, "honest_fn": fn}
    found = derived_ratios(
        {k: np.array([n, 0]) for k, n in (counts | {"benign_blocked": 2}).items()}
    )
    assert {name: values[0] for name, values in found.items()} == pytest.approx(
        {
            "precision": scikit.precision_score(truth, alarm),
            "recall": scikit.recall_score(truth, alarm),
            "f1": scikit.f1_score(truth, alarm),
            "mcc": scikit.matthews_corrcoef(truth, alarm),
            "benign_blocked_share": 2 / (fp + tn),
        }
    )
    assert all(np.isnan(values[1]) for values in found.values())


@pytest.mark.parametrize(
    ("attacks", "confirmed", "horizon", "delay", "share"),
    [
        ([(5, 10)], [8], 50, 3, 1),
        ([(5, 10)], [-1], 50, 10, 0),  # never: all of its length
        ([(5, 10)], [15], 50, 10, 0),  # after it was over
        ([(5, 10)], [-1], 9, 4, 0),  # the run ends before the attack does
        ([(5, None)], [30], 50, 25, 1),  # lasts until the end
        ([(5, 10), (20, 4)], [7, -1], 50, (2 + 4) / 2, 0.5),
        ([(5, 10), (20, 4)], [7, -1], 20, 2, 1),  # the second has not started
        ([(5, 10)], [-1], 5, None, None),
        ([], [], 50, None, None),
    ],
)
def test_detection_delay_is_at_most_the_length_of_the_attack(
    make_model: MakeModel,
    attacks: list[tuple[int, int | None]],
    confirmed: list[int],
    horizon: int,
    delay: float | None,
    share: float | None,
):
    targets = tuple(Target(f"attack_{start}", 1, start, length) for start, length in attacks)
    never = np.full(len(targets), -1)
    state = replace(
        make_model().state,
        first_flag=never[None],
        first_confirmation=np.array([confirmed], dtype=np.int64),
        first_immunity=never[None],
        immune=np.zeros((1, len(targets))),
    )
    (found,) = summarise(state, targets, horizon)
    assert (found["detection_delay_steps"], found["detected_share"]) == (delay, share)


def test_loud_attack_is_detected_unless_the_rule_confirms_nothing(make_model: MakeModel):
    loud = [{"family": "port_scan", "start": 4, "duration": 10, "flow_share": 0.5, "intensity": 5}]
    found = {}
    for kind, settings in (("majority", {}), ("supermajority", {"share": 1.0, "base": "all"})):
        model = make_model(
            simulation={"nodes": 12, "flows_per_node": 20, "steps": 20},
            traffic={"campaigns": loud, "warmup_flows": 256},
            consensus={"kind": kind, "min_turnout": 1.0, **settings},
            adversary={"kind": "flipper", "share": 0.2},
        )
        for _ in range(20):
            model.step()
        (found[kind],) = summarise(model.collect(), model.traffic.targets, 20)
    assert found["majority"]["detected_share"] == 1
    assert found["majority"]["immunity_share"] > 0.9
    assert found["supermajority"]["detected_share"] == 0
    assert found["supermajority"]["detection_delay_steps"] == 10
