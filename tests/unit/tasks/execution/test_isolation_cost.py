"""The note on the cost of isolation."""

import pytest

from quorumlab.sim_core.runs.simulate import Resources
from quorumlab.tasks.execution.isolation_cost import IsolationCost


@pytest.mark.parametrize(
    ("model", "isolation", "n_runs", "n_notes"),
    [(0.1, 2.0, 100, 1), (2.1, 2.0, 100, 0), (0.001, 0.004, 1_000, 0)],
)
def test_is_said_once_if_it_doubles_a_sweep_that_takes_a_while(model, isolation, n_runs, n_notes):
    notes = []
    cost = IsolationCost(notes.append)
    for _ in range(n_runs):
        cost.add(Resources(model + isolation, 0, 0, isolation_seconds=isolation))
    assert len(notes) == n_notes
    assert all("22 s so far" in n and "1.1 s" in n and "isolation=none" in n for n in notes)
