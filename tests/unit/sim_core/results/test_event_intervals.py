"""A result that counts an event has the exact interval of a share, and none has a width of 0."""

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.results.means.intervals import Samples, in_words, point_intervals
from tests.support.statistics.run_records import as_runs, records

N = 30


def intervals(**points):
    runs = [run for label, values in points.items() for run in records(label, y=values)]
    return [point["y"] for point in point_intervals(as_runs(runs), list(points))]


def events(k, size):
    return [size] * k + [0.0] * (N - k)


def exact(k, size):
    ends = stats.binomtest(k, N).proportion_ci(method="exact")
    return pytest.approx(sorted(size * end for end in ends))


def ends_of(found):
    return [found.ci_low, found.ci_high]


@pytest.mark.parametrize("size", [1.0, 0.02, -40.0])
def test_two_values_get_the_exact_interval_of_a_share_scaled(size):
    found = intervals(a=events(0, size), b=events(1, size), c=events(N, size))
    assert list(map(ends_of, found)) == [exact(0, size), exact(1, size), exact(N, size)]


def test_each_point_may_have_its_own_size_of_event():
    none, short, long = intervals(a=events(0, 1), b=events(1, 0.1), c=events(4, 0.02))
    assert [ends_of(short), ends_of(long)] == [exact(1, 0.1), exact(4, 0.02)]
    assert ends_of(none) == [None, None]


def test_constants_of_points_are_no_events():
    assert list(map(ends_of, intervals(a=[0.0] * N, b=[5.0] * N))) == [[None, None]] * 2


def test_runs_that_agree_have_no_interval():
    same, varied = intervals(a=[0.3, 0.1 + 0.2, 0.3], b=[1.0, 2.0, 3.0])
    assert (ends_of(same), same.sd) == ([None, None], 0)
    assert ends_of(varied) == pytest.approx(stats.t.interval(0.95, 2, 2, 3**-0.5))


def test_steps_have_the_same_intervals():
    steps = np.array([events(0, 0.02), events(3, 0.02)])
    samples = Samples(np.full(2, float(N)), steps.mean(axis=1), steps.std(axis=1, ddof=1))
    assert np.transpose(samples.ends(0.02)).tolist() == [exact(0, 0.02), exact(3, 0.02)]
    assert np.isnan(samples.ends()).tolist() == [[True, False]] * 2


def test_tiny_rate_is_written_with_both_ends():
    (found,) = intervals(a=events(1, 3e-9))
    assert in_words(found) == "1e-10 [2.5e-12, 5.2e-10]"
