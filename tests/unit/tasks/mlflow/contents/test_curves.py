"""MLflow gets the mean of each span of steps with its t interval."""

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.tasks.mlflow.contents.curves import mean_curves, system_metrics
from tests.support.statistics.run_records import record


def test_curves_are_means_of_spans_and_have_t_intervals():
    values = np.random.default_rng(0).normal(size=(3, 10))
    runs = [record("a", n, {}, horizon=10, steps=10) for n in range(3)]
    tables = [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(10), "y": own})
        for run, own in zip(runs, values, strict=True)
    ]
    curves = mean_curves(lambda _: tables, [[], runs], rows=3)[1]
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
    values = mean_curves(lambda _: tables, [runs], rows)[0].values([0] * rows)
    assert {step >= 2 for *_, step in values} == {True}
    assert {value for key, value, *_ in values if key == "steps/y"} == {2}


def test_system_metrics_keep_the_mean_of_a_cycle(tmp_path, monkeypatch):
    times = pd.date_range("2020", periods=200, freq="s", tz="UTC")
    samples = pd.DataFrame({"time": times, "seconds": range(200), "cpu": [0, 100] * 100})
    monkeypatch.setattr("quorumlab.tasks.mlflow.contents.curves.read_resources", lambda _: samples)
    assert [value[:2] for value in system_metrics(tmp_path)] == [("system/cpu", 50)] * 100
