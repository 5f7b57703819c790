"""The built-in studies keep the points of the releases, and say what they ask."""

from itertools import product

import pytest
import yaml

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.override import parse
from quorumlab.flows.config.points.labels import label_from
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.docs.pages import ROOT

LABELS = {
    "quorum": ("honest colluders", "0.51 0.55 0.60 0.65 0.70 0.75 0.80 0.90"),
    "committee": ("honest colluders", "3 5 9 15 25 50"),
    "breaking_point": ("majority weighted supermajority bft", "0 0.1 0.2 0.3 0.35 0.4 0.45 0.5"),
    "cooperation": ("none ledger push_pull centralised", "0.5 0.75 1 1.25 1.5 2 3"),
    "non_iid": ("none ledger", "0.05 0.1 0.3 1 10 1000"),
    "gossip_cost": ("complete random scale_free small_world ring", "push pull push_pull flood"),
}


@pytest.mark.parametrize("study", LABELS)
def test_study_has_its_released_labels_in_their_order(study):
    config, points = compose_experiment([f"+study={study}"])
    released = list(map("-".join, product(*map(str.split, LABELS[study]))))
    assert [point.label for point in points] == ["ledger"] * (study == "gossip_cost") + released
    assert config.experiment.question.endswith("?")


def test_quickstart_marks_the_steps_at_which_the_attacks_begin():
    titles = yaml.safe_load((ROOT / "conf/study/quickstart.yaml").read_text("utf-8"))["titles"]
    traffic = yaml.safe_load((ROOT / "conf/traffic/synthetic.yaml").read_text("utf-8"))
    marked = {key: title.lower() for key, title in titles.items() if key.startswith("step=")}
    assert marked == {
        f"step={each['start']}": f"{each['family'].replace('_', ' ')} begins"
        for each in traffic["campaigns"]
    }


@pytest.mark.parametrize(
    ("pattern", "message"),
    [("{rat}", "rate"), ("{rule:.1f}", "Write {rule}"), ("{rate}/x", "is no label")],
)
def test_wrong_pattern_of_labels_says_what_to_write(pattern, message):
    with pytest.raises(ConfigurationError, match=message):
        label_from(pattern, "wet", [parse("parameters.rate=0.6"), parse("rule=fifo")])


def test_released_label_stays_a_baseline_beside_a_sweep_and_a_further_part():
    more = "comparison.baseline=colluders-0.51", '+points.extra=["adversary.share=0.1,0.2"]'
    config, points = compose_experiment(
        ["+study=quorum", *more, "simulation.nodes=20,30"], multirun=True
    )
    assert config.comparison.baseline == "colluders-0.51_nodes-20"
    assert points[-1].label == "extra_share-0.2_nodes-30"


def test_part_keeps_its_name_as_a_baseline_if_another_label_has_that_name():
    points = {"kinds": ["dissemination=push,pull"], "push": ["adversary=flipper"]}
    settings = "experiment.labels='{dissemination}'", "comparison.baseline=push"
    config, made = compose_experiment(
        [*settings, "simulation.nodes=10,20"], multirun=True, points=points
    )
    (baseline,) = (point for point in made if point.label == config.comparison.baseline)
    assert baseline.parts == ("push",)
