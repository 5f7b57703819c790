"""Calibrations against public references, and their coverage at full size."""

import numpy as np
import pytest

from tests.support.calibration import curves, sbibm
from tests.support.calibration.fitting import CASES, TOTALS, coverage, coverage_of_totals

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


@pytest.mark.parametrize("task", sbibm.TASKS)
def test_posterior_is_at_least_as_good_as_the_published_smc_abc(task, data_folder):
    if not (data_folder / "sbibm").is_dir():
        pytest.skip("QUORUMLAB_DATA has no folder sbibm")
    # As in docs/appendix/accuracy.md: a score in ten dimensions takes many minutes.
    numbers = (1,) if task == "gaussian_linear" else (1, 2, 3)
    cases = {number: sbibm.observation(data_folder, task, number) for number in numbers}
    scores = [sbibm.score(sbibm.posterior(task, x, n), truth) for n, (x, truth) in cases.items()]
    assert np.mean(scores) <= sbibm.PUBLISHED[task][0]
