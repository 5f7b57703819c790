"""MLflow gets the true mean and interval of some steps, among them the ends and the extremes."""

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.tasks.mlflow.contents.curves import step_curves, system_metrics
from tests.support.statistics.run_records import as_runs, record


def logged(curves, key):
    """Return a metric's values by step."""
    values = (value for each in curves for value in each.values(each.steps.tolist()))
    return {step: value for name, value, _, step in values if name == key}


@pytest.mark.parametrize("n_steps", [10, 34, 40, 1_001])
def test_curves_have_true_means_with_t_intervals_and_keep_their_ends_and_extremes(n_steps):
    values = np.random.default_rng(0).normal(size=(3, n_steps))
    runs = [record("a", n, {}, horizon=n_steps, steps=n_steps) for n in range(3)]
    curves = step_curves(lambda _: frames_of(runs, values), as_runs(runs), rows=33, of_points=True)[
        "a"
    ]
    means = values.mean(axis=0)
    steps = list(logged(curves, "steps/y"))
    assert {0, n_steps - 1, means.argmin(), means.argmax()} <= set(steps)
    assert min(n_steps, 20) <= len(steps) <= 35
    low, high = stats.ttest_1samp(values, 0).confidence_interval()
    for key, row in {"steps/y": means, "steps/y_ci_low": low, "steps/y_ci_high": high}.items():
        assert logged(curves, key) == pytest.approx({step: row[step] for step in steps})


@pytest.mark.parametrize("rows", [2, 4])
@pytest.mark.parametrize("start", [(np.inf, np.inf), (-np.inf, -np.inf), (np.inf, -np.inf)])
def test_steps_with_an_infinite_run_have_no_mean(start, rows):
    runs = [record("a", n, {}, horizon=4, steps=4) for n in range(3)]
    tables = [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(4), "y": own})
        for run, own in zip(runs, [[1.0] * 4, [*start, 2, 2], [3.0] * 4], strict=True)
    ]
    curves = step_curves(lambda _: tables, as_runs(runs), rows, of_points=True)["a"]
    assert logged(curves, "steps/y") == {2: 2, 3: 2}
    assert logged(curves, "steps/y_ci_low").keys() == {2, 3}


def frames_of(runs, values):
    return [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(len(own)), "y": own})
        for run, own in zip(runs, values, strict=True)
    ]


def test_interval_counts_each_draw_once():
    values = np.random.default_rng(0).normal(size=(6, 2))
    runs = [record("a", n, {}, horizon=2, steps=2, draw=n // 2) for n in range(6)]
    curves = step_curves(lambda _: frames_of(runs, values), as_runs(runs), 2, of_points=True)["a"]
    low, high = stats.ttest_1samp((values[::2] + values[1::2]) / 2, 0).confidence_interval()
    assert curves[0].table == pytest.approx(np.array([values.mean(axis=0), low, high]))


def test_curve_of_a_run_ends_with_the_run():
    values = [[1.0, 2.0], [3.0, 4.0, 5.0]]
    runs = [record("a", n, {}, horizon=3, steps=3, details={"length": 2 + n}) for n in range(2)]
    curves = step_curves(lambda _: frames_of(runs, values), as_runs(runs), 3, of_points=False)
    assert [curves["a", run.run_id][0].table[0].tolist() for run in runs] == values


def test_system_metrics_are_true_samples_and_keep_a_peak(tmp_path, monkeypatch):
    times = pd.date_range("2020", periods=500, freq="s", tz="UTC")
    memory = [900 if second == 123 else second % 7 for second in range(500)]
    samples = pd.DataFrame({"time": times, "seconds": range(500), "memory": memory})
    monkeypatch.setattr("quorumlab.tasks.mlflow.contents.curves.read_resources", lambda _: samples)
    values = system_metrics(tmp_path)
    steps = [step for *_, step in values]
    assert {0, 123, 499} <= set(steps)
    assert len(steps) <= 102
    assert values == [("system/memory", memory[n], times[n].timestamp() * 1e3, n) for n in steps]
