"""The verdicts of many nights whose true results are known."""

import numpy as np

from tests.support.statistics.nights import study


def test_false_alarms_stay_below_the_level_over_many_nights():
    nights = [night for seed in range(100) for night in study([100] * 41, 20, 5, seed)]
    assert np.mean([bool(night.worse) for night in nights]) < 0.05


def test_losses_that_add_up_are_hardly_ever_called_harmless():
    means = list(100 * 0.99 ** np.arange(11))
    last = [study(means, sd, 5, seed)[-1] for seed in range(50) for sd in (1, 3, 20)]
    assert np.mean([bool(night.worse or night.undecided) for night in last]) > 0.95
