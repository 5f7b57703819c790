"""A workspace can be in any folder, whoever names it: no part of its path is read as Hydra's grammar."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.deployed import experiment_steps as deployed
from quorumlab.flows.python import api
from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment

NAMES = (
    "Masterarbeit (neu)", "josé", "R&D #2", "a,b", "it's", "a=b", "drug_target_screen", "100%41", "which one?", "[x] {y: 1}", "$HOME", "null",
)  # fmt: skip


class Composed(Exception):
    """Carries the configuration that an experiment would be started with."""


def stop(config: NetworkExperiment, *_: Any, **__: Any) -> NoReturn:
    raise Composed(config.workspace)


def composed_by(start: Callable[[], object]) -> Path:
    with pytest.raises(Composed) as stopped:
        start()
    workspace: Path = stopped.value.args[0]
    return workspace


@pytest.mark.parametrize("name", NAMES)
def test_any_folder_can_hold_a_workspace(
    name: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(tmp_path / name))
    monkeypatch.setattr(api, "launch_study", stop)
    monkeypatch.setattr(deployed, "prepare", stop)
    config, _ = compose_experiment(["simulation.nodes=8"])
    assert config.workspace == tmp_path / name
    assert composed_by(api.run) == tmp_path / name
    assert composed_by(lambda: deployed.run_from_form([])) == tmp_path / name


def test_the_command_line_overrides_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("QUORUMLAB_WORKSPACE", "other")
    for typed in ("workspace=R&D (new)", "workspace='R&D (new)'", '++workspace="R&D (new)"'):
        config, _ = compose_experiment([typed])
        assert config.workspace == Path("R&D (new)")
