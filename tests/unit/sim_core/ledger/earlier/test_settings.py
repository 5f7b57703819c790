"""Stored settings get today's keys. What users type is not translated."""

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.earlier.settings import upgrade_settings


def test_stored_keys_are_renamed_joined_or_dropped():
    stored = {
        "experiment": {"seed": 3, "fork": True},
        "executor": {"network_shards": 2},
        "ledger": {"busy_timeout_seconds": 7, "pool_timeout_seconds": 30},
        "profiling": {"kind": "objects"},
        "optimise": {"metric": ["f1", "recall"], "direction": ["minimise", "maximise"]},
        "cache": {"memory_mb": 5},
    }
    assert upgrade_settings(stored) == {
        "experiment": {"seed": 3},
        "after_end": "last",
        "executor": {"partitions": 2},
        "ledger": {"lock_timeout_seconds": 7},
        "profiling": {"kind": "growth"},
        "optimise": {"metric": "f1:lower"},
    }


@pytest.mark.parametrize("more", [{}, {"model": "shop", "experiment": {}, "after_end": None}])
def test_other_models_keep_sections_with_old_names(more):
    settings = {"cost": {"missed": 3}, "cache": {"memory_mb": 5}, **more}
    assert upgrade_settings(settings) == settings


@pytest.mark.parametrize("key", ["executor.network_shards", "checkpoint.keep", "cost.missed"])
@pytest.mark.parametrize("prefix", ["", "+"])
def test_typed_key_of_the_first_release_is_refused(prefix, key):
    with pytest.raises(ConfigurationError, match=key.partition(".")[0]):
        compose_experiment([f"{prefix}{key}=2"])


@pytest.mark.parametrize("word", ["experiment.title=mine", "experiment={seed: 2, title: mine}"])
def test_title_can_be_set_although_conf_leaves_it_out(word):
    assert compose_experiment([word])[0].experiment.title == "mine"
