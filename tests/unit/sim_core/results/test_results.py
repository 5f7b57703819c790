"""Results of an experiment, read back from the ledger alone."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.built_in.engine.entries import METRIC_COUNTS, METRIC_VALUES
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.results.means.intervals import interval, point_intervals
from quorumlab.sim_core.results.results import collect_results
from quorumlab.sim_core.results.runs import Runs
from quorumlab.sim_core.results.series.steps import steps_frame
from quorumlab.sim_core.results.stored_runs import read_runs
from quorumlab.sim_core.runs.simulate import RunSpec, simulate
from tests.support.statistics.run_records import as_runs, record

MakeSpec = Callable[..., RunSpec]
LABELS = ("zscore", "mahalanobis", "planned")
VALUES = tuple({"detector": label} for label in LABELS)


@pytest.fixture
def specs(make_spec: MakeSpec) -> list[RunSpec]:
    return [make_spec(), make_spec(detector={"kind": "mahalanobis"}), make_spec(replicate=7)]


@pytest.fixture
def found(ledger: Ledger, specs: list[RunSpec], register: Any, execute: Any) -> Runs:
    """Return two finished runs and one that has not started."""
    register(ledger, *specs)
    for spec in specs[:2]:
        execute(ledger, spec)
    return read_runs(ledger, "experiment", LABELS, VALUES)


def test_records_have_the_state_and_results_of_each_run(
    found: Runs, specs: list[RunSpec], ledger: Ledger
):
    assert [(r.label, r.point.values) for r in found.each()] == list(
        zip(LABELS, VALUES, strict=True)
    )
    assert list(found.state) == ["finished", "finished", "planned"]
    assert list(found.run_id) == [spec.run_key for spec in specs]
    *finished, planned = found.each()
    for one, spec in zip(finished, specs[:2], strict=True):
        last = list(simulate(spec))[-1]
        assert one.stored.ledger_head == last.head.hex()
        assert one.metrics.items() >= last.metrics.items()
        assert one.stored.ledger_rows == ledger.row_counts({one.number: 12})[one.number]
        assert one.metrics["steps_per_minute"] == pytest.approx(720 / one.stored.wall_seconds)
    assert (planned.metrics, planned.stored.ledger_head, planned.stored.ledger_rows) == (
        {},
        None,
        0,
    )


def test_longer_run_has_the_results_of_the_horizon_asked_for(
    ledger: Ledger, make_spec: MakeSpec, register: Any, execute: Any
):
    long, short = make_spec(), make_spec(simulation={"steps": 5})
    register(ledger, long)
    execute(ledger, long)
    register(ledger, short, name="short")
    execute(ledger, short, "short")
    runs = read_runs(ledger, "short", ["a"], [{}])
    (one,) = runs.each()
    assert (one.steps, one.horizon, one.state) == (5, 5, "finished")
    assert one.stored.ledger_head == list(simulate(short))[-1].head.hex()
    assert len(steps_frame(ledger, runs)) == 5


@pytest.mark.usefixtures("found")
def test_records_of_quarantined_and_failed_runs_have_the_reason(
    ledger: Ledger, specs: list[RunSpec]
):
    ledger.quarantine("experiment", {ledger.runs_of("experiment")[0].id: "broken"})
    (claim,) = ledger.claim("experiment", [specs[2]]).claims
    ledger.fail(claim, "out of memory")
    runs = read_runs(ledger, "experiment", LABELS, VALUES)
    assert [(r.state, r.error) for r in runs.each()] == [
        ("quarantined", "broken"),
        ("finished", None),
        ("failed", "out of memory"),
    ]


@pytest.mark.usefixtures("found")
def test_findings_have_all_runs_steps_and_the_cost(ledger: Ledger):
    described = [{"label": label, "settings": {}, "values": {"x": label}} for label in LABELS]
    prices = {"missed": 3.0, "benign_blocked": 0.5}
    ledger.set_experiment("experiment", points=described, config={"comparison": {"cost": prices}})
    findings = collect_results(ledger, "experiment")
    assert [point.values for point in findings.all_runs.point] == [{"x": label} for label in LABELS]
    assert [point["f1"].n for point in findings.points] == [1, 1, 0]
    assert len(findings.steps) == 24
    metrics = next(findings.all_runs.each()).metrics
    assert metrics["cost"] == 3 * metrics["missed"] + metrics["benign_blocked"] / 2 > 0


def test_table_of_steps_has_the_metrics_and_ratios_of_the_model(
    found: Runs, ledger: Ledger, make_model: Any
):
    frame = steps_frame(ledger, found)
    model = make_model()
    mine = frame[frame["run_id"] == found.run_id[0]]
    for step in range(12):
        model.step()
        (expected,) = model.entries["metrics"]
        (row,) = mine[mine["step"] == step].to_dict("records")
        for name in (*METRIC_COUNTS, *METRIC_VALUES):
            np.testing.assert_equal(row[name], expected[name])
        tp, fp, fn = (int(expected[f"honest_{name}"]) for name in ("tp", "fp", "fn"))
        is_defined = tp + fp and tp + fn  # without attacks there is nothing to find
        np.testing.assert_equal(row["precision"], tp / (tp + fp) if is_defined else math.nan)


# --- intervals -------------------------------------------------------------------------------


def test_interval_is_that_of_scipy_over_the_defined_values():
    known = [1.0, 4.0, 2.5, 3.0]
    one = interval([1.0, 4.0, None, 2.5, math.nan, 3.0])
    low, high = stats.t.interval(0.95, 3, np.mean(known), stats.sem(known))
    assert (one.n, one.mean, one.sd) == pytest.approx((4, np.mean(known), np.std(known, ddof=1)))
    assert (one.ci_low, one.ci_high) == pytest.approx((low, high))


def test_interval_of_few_values_is_undefined():
    assert (interval([None]).n, interval([None]).mean) == (0, None)
    one = interval([5.0, None])
    assert (one.n, one.mean, one.ci_low, one.ci_high, one.sd) == (1, 5.0, None, None, None)


def test_point_that_has_lost_a_run_has_no_mean():
    runs = [
        record("a", 0, {"f1": 0.5, "mcc": None}),
        record("a", 1, {"f1": 0.7, "mcc": 0.1}, state="quarantined"),
        record("b", 0, {"f1": 0.9, "mcc": 0.2}, point_index=1),
    ]
    first, second, third = point_intervals(as_runs(runs), ["a", "b", "c"])
    assert (first["f1"].n, first["f1"].mean, first["mcc"].n) == (1, None, 0)
    assert (second["f1"].mean, second["mcc"].mean, third["f1"].n) == (0.9, 0.2, 0)
