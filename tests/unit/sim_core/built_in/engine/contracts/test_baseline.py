"""Every choice of every group gives the result that `tests/support/network/baseline.yaml` has of it.

After a change that is meant to alter results, refresh the file: `python -m tests.support.network.choices`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import get_args

import pytest
import yaml

from quorumlab.sim_core.built_in.engine.adversaries import ADVERSARIES
from quorumlab.sim_core.built_in.engine.consensus import RULES
from quorumlab.sim_core.built_in.engine.detectors import DETECTORS
from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.topology import TOPOLOGIES
from quorumlab.sim_core.built_in.engine.traffic import TRAFFIC
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate
from tests.support.network.choices import BASELINE, NEEDS_DATA, all_choices, result_of, spec_of
from tests.support.network.real_data import data_set

REGISTRIES: dict[str, Collection[str]] = {
    "traffic": TRAFFIC,
    "detector": DETECTORS,
    "topology": TOPOLOGIES,
    "dissemination": DISSEMINATIONS,
    "consensus": RULES,
    "adversary": ADVERSARIES,
}


@dataclass(frozen=True)
class FinishedRun:
    """The run of a choice, and what it gave."""

    choice: str
    spec: RunSpec
    segments: list[Segment]


@pytest.fixture(scope="module", params=all_choices())
def run(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[FinishedRun]:
    choice: str = request.param
    with pytest.MonkeyPatch.context() as patch:
        if choice in NEEDS_DATA:
            folder = data_set(choice.removeprefix("traffic=")).parent
            patch.setenv("QUORUMLAB_DATA", str(folder))
        spec = spec_of(choice, tmp_path_factory.mktemp("choice"))
        yield FinishedRun(choice, spec, list(simulate(spec)))


def test_result_equals_the_baseline(run: FinishedRun):
    baseline = yaml.safe_load(BASELINE.read_text())
    assert result_of(run.segments) == baseline[run.choice]


def test_run_resumed_from_its_first_checkpoint_ends_the_same(run: FinishedRun):
    last = list(simulate(run.spec, run.segments[0].checkpoint))[-1]
    assert last.head == run.segments[-1].head
    assert last.metrics == run.segments[-1].metrics


@pytest.mark.parametrize("group", REGISTRIES)
def test_every_kind_of_the_schema_has_a_file_of_configuration(group: str):
    """And a class."""
    members = get_args(NetworkConfig.model_fields[group].annotation)
    kinds = {f"{group}={member.model_fields['kind'].default}" for member in members}
    assert kinds == {choice for choice in all_choices() if choice.startswith(f"{group}=")}
    assert kinds == {f"{group}={kind}" for kind in REGISTRIES[group]}
