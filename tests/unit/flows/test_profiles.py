"""Presets for kinds of machines change no result, whatever the database."""

from __future__ import annotations

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.files.search_path import CONF
from quorumlab.sim_core.runs.planning.plan import plan_runs


@pytest.mark.parametrize("profile", [path.stem for path in (CONF / "profile").glob("*.yaml")])
def test_profile_changes_no_result(profile: str) -> None:
    without, points = compose_experiment([])
    config, _ = compose_experiment([f"profile={profile}", "ledger=postgresql"])
    assert config.ledger.kind == "postgresql"
    assert plan_runs(config, points).key == plan_runs(without, points).key
