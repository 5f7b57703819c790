"""Effects are judged on the scale of the study's figure."""

import random

import pytest

from quorumlab.sim_core.answers.answer import answer_of
from tests.support.statistics.sweeps import grid, report_with_figure, runs_of

POINTS = grid(rate=[0.02, 0.05, 0.1, 0.2, 0.4, 0.6, 1], layout="abc")


def sentence(runs, **figure):
    return answer_of(report_with_figure(runs, figure)).texts[0]


def slower_layout(sd, replicates, first_seed=0):
    def wait(seed, rate, layout):
        noise = random.Random(f"{first_seed + seed} {rate} {layout}").lognormvariate(0, sd)
        return noise * (1.2 if layout == "a" else 1) / rate

    return runs_of(wait, POINTS, replicates)


@pytest.mark.parametrize("figure", [{}, {"log": "y"}])
def test_same_ratio_at_every_point_is_certain_beside_much_larger_means(figure):
    found = [
        sentence(slower_layout(0.08, 4, first), x="rate", color="layout", **figure)
        for first in range(0, 40, 4)
    ]
    assert all(text.startswith("y falls with rate, ") for text in found)
    assert sum("differs with layout" in text and "unconfirmed" not in text for text in found) >= 9


@pytest.mark.parametrize("sd", [0, 0.01])
def test_curves_that_are_parallel_on_a_logarithmic_axis_do_not_interact(sd):
    runs = slower_layout(sd, 10)
    assert "most where rate is 0.02" in sentence(runs, x="rate", color="layout", log="x")
    assert "largest" not in sentence(runs, x="rate", color="layout", log="y")


def test_logarithmic_axis_compares_changes_by_their_ratio():
    means = {"small": [1, 2, 10], "large": [50, 70, 100]}
    runs = runs_of(lambda _, a, size: means[size][a], grid(a=range(3), size=means))
    linear, logarithmic = (sentence(runs, x="a", color="size", log=log) for log in "xy")
    assert "most where size is large (from 50 at a 0 " in linear
    assert "by the largest ratio where size is small (from 1 at a 0 " in logarithmic


def test_changes_on_a_linear_axis_are_compared_by_their_size():
    means = {"slow": [0.5, 0.2, 0.002], "fast": [1, 0.8, 0.1]}
    runs = runs_of(lambda _, a, pace: means[pace][a], grid(a=range(3), pace=means))
    assert "falls with a, most where pace is fast" in sentence(runs, x="a", color="pace")


def test_mean_of_zero_has_no_ratio():
    runs = runs_of(lambda _, a: 5 * a, grid(a=range(3)))
    assert sentence(runs, x="a", log="y") == "y rises with a (from 0 at a 0 to 10 at 2)"
