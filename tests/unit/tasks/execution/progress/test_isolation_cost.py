"""The note on the cost of isolation."""

import pytest

from quorumlab.sim_core.runs.simulate import Resources
from quorumlab.tasks.execution.progress.isolation_cost import IsolationCost


def notes_of(model, isolations, **options):
    notes = []
    cost = IsolationCost(notes.append, **options)
    for isolation in isolations:
        cost.add(Resources(model + isolation, 0, 0, isolation_seconds=isolation))
    return notes


def test_is_said_once_with_both_times():
    (note,) = notes_of(0.1, [2.0] * 100)
    assert "22 s so far" in note
    assert "1.1 s" in note
    assert "isolation=none" in note
    assert "experiment.trials" not in note


def test_names_trials_only_if_the_model_can_have_them():
    (note,) = notes_of(0.1, [2.0] * 100, may_have_trials=True)
    assert "experiment.trials" in note


@pytest.mark.parametrize(
    ("model", "isolations", "n_notes"),
    [
        (0.029, [0.01] * 3_000, 1),
        (0.031, [0.01] * 3_000, 0),
        (0.001, [0.004] * 1_000, 0),
        (0.1, [30.0] + [0.004] * 100, 0),
    ],
    ids=["over a quarter", "under a quarter", "a short sweep", "one slow import"],
)
def test_is_said_if_it_is_a_quarter_of_a_sweep_that_takes_a_while(model, isolations, n_notes):
    assert len(notes_of(model, isolations)) == n_notes
