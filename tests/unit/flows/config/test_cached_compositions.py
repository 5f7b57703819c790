"""Values that are set on a cached composition are those that Hydra itself would give."""

import hydra
import pytest
from hydra.errors import HydraException
from omegaconf import OmegaConf

from quorumlab.flows.config.hydra_config import initialized, unresolved


@pytest.mark.parametrize(
    "overrides",
    [
        ["program='a b/m.py:f'", "python='/x/bin/python'", "check_seed=false"],
        ["program='sim --rate={rate}, 1.5'", "isolation=none", "simulation.steps=7"],
        ["program='12'", "python=''", "isolation=null"],
        ["program='it\\'s'", "experiment.name=1e3"],
    ],
)
def test_values_are_those_of_hydra(overrides):
    words = ["model=external", *overrides]
    with initialized(words, "config"):
        expected = OmegaConf.to_container(hydra.compose("config", words))
        assert unresolved("config", words).values == expected


def test_key_of_another_model_is_refused():
    with initialized([], "config"), pytest.raises(HydraException, match="program"):
        unresolved("config", ["program='m.py:f'"])
