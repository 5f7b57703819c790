"""Pseudo-values have the estimate as their mean, and the jackknife's standard error."""

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.inference.sweeps.jackknife import pseudo_values

ESTIMATORS = {
    "mean": np.mean,
    "sd": lambda runs: np.std(runs, ddof=1),
    "rms": lambda runs: np.sqrt(np.mean(runs**2)),
}


@pytest.mark.parametrize("has_control", [False, True])
@pytest.mark.parametrize("name", ESTIMATORS)
def test_pseudo_values_agree_with_leaving_out_each_seed(name, has_control):
    pairs = np.random.default_rng(1).lognormal(size=(9, 2))

    def estimate(rows):
        return ESTIMATORS[name](rows[:, 0]) / (ESTIMATORS[name](rows[:, 1]) if has_control else 1)

    without_each = [estimate(np.delete(pairs, seed, axis=0)) for seed in range(9)]
    found = pseudo_values(pairs[:, 0], name, pairs[:, 1] if has_control else None)
    assert found.mean() == pytest.approx(estimate(pairs))
    assert stats.sem(found) == pytest.approx(np.sqrt(8 * np.var(without_each)))
