"""The schema of configurations: what it refuses, by the name of the setting."""

from __future__ import annotations

import math
from typing import Any

import pytest
from pydantic import ValidationError

from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment
from quorumlab.sim_core.built_in.engine.settings.protocol import AdversaryBase, malicious_count
from quorumlab.sim_core.errors import ConfigurationError, PluginError
from quorumlab.sim_core.schema import dump_for_key


def campaign(**changes: Any) -> dict[str, Any]:
    whole = {"family": "ddos", "start": 0, "duration": 1} | changes
    return {"traffic": {"kind": "synthetic", "campaigns": [whole]}}


def test_configuration_survives_a_round_trip_through_json():
    config = NetworkExperiment.model_validate(campaign())
    assert NetworkExperiment.model_validate_json(config.model_dump_json()) == config


@pytest.mark.parametrize(
    ("settings", "where"),
    [
        # unknown keys
        ({"nodes": 5}, "nodes"),
        ({"simulation": {"node": 5}}, "simulation.node"),
        ({"detector": {"kind": "zscore", "trees": 5}}, "detector.zscore.trees"),
        ({"adversary": {"kind": "none", "share": 0.1}}, "adversary.none.share"),
        (campaign(familly="ddos"), "familly"),
        # wrong types and choices
        ({"simulation": {"nodes": 10.5}}, "simulation.nodes"),
        ({"simulation": {"nodes": None}}, "simulation.nodes"),
        ({"simulation": 5}, "simulation"),
        ({"detector": {"kind": "no_such_detector"}}, "detector"),
        ({"detector": {}}, "detector"),
        (campaign(family="unheard_of"), "family"),
        ({"traffic": {"kind": "smtp", "split": "column"}}, "traffic"),
        # values out of range
        ({"simulation": {"nodes": 0}}, "nodes"),
        ({"simulation": {"nodes": 10**7}}, "nodes"),
        ({"adversary": {"kind": "flipper", "share": 1.01}}, "share"),
        (campaign(node_share=0), "node_share"),
        (campaign(start=-1), "start"),
        ({"consensus": {"kind": "supermajority", "share": 0.5}}, "share"),
        ({"experiment": {"seed": -1}}, "seed"),
        ({"experiment": {"seed": 2**63}}, "seed"),
        # no finite numbers
        ({"detector": {"kind": "zscore", "learning_rate": math.nan}}, "learning_rate"),
        ({"limits": {"max_seconds": math.inf}}, "max_seconds"),
        ({"comparison": {"cost": {"missed": "inf"}}}, "missed"),
    ],
)
def test_wrong_setting_is_refused_by_name(settings: dict[str, Any], where: str):
    with pytest.raises((ValidationError, PluginError)) as refused:
        NetworkExperiment.model_validate(settings)
    assert where in str(refused.value)


@pytest.mark.parametrize(
    "name", ["", "-a", "a/b", "../a", "a b", "a.b", "a\n", "a\0", "ä", "x" * 65, "${oc.env:HOME}"]
)
def test_name_that_could_leave_the_workspace_is_refused(name: str):
    with pytest.raises(ValidationError, match=r"experiment\.name"):
        NetworkExperiment.model_validate({"experiment": {"name": name}})


def test_settings_replace_whole_groups_and_are_validated_again():
    config = NetworkExperiment.model_validate({"simulation": {"nodes": 5, "steps": 7}})
    changed = config.with_settings({"simulation": {"nodes": 6}})
    assert (changed.simulation.nodes, changed.simulation.steps) == (6, 100)
    with pytest.raises(ConfigurationError, match=r"topology\.neighbours"):
        config.with_settings({"topology": {"kind": "ring", "neighbours": 6}})


def test_count_of_a_plug_in_keeps_its_meaning_and_its_run_key():
    class Repeater(AdversaryBase):
        count: int = 7

    assert malicious_count(Repeater(), 10) == 2
    assert dump_for_key(Repeater()) == {"share": 0.2, "count": 7}
