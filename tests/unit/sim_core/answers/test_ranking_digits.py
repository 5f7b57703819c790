"""The means of a ranking have the digits that their differences need."""

import pytest

from quorumlab.sim_core.answers.comparisons.tables import ranking_table
from quorumlab.sim_core.answers.names import PLAIN
from tests.support.statistics.sweeps import grid, report_of, runs_of


@pytest.mark.parametrize("means", [[100.1, 99.8, 60, 30, 10], [5000.02, 5000.01, 4000, 3000]])
def test_close_leaders_show_different_means_although_the_others_are_far_behind(means):
    runs = runs_of(lambda k, x: means[x] + (k - 1) * (1 + x / 1e3), grid(x=range(len(means))), 3)
    (ranking,) = report_of(runs, with_verdicts=True, metrics=("y:higher",)).rankings
    shown = ranking_table(ranking, PLAIN).columns[2].cells
    assert [float(cell.replace(",", "")) for cell in shown] == means
