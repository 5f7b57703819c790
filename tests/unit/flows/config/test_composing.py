"""Composing a configuration in two steps gives what Hydra gives in one."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from hydra import compose, initialize_config_dir
from hydra.errors import HydraException
from omegaconf import OmegaConf

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.compose.merge import resolved, unresolved
from quorumlab.flows.config.files.search_path import CONF
from quorumlab.flows.config.parse.override import parse

ACCEPTED = [
    [],
    ["adversary.share=0.2", "adversary=poisoner", "+study=quickstart", "workspace='a b'"],
    ["simulation.nodes=7", "simulation.nodes=8", "signature={min_support: 9}", "~points"],
    ["traffic.campaigns.1.intensity=2", "traffic.campaigns.0={family: worm, start: 1, duration: 2}"],
    ["adversary={kind: flipper}", "~checkpoint", "++checkpoint.every=3", "+output.more=1"],
    ["simulation.steps=${simulation.nodes}", "ledger=postgresql", "profile=production"],
]  # fmt: skip
REFUSED = [
    ["simulation.nods=3"],
    ["adversary=liar"],
    ["simulation.nodes=1,2"],
    ["+simulation.nodes=3"],
    ["traffic.campaigns.9.intensity=1"],
]


def composed(overrides):
    return resolved(unresolved("config", list(map(parse, overrides))))


@pytest.fixture
def _hydra() -> Iterator[None]:
    with initialize_config_dir(str(CONF), version_base=None):
        yield


@pytest.mark.usefixtures("_hydra")
@pytest.mark.parametrize("overrides", ACCEPTED, ids=" ".join)
def test_values_are_those_of_hydra(overrides: list[str]) -> None:
    expected = OmegaConf.to_container(compose("config", overrides), resolve=True)
    for _ in range(2):
        found = composed(overrides)
        assert found == expected
        found["points"] = "changed by the caller"


@pytest.mark.usefixtures("_hydra")
@pytest.mark.parametrize("overrides", REFUSED, ids=" ".join)
def test_refusals_are_those_of_hydra(overrides: list[str]) -> None:
    with pytest.raises(HydraException) as expected:
        compose("config", overrides)
    with pytest.raises(HydraException) as found:
        composed(overrides)
    assert str(found.value) == str(expected.value)


def test_honest_control_is_part_of_a_sweep_over_shares_of_liars() -> None:
    argv = ["adversary=none,poisoner", "adversary.share=0.1,0.2"]
    _, points = compose_experiment(argv, multirun=True)
    assert [point.label for point in points] == ["none", "poisoner_share-0.1", "poisoner_share-0.2"]


def test_sweep_over_a_study_keeps_its_baseline() -> None:
    argv = ["+study=quickstart", "consensus=majority,supermajority"]
    config, points = compose_experiment(argv, multirun=True)
    assert config.comparison.baseline == points[0].label == "fifty-vote_majority"


@pytest.mark.parametrize("group", ["executor", "orchestrator", "profile", "tracking", "validation"])
def test_every_choice_composes(group: str) -> None:
    for file in sorted((CONF / group).glob("*.yaml")):
        compose_experiment([f"{group}={file.stem}"])
