"""Replicates that advance together are bit for bit what each is alone."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate, simulate_replicates
from quorumlab.sim_core.runs.worker.batch import RunError, simulate_jobs

CASES: dict[str, dict[str, Any]] = {
    "defaults": {},
    "lattice, flood, worm": {
        "topology": {"kind": "lattice", "walk_rate": 0.4},
        "dissemination": {"kind": "flood", "latency": 1, "loss": 0.1},
        "traffic": {"campaigns": [{"family": "worm", "start": 2, "duration": 9, "spread": "worm"}]},
    },
    "gossip on a graph, churn, colluders": {
        "topology": {"kind": "small_world"},
        "dissemination": {"kind": "push_pull", "fanout": 2},
        "churn": {"crash_rate": 0.1, "recovery_rate": 0.5},
        "adversary": {"kind": "colluder", "share": 0.3},
    },
    "centralised": {"dissemination": {"kind": "centralised"}},
    "isolated, random order": {
        "dissemination": {"kind": "none"},
        "simulation": {"activation": "random"},
    },
    "committee, competence, sybils": {
        "consensus": {"kind": "weighted", "committee": 3},
        "voting": {"mode": "competence"},
        "adversary": {"kind": "sybil", "share": 0.3, "join_step": 5},
    },
    "random detector": {"detector": {"kind": "half_space_trees", "window": 40}},
    "intervention": {"intervention": {"step": 6, "consensus": {"kind": "supermajority"}}},
}


def content(segment: Segment) -> tuple[Any, ...]:
    """Return all of a segment but what it took."""
    rows = {kind: entries.tobytes() for kind, entries in segment.rows.items()}
    return tuple(vars(replace(segment, rows=rows, resources=None)).values())  # type: ignore[arg-type]


def specs_of(make_spec: Any, **groups: Any) -> list[RunSpec]:
    return [make_spec(replicate=r, detail="all", checkpoint_every=5, **groups) for r in (3, 0, 7)]


@pytest.mark.parametrize("case", CASES)
def test_replicates_together_are_what_each_is_alone(make_spec: Any, case: str):
    specs = specs_of(make_spec, **CASES[case])
    together = list(simulate_replicates(specs, [None] * 3))
    for spec in specs:
        own = [segment for segment in together if segment.run_key == spec.run_key]
        assert list(map(content, own)) == list(map(content, simulate(spec)))
    first = [segment.checkpoint for segment in together[:3]]
    resumed = list(simulate_replicates(specs, first))
    assert list(map(content, resumed)) == list(map(content, together[3:]))


def test_replicates_go_on_alone_when_one_fails(make_spec: Any, monkeypatch: pytest.MonkeyPatch):
    specs, step = specs_of(make_spec), SimulatedNetwork.step

    def fail_in_one_run(network: SimulatedNetwork) -> None:
        if network.state.step == 7 and any(s.replicate == 0 for s in network.streams):
            raise ZeroDivisionError("unexpected")
        step(network)

    monkeypatch.setattr(SimulatedNetwork, "step", fail_in_one_run)
    items = list(simulate_jobs([(spec, None) for spec in specs]))
    assert [item.run_key for item in items if isinstance(item, RunError)] == [specs[1].run_key]
    for spec in (specs[0], specs[2]):
        own = [i for i in items if isinstance(i, Segment) and i.run_key == spec.run_key]
        assert list(map(content, own)) == list(map(content, simulate(spec)))
