"""Calibrations against public references, and their coverage at full size."""

import numpy as np
import pytest

from tests.support.calibration import curves, sbibm
from tests.support.calibration.fitting import CASES, TOTALS, coverage, coverage_of_totals, fitted

pytestmark = pytest.mark.timeout(3_600)


@pytest.mark.parametrize("case", CASES)
def test_intervals_cover_the_truth(case):
    assert coverage(case, 200, 2000)[0].min() >= 0.9


@pytest.mark.parametrize("series", TOTALS)
def test_intervals_from_totals_cover_the_truth(series):
    assert coverage_of_totals(series, 200, 2000).min() >= 0.9


@pytest.mark.parametrize("sd", [1, 0.05])
@pytest.mark.parametrize("name", curves.CURVES)
def test_posterior_with_a_fitted_sd_is_as_wide_as_the_reference(name, sd):
    widths = curves.widths(name, sd)[1]
    assert 0.8 <= widths.min() <= widths.max() <= 1.5


@pytest.mark.parametrize(("name", "sd"), [("line", 0.2), ("Hill", 1), ("two decays", 0.05)])
def test_fitted_sd_converges_within_the_default_runs(name, sd):
    found, widths = curves.widths(name, sd)
    assert 0.8 <= widths.min() <= widths.max() <= 1.5
    assert found.warnings == ()


def test_fit_without_noise_says_whether_more_runs_would_narrow_it():
    curve, parameters = curves.CURVES["logistic"]
    priors = {f"p{k}": {"low": low, "high": high} for k, (_, low, high) in enumerate(parameters)}
    observed = np.random.default_rng(5).normal(curve(100, 0.6, 9), 0.2)
    found = fitted(
        lambda v, rng: rng.normal(curve(*v.T[:, :, None]), 0.2), observed, priors, runs=2000
    )
    assert found.estimates[2].sd > 2 * 0.008  # the standard error of least squares
    assert "more runs would still narrow" in str(found.warnings[0])


@pytest.mark.parametrize("task", sbibm.TASKS)
def test_posterior_is_at_least_as_good_as_the_published_smc_abc(task, data_folder):
    if not (data_folder / "sbibm").is_dir():
        pytest.skip("QUORUMLAB_DATA has no folder sbibm")
    # As in docs/explanation/statistics.md: a score in ten dimensions takes many minutes.
    numbers = (1,) if task == "gaussian_linear" else (1, 2, 3)
    cases = {number: sbibm.observation(data_folder, task, number) for number in numbers}
    scores = [sbibm.score(sbibm.posterior(task, x, n), truth) for n, (x, truth) in cases.items()]
    assert np.mean(scores) <= sbibm.PUBLISHED[task][0]
