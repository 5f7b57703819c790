"""A run that goes on long after its attacks says so."""

import pytest

import quorumlab
from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.built_in.adapter.model import NETWORK


@pytest.mark.parametrize(
    ("overrides", "is_noted"),
    [
        ("", False),
        ("simulation.steps=190", False),
        ("simulation.steps=191", True),
        ("simulation.steps=150 metrics.from_step=90", True),
        ("simulation.steps=500 metrics.from_step=100", False),
        ("simulation.steps=500 traffic.campaigns.0.duration=500", False),
        ("simulation.steps=500 traffic.campaigns.0.start=900", True),
        ("simulation.steps=500 traffic=gaussian", False),
    ],
)
def test_note_comes_if_most_steps_follow_the_last_attack(overrides, is_noted):
    config, _ = compose_experiment(overrides.split())
    assert ["after step 94" in note.text for note in NETWORK.notes_on(config)] == [True] * is_noted


@pytest.mark.parametrize(("second_start", "count"), [(2, 1), (18, 0)])
def test_results_warn_of_the_end_and_not_of_a_pause(tmp_path, second_start, count):
    waves = ",".join(f"{{family:ddos,start:{start},duration:2}}" for start in (0, second_start))
    quick = "orchestrator=none tracking=off validation=off executor=inline output.plots=false"
    size = "simulation.nodes=4 simulation.steps=20 experiment.replicates=2 checkpoint.every=5"
    done = quorumlab.run(
        f"workspace={tmp_path}", f"traffic.campaigns=[{waves}]", *quick.split(), *size.split()
    )
    assert sum("has no attack" in str(each) for each in done.warnings) == count
