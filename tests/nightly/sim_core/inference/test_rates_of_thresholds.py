"""How often the interval of a threshold covers the truth."""

from dataclasses import replace

import numpy as np
import pytest

from quorumlab.sim_core.inference.thresholds.search import Goal, searched
from quorumlab.sim_core.inference.thresholds.sides import sample_of
from tests.support.thresholds.applied_curves import APPLIED_CURVES
from tests.support.thresholds.curves import CURVES, FLAT
from tests.support.thresholds.further_curves import FURTHER_CURVES
from tests.support.thresholds.textbook_curves import TEXTBOOK_CURVES
from tests.support.thresholds.trials import rates_of

pytestmark = pytest.mark.timeout(900)


@pytest.mark.parametrize("name", CURVES)
def test_interval_covers_the_threshold(name):
    assert rates_of(CURVES[name], n_trials=1_000).covers >= 0.93


@pytest.mark.parametrize("curves", [FURTHER_CURVES, TEXTBOOK_CURVES], ids=["further", "textbook"])
def test_interval_covers_the_threshold_of_independent_curves(curves):
    rates = {name: rates_of(each, n_trials=1_000).covers for name, each in curves.items()}
    assert min(rates.values()) >= 0.93, rates


@pytest.mark.parametrize("crosses_once", [True, False], ids=["one crossing", "several crossings"])
def test_interval_covers_the_threshold_of_applied_curves(crosses_once):
    rates = {
        name: rates_of(each, n_trials=1_000).covers
        for name, each in APPLIED_CURVES.items()
        if (len(each.thresholds(each.places[0])) == 1) == crosses_once
    }
    assert min(rates.values()) >= 0.93, rates


@pytest.mark.parametrize("name", ["yes or no", "straight", "skewed", "a kink at the level"])
def test_interval_covers_the_threshold_on_a_fine_grid_without_a_search(name):
    curve = replace(CURVES[name], grid=np.linspace(0, 1, 101).tolist())
    assert rates_of(curve, n_trials=300, max_runs=0).covers >= 0.93


def test_flat_curve_at_the_level_gives_no_narrow_interval():
    assert rates_of(FLAT, n_trials=1_000).is_narrow == 0


@pytest.mark.parametrize("has_memory", [False, True])
def test_interval_over_time_covers_the_threshold(has_memory):
    random = np.random.default_rng(1)
    steps = np.arange(60)

    def covers(truth):
        noise = random.normal(size=(2_000, len(steps)))
        runs = steps - truth + (noise.cumsum(axis=1) if has_memory else 6 * noise)

        def read(counts):
            return {step: sample_of(runs[:n, step]) for step, n in counts.items()}

        first = read(dict.fromkeys(steps.tolist(), 30))
        found = searched(first, read, Goal(2, 1_900, is_time=True)).sides.crossings
        return len(found) == 1 and found[0].low <= truth <= found[0].high

    assert np.mean(list(map(covers, random.uniform(20, 40, 200)))) >= 0.93
