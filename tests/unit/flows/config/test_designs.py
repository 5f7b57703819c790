"""Designs: from overrides to points, with the validation and the plan of a sweep."""

from __future__ import annotations

from pathlib import Path

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.stored.settings import stored_experiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.planning.plan import Plan, plan_runs
from tests.support.commands.inline import call, run_inline

FLIPPER = "adversary=flipper"
SMALL = "simulation={nodes: 8, flows_per_node: 10, steps: 5}"


def planned(*overrides: str, multirun: bool = False) -> Plan:
    return plan_runs(*compose_experiment(list(overrides), multirun=multirun))


def test_points_have_the_runs_that_overrides_give() -> None:
    factors = "{adversary: [flipper, poisoner], adversary.share: [0.1, 0.3]}"
    drawn = planned("design=random", "design.samples=30", f"design.factors={factors}")
    swept = planned("adversary=flipper,poisoner", "adversary.share=0.1,0.3", multirun=True)
    assert drawn.key == swept.key


def test_one_of_several_campaigns_may_vary() -> None:
    factors = "{traffic.campaigns.1.intensity: [0.5, 2.0]}"
    _, points = compose_experiment(["design=random", f"design.factors={factors}"])
    found = [[c["intensity"] for c in p.settings["traffic"]["campaigns"]] for p in points]
    assert sorted(found) == [[1.0, 0.5, 1.0], [1.0, 2.0, 1.0]]


def test_sampled_points_have_their_values_in_the_plan() -> None:
    nodes = "{low: 10, high: 100, integer: true, log: true}"
    factors = f"{{adversary.share: {{low: 0.1, high: 0.4}}, simulation.nodes: {nodes}}}"
    plan = planned(FLIPPER, "design=sobol", "design.samples=8", f"design.factors={factors}")
    assert plan.labels == tuple(f"p{n}" for n in range(1, 9))
    assert all(0.1 <= float(str(v["adversary.share"])) <= 0.4 for v in plan.values)
    assert {type(config.simulation.nodes) for config in plan.configs} == {int}


@pytest.mark.parametrize(
    ("factors", "named"),
    [
        ("{adversary.shar: [0.1]}", "adversary.share"),
        ("{nodes: [1]}", "nodes"),
        ("{simulation.steps: [10, 20]}", "simulation.steps"),
        ("{adversary.share: {low: 0.1, high: 1.5}}", "adversary.share: .*1.5"),
        ("{simulation.nodes: {low: 1, high: 9}}", "integer: true"),
        ("{voting.mode: [detector, coin]}", "coin"),
        ("{executor.num_cpus: [1, 2]}", "executor.num_cpus"),
        ("{adversary: {low: 0, high: 1}}", "adversary"),
        ("{adversary: [flipper, flopper]}", "flopper"),
        ("{adversary: ['${oc.env:HOME}']}", "oc.env"),
    ],
)
def test_impossible_factor_is_refused_and_named(factors: str, named: str) -> None:
    with pytest.raises(ConfigurationError, match=named):
        compose_experiment([FLIPPER, "design=random", f"design.factors={factors}"])


@pytest.mark.parametrize("other", ["consensus=majority,supermajority", "+study=quickstart"])
def test_design_is_crossed_with_a_sweep_or_the_points_of_a_study(other: str) -> None:
    argv = ["design=grid", "design.factors={simulation.flows_per_node: [10, 20]}", other]
    _, alone = compose_experiment([other], multirun=True)
    config, points = compose_experiment(argv, multirun=True)
    assert len(points) == 2 * len(alone)
    assert config.comparison.baseline in (None, *(point.label for point in points))


def test_dry_run_describes_a_table_of_traffic(tmp_path: Path) -> None:
    kinds = ["scan" if k % 10 == 0 else "normal" for k in range(100)]
    rows = [f"{k % 7},host{k % 3},{kind}" for k, kind in enumerate(kinds)]
    table = tmp_path / "flows.csv"
    table.write_text("\n".join(["ports,host,kind", *rows]) + "\n")
    columns = "traffic.columns={label: kind, node: host}"
    argv = ("traffic=table", f"traffic.path={table}", columns, "traffic.split=column")
    done = call("run", *argv, "simulation.nodes=3", f"workspace={tmp_path / 'W'}", "--dry-run")
    assert done.code == 0, done.err
    assert "10 scan" in done.out
    assert "3 values" in done.out
    assert not (tmp_path / "W").exists()


def test_experiment_grows_by_more_samples(tmp_path: Path) -> None:
    argv = ("experiment.name=drawn", "experiment.replicates=2", SMALL, "design=sobol")
    argv += ("design.factors={simulation.nodes: {low: 4, high: 20, integer: true}}",)
    first = run_inline(tmp_path, *argv, "design.samples=2")
    more = run_inline(tmp_path, *argv, "design.samples=4")
    assert first.counts["finished"] == 4
    assert more.counts == first.counts | {"planned": 8, "finished": 8, "reused": 4}
    config, points = stored_experiment(tmp_path, "drawn")
    assert config.design.kind == "sobol"
    assert [point.label for point in points] == ["p1", "p2", "p3", "p4"]
