"""Calibrations against public references, and their coverage at full size."""

import numpy as np
import pytest

from tests.support.calibration import sbibm
from tests.support.calibration.fitting import CASES, coverage


@pytest.mark.parametrize("case", CASES)
def test_intervals_cover_the_truth(case):
    assert coverage(case, 200, 2000)[0].min() >= 0.9


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("task", sbibm.TASKS)
def test_posterior_is_at_least_as_good_as_the_published_smc_abc(task, data_folder):
    if not (data_folder / "sbibm").is_dir():
        pytest.skip("QUORUMLAB_DATA has no folder sbibm")
    cases = {number: sbibm.observation(data_folder, task, number) for number in (1, 2, 3)}
    scores = [sbibm.score(sbibm.posterior(task, x, n), truth) for n, (x, truth) in cases.items()]
    assert np.mean(scores) <= sbibm.PUBLISHED[task][0]
