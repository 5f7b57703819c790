"""The number of replicates that each kind of study gets if the user states none."""

import pytest

from quorumlab.flows.assembly.compose import compose_study
from quorumlab.flows.recovery.extend import extended
from quorumlab.sim_core.model_interface.registry import experiment_config

FACTORS = "{adversary.share: {low: 0, high: 0.4}}"
SAMPLED = f"design.factors={FACTORS}", "design.samples=2"
SEARCH = f"optimise.factors={FACTORS}", "optimise.metric=f1"
KINDS = [
    ((), 30),
    (("design=grid", f"design.factors={FACTORS}"), 30),
    (("design=latin_hypercube", *SAMPLED), 30),
    (("design=saltelli", *SAMPLED), 30),
    (("design=random", *SAMPLED, "design.seed_per_point=true"), 5),
    ((f"uncertainty.factors={FACTORS}",), 100),
    (SEARCH, 5),
    (("experiment.until={metrics: [f1], half_width: 0.1}",), 30),
    (("experiment.until={metrics: [f1], half_width: 0.1, maximum: 12}",), 12),
]


def composed(*overrides):
    return compose_study(["adversary=flipper", *overrides])[0]


@pytest.mark.parametrize(("overrides", "replicates"), KINDS)
def test_default_suits_the_study_and_a_stated_number_holds(overrides, replicates):
    assert composed(*overrides).experiment.replicates == replicates
    stated = composed(*overrides, "experiment.replicates=7").experiment
    assert (stated.replicates, stated.has_default_replicates) == (7, False)


def test_best_point_of_a_search_is_compared_in_thirty_fresh_replicates():
    assert composed(*SEARCH).optimise.confirm == 30
    assert composed(*SEARCH, "optimise.confirm=0").optimise.confirm == 0


def test_stored_number_is_kept():
    stored = composed().model_dump(mode="json")
    stored["experiment"] = {"name": "old", "seed": 1, "replicates": 5}
    section = extended(experiment_config(stored), [], {"simulation.steps": 500})[0].experiment
    assert (section.replicates, section.has_default_replicates) == (5, False)


def test_number_that_resume_gets_is_stated():
    grown, _ = extended(composed(), [], {"experiment.replicates": 30})
    assert not grown.experiment.has_default_replicates
