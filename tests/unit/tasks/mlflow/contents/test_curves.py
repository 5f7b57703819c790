"""MLflow gets the mean of each span of steps with its t interval."""

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.tasks.mlflow.contents.curves import step_curves, system_metrics
from tests.support.statistics.run_records import record


def test_curves_are_means_of_spans_and_have_t_intervals():
    values = np.random.default_rng(0).normal(size=(3, 10))
    runs = [record("a", n, {}, horizon=10, steps=10) for n in range(3)]
    tables = [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(10), "y": own})
        for run, own in zip(runs, values, strict=True)
    ]
    curves = step_curves(lambda _: tables, runs, rows=3, of_points=True)["a"]
    values = np.stack([values[:, first : first + 4].mean(axis=1) for first in (8, 4, 0)], axis=1)
    low, high = stats.ttest_1samp(values, 0).confidence_interval()
    rows = {"steps/y": values.mean(axis=0), "steps/y_ci_low": low, "steps/y_ci_high": high}
    assert curves.values([0, 0, 0]) == [
        (key, pytest.approx(value), 0, step)
        for key, row in rows.items()
        for step, value in zip((8, 5, 1), row, strict=True)
    ]


@pytest.mark.parametrize("rows", [2, 4])
@pytest.mark.parametrize("start", [(np.inf, np.inf), (-np.inf, -np.inf), (np.inf, -np.inf)])
def test_steps_with_an_infinite_run_have_no_mean(start, rows):
    runs = [record("a", n, {}, horizon=4, steps=4) for n in range(3)]
    tables = [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(4), "y": own})
        for run, own in zip(runs, [[1.0] * 4, [*start, 2, 2], [3.0] * 4], strict=True)
    ]
    values = step_curves(lambda _: tables, runs, rows, of_points=True)["a"].values([0] * rows)
    assert {step >= 2 for *_, step in values} == {True}
    assert {value for key, value, *_ in values if key == "steps/y"} == {2}


def frames_of(runs, values):
    return [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(len(own)), "y": own})
        for run, own in zip(runs, values, strict=True)
    ]


def test_interval_counts_each_draw_once():
    values = np.random.default_rng(0).normal(size=(6, 2))
    runs = [record("a", n, {}, horizon=2, steps=2, draw=n // 2) for n in range(6)]
    curves = step_curves(lambda _: frames_of(runs, values), runs, 2, of_points=True)["a"]
    low, high = stats.ttest_1samp((values[::2] + values[1::2]) / 2, 0).confidence_interval()
    assert curves.table[:, ::-1] == pytest.approx(np.array([values.mean(axis=0), low, high]))


def test_curve_of_a_run_ends_with_the_run():
    values = [[1.0, 2.0], [3.0, 4.0, 5.0]]
    runs = [record("a", n, {}, horizon=3, steps=3, details={"length": 2 + n}) for n in range(2)]
    curves = step_curves(lambda _: frames_of(runs, values), runs, 3, of_points=False)
    assert [curves["a", run.run_id].table[0, ::-1].tolist() for run in runs] == values


def test_system_metrics_keep_the_mean_of_a_cycle(tmp_path, monkeypatch):
    times = pd.date_range("2020", periods=200, freq="s", tz="UTC")
    samples = pd.DataFrame({"time": times, "seconds": range(200), "cpu": [0, 100] * 100})
    monkeypatch.setattr("quorumlab.tasks.mlflow.contents.curves.read_resources", lambda _: samples)
    assert [value[:2] for value in system_metrics(tmp_path)] == [("system/cpu", 50)] * 100
