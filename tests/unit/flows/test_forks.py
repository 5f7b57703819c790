"""Experiments with interventions: runs share their steps before it, and results are the same."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.planning.plan import Plan, plan_runs
from quorumlab.tasks.execution.scheduling import schedule
from tests.support.commands.inline import FORKED, ledger_rows, run_inline, runs_with_work


def planned(*overrides: str, multirun: bool = False) -> Plan:
    return plan_runs(*compose_experiment(list(overrides), multirun=multirun))


def test_forked_experiment_leaves_the_ledger_of_one_without_forks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(schedule, "prefix_batches", lambda runs: [[run] for run in runs])
        patch.setattr(schedule, "MAX_TOGETHER", 1)
        patch.setattr(schedule, "MAX_RUNS", 1)
        run_inline(tmp_path / "alone", *FORKED)
    forked = run_inline(tmp_path / "forked", *FORKED)
    expected = ledger_rows(tmp_path / "alone")
    assert all(expected.values()), "every table has rows"
    assert ledger_rows(tmp_path / "forked") == expected
    assert sorted(r.steps_shared for r in runs_with_work(forked)) == [0, 0, 16, 16, 16, 16]
    summary = json.loads((tmp_path / "forked/experiments/forked/summary.json").read_text())
    assert {run["steps_executed"] + run["steps_shared"] for run in summary["runs"]} == {24}


def test_choices_of_an_intervention_are_swept() -> None:
    choices = "consensus@intervention.consensus=majority,bft"
    plan = planned("intervention.step=40", choices, multirun=True)
    assert plan.labels == ("then-majority", "then-bft")
    assert [v["intervention.consensus"] for v in plan.values] == ["majority", "bft"]


def test_settings_that_an_intervention_leaves_are_in_the_values_of_its_point() -> None:
    plan = planned(
        "adversary=flipper",
        "adversary.share=0.1",
        "intervention.step=40",
        "+points.rule=['consensus@intervention.consensus=bft']",
        "+points.liars=['adversary@intervention.adversary=flipper','intervention.adversary.share=0.3']",
    )
    values = [(v["intervention.consensus"], v["intervention.adversary.share"]) for v in plan.values]
    assert values == [("bft", 0.1), ("majority", 0.3)]


def test_settings_of_an_intervention_are_factors_of_a_design() -> None:
    plan = planned(
        "intervention.step=40",
        "adversary@intervention.adversary=poisoner",
        "design=random",
        "design.factors={intervention.adversary.share: [0.1, 0.3], intervention.step: [40, 60]}",
    )
    assert {"intervention.adversary.share": 0.1, "intervention.step": 60} in plan.values
    assert len(plan.labels) == 4


@pytest.mark.parametrize(
    ("overrides", "named"),
    [
        (["intervention.step=40"], r"intervention\.step=40"),
        (["consensus@intervention.consensus=bft"], "intervention"),
        (["consensus@intervention.consensus=dictator"], "dictator"),
    ],
)
def test_impossible_intervention_is_refused(overrides: list[str], named: str) -> None:
    with pytest.raises(ConfigurationError, match=named):
        planned(*overrides)
