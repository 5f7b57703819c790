"""Reports of comparisons: verdicts, families of tests, pairs, and runs that do not count."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.answers.comparisons.legends import why_left_out
from quorumlab.sim_core.answers.documents import document_of
from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.adapter.metric_meanings import METRICS
from quorumlab.sim_core.built_in.engine.metrics import summarise
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.inference.comparison import Comparison
from quorumlab.sim_core.inference.findings import Report
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.inference.verdicts import Verdict
from tests.support.statistics.run_records import Row, as_runs, record, records

BASE = np.random.default_rng(1).normal(0.8, 0.05, 20)
NOISE = np.random.default_rng(2).normal(0.0, 0.01, 20)
NOISE -= NOISE.mean()

MAIN = [name for name, metric in METRICS.items() if metric.is_main]


def report_of(*points: list[Row], **question: Any) -> Report:
    labels = [point[0].label for point in points]
    return compare(as_runs(r for point in points for r in point), labels, Question(**question))


def compared(values: Any, others: Any, metric: str = "f1") -> Comparison:
    """Return the comparison of one metric between two points."""
    points = records("a", **{metric: values}), records("b", **{metric: others})
    (comparison,) = report_of(*points, metrics=(metric,)).verdicts.comparisons
    return comparison


# --- verdicts --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("metric", "shift", "verdict"),
    [
        ("f1", 0.1, Verdict.BETTER),
        ("f1", -0.1, Verdict.WORSE),
        ("missed", 0.1, Verdict.WORSE),
        ("rejections", 0.1, Verdict.HIGHER),
        ("rejections", -0.1, Verdict.LOWER),
    ],
)
def test_planted_effect_has_the_verdict_of_its_metric(
    metric: str, shift: float, verdict: Verdict
) -> None:
    found = compared(BASE, BASE + NOISE + shift, metric)
    assert (found.verdict, found.is_small, found.is_finding) == (verdict, False, True)


def test_small_differences_are_shown_as_small_or_excluded() -> None:
    excluded = compared(BASE, BASE + NOISE)
    assert (excluded.verdict, excluded.replicates_needed) == (Verdict.NO_DIFFERENCE, None)
    shown = compared(BASE, BASE + NOISE / 2 + 0.005)
    assert (shown.verdict, shown.is_small) == (Verdict.BETTER, True)


def test_wide_interval_is_no_evidence_of_equality() -> None:
    noise = np.random.default_rng(3).normal(0, 0.3, 6)
    found = compared(BASE[:6], BASE[:6] + noise - noise.mean())
    assert found.p_adjusted == pytest.approx(1)
    assert found.verdict == Verdict.TOO_FEW
    assert found.replicates_needed > 6
    assert compared([0.5], [0.9]).verdict == Verdict.TOO_FEW


def test_comparisons_and_stopping_rules_know_every_metric(
    make_model: Callable[..., NetworkModel],
) -> None:
    model = make_model()
    (summary,) = summarise(model.state, model.traffic.targets, 12)
    assert set(summary) == set(METRICS)


# --- families and pairs ----------------------------------------------------------------------


def test_p_values_are_adjusted_for_all_points_and_metrics() -> None:
    points = [
        records(name, f1=BASE + i * NOISE, recall=BASE - i * NOISE + i * 0.004)
        for i, name in enumerate("abc")
    ]
    report = report_of(*points)
    assert report.verdicts.n_tests == 4
    assert [(c.point, c.metric) for c in report.verdicts.comparisons] == [
        (point, metric) for point in "bc" for metric in ("f1", "recall")
    ]
    smallest = min(report.verdicts.comparisons, key=lambda c: c.found.p)
    assert smallest.p_adjusted == pytest.approx(4 * smallest.found.p)


def test_pairs_are_replicates_of_the_same_number_and_seed() -> None:
    a, b = records("a", f1=BASE), records("b", f1=BASE + 0.001 * NOISE)
    (found,) = report_of(a, b).verdicts.comparisons
    assert found.found.is_paired
    assert report_of(a, b[::-1]).verdicts.comparisons == (found,)
    (other,) = report_of(a, records("b", seed=2, f1=BASE + 0.001 * NOISE)).verdicts.comparisons
    assert (other.found.is_paired, other.found.n, other.found.n_baseline) == (False, 20, 20)


def test_runs_without_a_result_or_a_partner_are_left_out() -> None:
    a, b = records("a", f1=BASE[:6]), records("b", f1=BASE[:6] + NOISE[:6])
    a[0] = record("a", 0, {}, state="failed", error="out of time")
    b[1] = record("b", 1, {"f1": 0.0}, state="quarantined", error="one vote too many")
    b[2] = record("b", 2, {}, state="planned")
    report = report_of(a, b, metrics=("f1",))
    assert report.verdicts.comparisons[0].verdict == Verdict.UNDEFINED
    assert [gap.point for gap in report.verdicts.left_out] == list("abbba")
    assert [gap.n for gap in report.verdicts.left_out] == [1, 1, 1, 1, 2]
    assert why_left_out(report.verdicts.left_out[0]) == "failed: out of time"


def test_observed_values_are_compared_pair_by_pair() -> None:
    found = compared([0.9, None, 0.8, 0.7], [0.9, 0.8, float("nan"), 0.75], "observed(auroc)")
    assert (found.found.n, found.n_undefined) == (2, 2)
    nowhere = compared([None, None], [0.9, 0.8], "auroc")
    assert (nowhere.verdict, nowhere.p_adjusted) == (Verdict.UNDEFINED, None)


# --- questions and answers -------------------------------------------------------------------


def test_unknown_names_are_refused_with_similar_ones() -> None:
    runs = records("honest", f1=BASE), records("poisoned", f1=BASE)
    with pytest.raises(UserError, match=r"'honset'.* honest"):
        report_of(*runs, baseline="honset")
    with pytest.raises(UserError, match=r"'f2'.* f1"):
        report_of(*runs, metrics=("f2",))


def test_by_default_main_metrics_are_compared_with_the_first_point() -> None:
    values = dict.fromkeys((*MAIN, "wall_seconds"), BASE)
    report = report_of(records("a", **values), records("b", **values))
    assert report.verdicts.baseline == "a"
    assert [c.metric for c in report.verdicts.comparisons] == MAIN


def test_report_is_json_with_a_flat_row_per_comparison() -> None:
    report = report_of(records("a", f1=BASE), records("b", f1=BASE + NOISE), metrics=("f1",))
    (row,) = json.loads(json.dumps(document_of(report), allow_nan=False))["comparisons"]
    assert (row["test"], row["p"]) == ("paired t", report.verdicts.comparisons[0].found.p)
    assert not any(isinstance(value, dict | list) for value in row.values())
