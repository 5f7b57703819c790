"""Draws, live means and comparisons of versions leave out a run without a value only for `observed`."""

import math
from dataclasses import replace

import pytest

from quorumlab.sim_core.inference.changes.regression import compare_versions
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.results.means.intervals import point_intervals
from quorumlab.tasks.mlflow.live.tally import PointTally
from tests.support.statistics.run_records import records

VALUES = [1.0, None, 3.0, 5.0]
pytestmark = pytest.mark.parametrize("name", ["y", "observed(y)"])


def test_draw_has_no_value_if_one_of_its_seeds_has_none(name):
    runs = [replace(run, draw=run.replicate // 2) for run in records("a", **{name: VALUES})]
    (point,) = point_intervals(runs, ["a"])
    assert point[name].mean == (None if name == "y" else (1 + (3 + 5) / 2) / 2)


def test_live_mean(name):
    runs = records("a", **{name: VALUES})
    tally = PointTally(runs[0])
    for run in runs:
        tally.add(run)
        tally.states[run.state] += 1
    assert tally.mean(name) == pytest.approx(math.nan if name == "y" else 3, nan_ok=True)


def test_result_that_loses_its_mean_has_worsened(name):
    before, after = (records("a", **{name: values}) for values in ([1.0, 2.0, 3.0, 5.0], VALUES))
    assert compare_versions(before, after, Question(metrics=(name,))).has_worsened == (name == "y")
