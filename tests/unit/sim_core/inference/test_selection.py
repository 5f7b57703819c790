"""The sequential selection of the best point."""

import math

import numpy as np
import pytest

from quorumlab.sim_core.inference.selection import Race, select_best
from tests.support.statistics.error_rates import selections

RACE = Race("x:higher", within=1, batch=10, maximum=200)


def selected(values):
    return select_best([dict(enumerate(row)) for row in values], RACE)


@pytest.mark.parametrize(("more", "remaining"), [(0.001, [1]), (-0.001, [0, 1])])
def test_point_leaves_at_the_bound_of_kim_and_nelson(more, remaining):
    noise = np.array([-3.0, 3.0] * 5)
    eta = (0.1 ** (-2 / 9) - 1) / 2
    bound = (2 * eta * 9 * noise.var(ddof=1) - 10) / 20
    assert selected([np.zeros(10), noise + bound + more]).remaining == remaining


def test_best_of_100_points_takes_a_quarter_of_equal_replication():
    right, n_runs = selections(20)
    assert right >= 0.95
    assert n_runs <= 4_200


def test_interruptions_do_not_change_the_selection():
    rng = np.random.default_rng(0)
    values, done = rng.normal(np.arange(6)[:, None] / 2, 2, (6, 200)), [{} for _ in range(6)]
    while (state := select_best(done, RACE)).waiting:
        point = rng.choice(state.waiting)
        done[point] |= {r: values[point, r] for r in rng.integers(state.counts[point], size=50)}
    assert state == selected(values)
    assert state.counts == [len(own) for own in done]


def test_loss_that_the_first_round_missed_still_counts():
    risky = np.where(np.arange(200) % 5 == 4, -100.0, 0.0) * (np.arange(200) > 10)
    assert 0 in selected([np.full(200, -5.0), risky]).remaining


def test_equal_points_end_and_points_without_a_mean_leave():
    same = np.arange(200.0)
    found = selected([same, same, [-math.inf, *same + 9]])
    assert (found.remaining, found.counts) == ([0], [80, 80, 10])


def test_one_loss_in_the_first_round_does_not_make_the_risky_point_the_best():
    safe, risky = np.random.default_rng(0).normal([[0], [12]], 0.1, (2, 30))
    risky[0] -= 80
    scores = [dict(enumerate(values.tolist())) for values in (safe, risky)]
    assert select_best(scores, Race("score", within=5, batch=30, maximum=100)).remaining == [0, 1]
