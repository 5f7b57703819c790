"""MLflow gets the mean of each step with its t interval, at a few steps."""

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from quorumlab.tasks.mlflow.curves import mean_curves
from tests.support.statistics.run_records import record


def test_curves_are_thinned_from_the_last_step_and_have_t_intervals():
    values = np.random.default_rng(0).normal(size=(3, 10))
    runs = [record("a", n, {}, horizon=10, steps=10) for n in range(3)]
    tables = [
        pd.DataFrame({"run_id": run.run_id, "label": "a", "step": range(10), "y": own})
        for run, own in zip(runs, values, strict=True)
    ]
    curves = mean_curves(lambda _: tables, [[], runs], rows=3)[1]
    low, high = stats.ttest_1samp(values, 0).confidence_interval()
    rows = {"steps/y": values.mean(axis=0), "steps/y_ci_low": low, "steps/y_ci_high": high}
    assert curves.values([0, 0, 0]) == [
        (key, pytest.approx(row[step]), 0, step) for key, row in rows.items() for step in (9, 5, 1)
    ]
