"""The quick-start study has a result that README shows."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations
from typing import Any

import pytest

from quorumlab.sim_core.built_in.adapter.metric_meanings import METRICS
from quorumlab.sim_core.built_in.engine.metrics import Metrics
from quorumlab.sim_core.inference.differences import difference_of
from quorumlab.sim_core.inference.pairing import Key, RunValues, sample
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.inference.significance.holm import holm
from quorumlab.sim_core.inference.verdicts import Verdict
from tests.support.commands.inline import call, own_environment, run_inline


@pytest.fixture(scope="module")
def first_run(tmp_path_factory):
    """Return the workspace and the output. The nightly tests call `make run`."""
    workspace = tmp_path_factory.mktemp("quickstart")
    alone = ("orchestrator=none", "tracking=off", "output.plots=false", "executor=inline")
    with own_environment():
        done = call("run", "+study=quickstart", *alone, f"workspace={workspace}")
    assert done.code == 0, done.err
    return workspace, done.out


@pytest.fixture(scope="module")
def findings(first_run) -> Any:
    return run_inline(first_run[0], "+study=quickstart").results


def test_first_run_ends_with_verdicts(first_run):
    assert "five-vote is worse" in first_run[1]


@pytest.mark.parametrize(
    ("metric", "verdict"),
    [
        ("benign_blocked_share", Verdict.WORSE),
        ("false_confirmations", Verdict.WORSE),
        ("messages_sent", Verdict.BETTER),
    ],
)
def test_five_voters_save_messages_and_block_innocent_traffic(
    findings: Any, metric: str, verdict: Verdict
) -> None:
    report = compare(findings.all_runs, findings.labels, Question(metrics=(metric,)))
    (found,) = report.verdicts.comparisons
    assert (found.baseline, found.found.n, found.verdict) == ("fifty-vote", 20, verdict)


def test_points_share_their_traffic(findings: Any) -> None:
    steps = findings.steps
    flows = steps.assign(attack=steps["tp"] + steps["fn"], benign=steps["fp"] + steps["tn"])
    fifty, five = (
        flows[flows["label"] == label].set_index(["replicate", "step"])[["attack", "benign"]]
        for label in findings.labels
    )
    assert fifty.equals(five)


@pytest.mark.nightly
@pytest.mark.parametrize("label", ["fifty-vote", "five-vote"])
def test_equal_halves_of_a_point_differ_in_at_most_5_percent(findings: Any, label: str) -> None:
    """An A/A test: all 126 ways to divide ten replicates."""
    own = findings.all_runs.by_point[label][:10]
    runs = {key: run.metrics for key, run in zip(own.pairing, own.each(), strict=True)}
    first, *others = runs
    halves = [{first, *some} for some in combinations(others, 4)]
    alarms = sum(any(p is not None and p < 0.05 for p in p_values(runs, half)) for half in halves)
    assert len(halves) == 126
    assert alarms <= 0.05 * len(halves)


def p_values(runs: Mapping[Key, Metrics], half: set[Key]) -> list[float | None]:
    """Return the corrected p of each main metric between half of the runs and the others."""
    one = {key: metrics for key, metrics in runs.items() if key in half}
    other = {key: metrics for key, metrics in runs.items() if key not in half}
    parts = [
        sample(
            *(RunValues.of({k: run[metric] for k, run in side.items()}) for side in (one, other))
        )
        for metric, meaning in METRICS.items()
        if meaning.is_main
    ]
    return holm([difference_of(p.values, p.baseline, is_paired=False).p for p in parts])
