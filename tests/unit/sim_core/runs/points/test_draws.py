"""Draws follow their distributions, extend each other, and are checked before any run."""

import json
import math

import numpy as np
import pytest
from scipy import stats

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.points.draws import draws_of
from quorumlab.sim_core.settings.uncertainty import UncertaintyConfig
from tests.support.commands.inline import heads, run_inline

SMALL = ("simulation={nodes: 8, flows_per_node: 5, steps: 4}", "adversary=flipper")
SHARE = "uncertainty.factors={adversary.share: {distribution: beta, a: 2, b: 5}}"


@pytest.mark.parametrize(
    ("factor", "mean", "sd"),
    [
        ({"distribution": "normal", "mean": 3, "sd": 2}, 3, 2),
        (
            {"distribution": "normal", "mean": 0, "sd": 1, "low": 0},
            math.sqrt(2 / math.pi),
            math.sqrt(1 - 2 / math.pi),
        ),
        ({"distribution": "lognormal", "mean": 1.7, "sd": 0.6}, 1.7, 0.6),
        ({"distribution": "beta", "a": 14, "b": 6}, 0.7, 0.1),
        ({"distribution": "beta", "mean": 12, "sd": 1, "low": 10, "high": 20}, 12, 1),
        ({"distribution": "gamma", "mean": 10, "sd": 5}, 10, 5),
        ({"distribution": "gamma", "shape": 4, "rate": 2}, 2, 1),
        ({"distribution": "exponential", "mean": 2}, 2, 2),
        ({"distribution": "triangular", "low": 0, "mode": 0, "high": 3}, 1, math.sqrt(0.5)),
        ({"distribution": "uniform", "low": 0, "high": 6}, 3, math.sqrt(3)),
        ({"low": 1, "high": 2, "integer": True}, 1.5, 0.5),
        ([0, 10], 5, 5),
    ],
)
def test_draws_have_the_mean_and_spread_of_their_distribution(factor, mean, sd):
    values = [d["x"] for d in draws_of(UncertaintyConfig(factors={"x": factor}), 1, 20_000)]
    assert (np.mean(values), np.std(values)) == pytest.approx((mean, sd), abs=0.03 * sd)


def test_more_replicates_and_more_inputs_keep_the_earlier_draws():
    one = {"a": {"low": 0, "high": 1}}
    few = draws_of(UncertaintyConfig(factors=one), 1, 5)
    more = draws_of(UncertaintyConfig(factors={"b": one["a"], **one}), 1, 500)
    assert [d["a"] for d in more[:5]] == [d["a"] for d in few]
    assert abs(stats.pearsonr(*zip(*(d.values() for d in more), strict=True)).statistic) < 0.15


def test_rows_of_a_table_stay_whole_and_are_all_used_before_any_repeats():
    content = json.dumps({"a": list(range(7)), "b": list(range(0, 70, 10))})
    draws = draws_of(UncertaintyConfig(table="t", content=content, seeds=2), 1, 28)
    assert all(d["b"] == 10 * d["a"] for d in draws)
    assert draws[::2] == draws[1::2]
    first, second = ([d["a"] for d in part[::2]] for part in (draws[:14], draws[14:]))
    assert sorted(first) == sorted(second) == list(range(7))
    assert first not in (second, sorted(first))


def planned(*overrides):
    return plan_runs(*compose_experiment([*SMALL, *overrides], multirun=True))


def test_every_point_has_the_same_draws_and_keys_hash_them():
    runs = [
        run.spec
        for run in planned(
            SHARE, "experiment.replicates=5", "consensus=majority,supermajority"
        ).runs
    ]
    assert [spec.drawn for spec in runs[:5]] == [spec.drawn for spec in runs[5:]]
    for spec in runs:
        content = {"config": spec.identity, "seed": 1, "replicate": spec.replicate}
        assert spec.run_key == content_hash(content | {"model": spec.model.version()})
        assert spec.resolved().config.adversary.share == spec.drawn["adversary.share"]


@pytest.mark.parametrize(
    ("factors", "more", "words"),
    [
        (
            "adversary.share: {distribution: normal, mean: 0.1, sd: 9}",
            "",
            r"draw \d \(adversary.share=.*not allowed",
        ),
        (
            "adversary.shar: {low: 0, high: 1}",
            "",
            "no key 'adversary.shar'.*did you mean adversary.share",
        ),
        (
            "adversary.share: {low: 0, high: 0.4}",
            "adversary.share=0.1,0.2",
            "drawn, but the points also differ",
        ),
        ("adversary.share: {distribution: beta, mean: 0.5, sd: 0.6}", "", "needs an sd below 0.5"),
        ("adversary.share: {distribution: gamma, mean: 1}", "", "takes shape and scale or"),
        (
            "adversary.share: {distribution: triangular, low: 0, mode: 2, high: 1}",
            "",
            "mode=2 is not between",
        ),
        ("simulation.nodes: {low: 5, high: 9}", "", "integer: true"),
        ("simulation.steps: [3, 4]", "", "cannot be drawn"),
    ],
)
def test_impossible_draws_are_named_before_any_run(factors, more, words):
    with pytest.raises(ConfigurationError, match=words):
        planned(f"uncertainty.factors={{{factors}}}", *more.split())


def test_drawn_run_of_the_built_in_model_is_the_run_with_that_setting(tmp_path):
    drawn = run_inline(tmp_path, *SMALL, SHARE, "experiment.replicates=2", "experiment.name=e")
    share = drawn.results.runs["adversary.share"][1]
    plain = run_inline(tmp_path, *SMALL, f"adversary.share={share}", "experiment.replicates=2")
    assert drawn.results.runs["messages_sent"][1] == plain.results.runs["messages_sent"][1]
    more = run_inline(tmp_path, *SMALL, SHARE, "experiment.replicates=3", "experiment.name=e")
    assert more.counts["reused"] == 2
    assert heads(drawn).items() <= heads(more).items()


def test_sampled_points_can_have_their_own_seeds():
    design = (
        "design=sobol",
        "design.samples=4",
        "design.factors={adversary.share: {distribution: beta, a: 2, b: 9}}",
    )
    assert len({run.spec.seed for run in planned(*design).runs}) == 1
    assert len({run.spec.seed for run in planned(*design, "design.seed_per_point=true").runs}) == 4
