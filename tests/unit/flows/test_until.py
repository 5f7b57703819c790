"""Replicates until the results are precise enough: rounds, reuse, interruption."""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.until.stopping import counts_so_far
from quorumlab.sim_core.settings.design import UntilConfig
from quorumlab.tasks.stages.rounds import next_round
from tests.support.commands.inline import heads, run_inline

NAMED = (
    "experiment.name=known",
    "simulation={nodes: 10, flows_per_node: 10, steps: 30}",
    "+points.few=['adversary=flipper','adversary.share=0.1']",
    "+points.many=['adversary=flipper','adversary.share=0.5']",
)
RULE = UntilConfig(metrics=("f1",), half_width=0.03, maximum=8)
UNTIL = (
    "experiment.replicates=2",
    "experiment.until={metrics: [f1], half_width: 0.03, maximum: 8}",
)


def counts(outcome: Any) -> Counter[str]:
    return Counter(outcome.results.all_runs.label)


@pytest.fixture(scope="module")
def fixed(tmp_path_factory: pytest.TempPathFactory) -> Any:
    """Return the experiment with the largest number of replicates."""
    return run_inline(tmp_path_factory.mktemp("fixed"), *NAMED, "experiment.replicates=8")


@pytest.fixture(scope="module")
def expected(fixed: Any) -> dict[str, int]:
    """Return how many replicates the rule asks for at each point."""
    found = dict(
        zip(fixed.results.labels, counts_so_far(fixed.results.all_runs, 2, RULE, 2), strict=True)
    )
    assert len(set(found.values())) == 2, "points with equal numbers would show little"
    return found


@pytest.mark.parametrize(
    ("section", "keys"),
    [
        ("experiment.until", {"metrics": "[f1]", "half_width": "0.03"}),
        ("comparison.tradeoff", {"cost": "messages", "effect": "f1"}),
    ],
)
def test_keys_of_a_null_section_can_be_set_one_by_one(section, keys):
    entries = [f"{key}: {value}" for key, value in keys.items()]
    apart = [f"{section}.{key}={value}" for key, value in keys.items()]
    whole, _ = compose_experiment([f"{section}={{{', '.join(entries)}}}"])
    for overrides in (apart, [apart[0], f"{section}={{{entries[1]}}}"]):
        found, _ = compose_experiment(overrides)
        assert (found.experiment, found.comparison) == (whole.experiment, whole.comparison)
    with pytest.raises(ConfigurationError, match=f"{section}.misspelt"):
        compose_experiment([*apart, f"{section}.misspelt=1"])


@pytest.mark.parametrize(
    "overrides",
    [
        "experiment.until.metrics=[recall] experiment.until.half_width=0.1,0.2",
        "comparison.tradeoff.cost=messages comparison.tradeoff.effect=recall,precision",
    ],
)
def test_swept_key_of_a_null_section_is_not_called_missing(overrides):
    with pytest.raises(ConfigurationError, match="points may not differ in"):
        compose_experiment(overrides.split(), multirun=True)


@pytest.mark.parametrize("names", ["recall", "recall,precision"])
def test_list_without_brackets_gets_advice_that_works(names):
    width, key = "experiment.until.half_width=0.1", "experiment.until.metrics"
    with pytest.raises(ConfigurationError, match=f"{key}: write a list in brackets"):
        compose_experiment([width, f"{key}={names}"], multirun=True)
    config, _ = compose_experiment([width, f"{key}=[{names}]"], multirun=True)
    assert list(config.experiment.until.metrics) == names.split(",")


def test_points_get_replicates_until_they_are_known(
    tmp_path: Path, fixed: Any, expected: dict[str, int]
) -> None:
    first = run_inline(tmp_path, *NAMED, *UNTIL)
    assert counts(first) == expected
    assert heads(first).items() <= heads(fixed).items()
    summary = json.loads((tmp_path / "experiments/known/summary.json").read_text())
    for point in summary["points"]:
        until = point["until"]
        assert until["replicates"] == expected[point["label"]]
        assert until["reached"] == (until["half_widths"]["f1"] <= 0.03)
    again = run_inline(tmp_path, *NAMED, *UNTIL)
    assert again.counts["reused"] == again.counts["planned"] == first.counts["planned"]
    assert heads(again) == heads(first)


def test_interrupted_experiment_ends_with_the_same_runs(
    tmp_path: Path, fixed: Any, expected: dict[str, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    rounds = []

    def interrupted(*arguments: Any) -> Any:
        rounds.append(next_round(*arguments))
        if len(rounds) == 2:
            raise KeyboardInterrupt
        return rounds[-1]

    monkeypatch.setattr("quorumlab.tasks.stages.rounds.next_round", interrupted)
    with pytest.raises(KeyboardInterrupt):
        run_inline(tmp_path, *NAMED, *UNTIL)
    monkeypatch.undo()
    found = run_inline(tmp_path, *NAMED, *UNTIL)
    assert counts(found) == expected
    assert heads(found).items() <= heads(fixed).items()


def test_another_rule_keeps_the_replicates_that_exist(tmp_path: Path) -> None:
    loose = run_inline(tmp_path, *NAMED, "experiment.replicates=3")
    strict = run_inline(tmp_path, *NAMED, *UNTIL)
    assert min(counts(strict).values()) >= 3
    assert heads(loose).items() <= heads(strict).items()
    assert counts(
        run_inline(tmp_path, *NAMED, UNTIL[0], UNTIL[1].replace("0.03", "0.5"))
    ) == counts(strict)
    assert heads(run_inline(tmp_path, *NAMED, "experiment.replicates=3")) == heads(loose)
