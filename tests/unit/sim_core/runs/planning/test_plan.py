"""Plans: the runs of an experiment, and the values by which readers tell its points apart."""

from __future__ import annotations

from typing import Any

import pytest
from pydantic import ValidationError

from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.choice import first_plan
from quorumlab.sim_core.runs.planning.plan import Plan, Point

BASE: dict[str, Any] = {"simulation": {"nodes": 5, "steps": 7}, "experiment": {"replicates": 3}}


def plan(*points: Point, **settings: Any) -> Plan:
    return first_plan(NetworkExperiment.model_validate({**BASE, **settings}), points)


def point(label: str, **settings: Any) -> Point:
    return Point(label=label, settings=settings)


TWO = (point("a"), point("b", detector={"kind": "mahalanobis"}))


def test_every_point_and_replicate_has_a_run_of_its_own():
    found = plan(*TWO)
    assert len({run.spec.run_key for run in found.runs}) == 6
    assert [(run.point, run.spec.replicate) for run in found.runs] == [
        (p, r) for p in range(2) for r in range(3)
    ]
    assert [c.detector.kind for c in found.configs] == ["zscore", "mahalanobis"]
    assert all(run.spec.config is found.configs[run.point] for run in found.runs)
    assert plan().labels == ("base",)


def test_runs_are_a_sequence_although_they_are_made_on_demand():
    runs = plan(*TWO).runs
    listed = list(runs)
    assert [runs[place] for place in range(-6, 6)] == listed + listed
    assert runs[2:5] == tuple(listed[2:5])
    assert list(runs.run_keys()) == [run.spec.run_key for run in listed]
    assert list(runs.without({run.spec.run_key for run in listed[:4]})) == listed[4:]
    with pytest.raises(IndexError):
        runs[6]


def test_runs_carry_the_settings_that_a_worker_needs():
    found = plan(
        experiment={"seed": 0, "replicates": 2},
        ledger={"kind": "sqlite", "detail": "votes"},
        checkpoint={"every": 3},
        limits={"max_seconds": 9},
    )
    for run in found.runs:
        spec = run.spec
        assert (spec.seed, spec.detail, spec.checkpoint_every) == (0, "votes", 3)
        assert spec.max_seconds == 9


def test_planned_runs_keep_their_keys_when_an_experiment_grows():
    small = plan(point("a"))
    large = plan(*reversed(TWO), experiment={"replicates": 5}, simulation={"nodes": 5, "steps": 70})
    assert {r.spec.run_key for r in small.runs} < {r.spec.run_key for r in large.runs}
    assert small.key != large.key


def test_name_is_the_given_one_or_title_and_key():
    assert plan(experiment={"name": "mine"}).name == "mine"
    found = plan(experiment={"title": "quorums"})
    assert found.name == f"quorums-{found.key[:8]}"


# --- errors ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("points", "settings", "message"),
    [
        ((point("a"), point("b", detector={"kind": "zscore", "learn": True})), {}, "'a' and 'b'"),
        ((point("a", simulation={"nodes": 0}),), {}, r"simulation\.nodes"),
        ((point("a", simulatoin={"nodes": 5}),), {}, "simulatoin"),
        (TWO, {"limits": {"max_runs": 5}}, r"limits\.max_runs=5"),
        (TWO, {"comparison": {"baseline": "c"}}, r"comparison\.baseline.*'c'"),
        (TWO, {"comparison": {"metrics": ["f2"]}}, r"comparison\.metrics.*f2.*f1"),
    ],
)
def test_wrong_plan_is_a_configuration_error(
    points: tuple[Point, ...], settings: dict[str, Any], message: str
):
    with pytest.raises(ConfigurationError, match=message):
        plan(*points, **settings)


@pytest.mark.parametrize("label", ["", " a", "a\n", "a\x1b[0m", "a" * 101])
def test_label_that_is_not_one_short_line_is_refused(label: str):
    with pytest.raises(ValidationError):
        Point(label=label)


# --- values that differ between points -------------------------------------------------------

WEAK = {"family": "ddos", "start": 0, "duration": 5, "intensity": 0.5}


def attacks(*campaigns: dict[str, Any]) -> dict[str, Any]:
    return {"traffic": {"kind": "synthetic", "campaigns": list(campaigns)}}


@pytest.mark.parametrize(
    ("settings", "values"),
    [
        (
            [{}, {"simulation": {"nodes": 6, "steps": 7}}],
            [{"simulation.nodes": 5}, {"simulation.nodes": 6}],
        ),
        (
            [{"detector": {"kind": "zscore", "aggregate": name}} for name in ("max", "mean_square")]
            + [{"detector": {"kind": "mahalanobis"}}],
            [{"detector": "zscore", "detector.aggregate": name} for name in ("max", "mean_square")]
            + [{"detector": "mahalanobis"}],
        ),
        (
            [{}, {"adversary": {"kind": "flipper", "share": 0.1}}],
            [{"adversary": "none"}, {"adversary": "flipper", "adversary.share": 0.1}],
        ),
        (
            [attacks(WEAK, WEAK), attacks(WEAK, WEAK | {"intensity": 2.0})],
            [{"traffic.campaigns.1.intensity": 0.5}, {"traffic.campaigns.1.intensity": 2.0}],
        ),
    ],
    ids=["number", "choice", "share of liars", "campaign"],
)
def test_points_are_described_by_what_differs(
    settings: list[dict[str, Any]], values: list[dict[str, Any]]
):
    found = plan(*(point(f"p{i}", **part) for i, part in enumerate(settings)))
    assert list(found.values) == values
