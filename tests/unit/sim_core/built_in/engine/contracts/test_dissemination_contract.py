"""Every dissemination reaches all nodes; the oracle compares messages step by step."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.dissemination import DISSEMINATIONS
from tests.support.network.network_tools import Wire, network_config

N_NODES = 20
CALLS = ("push", "pull", "push_pull", "flood")
WAYS: list[dict[str, Any]] = [
    *({"kind": kind} for kind in DISSEMINATIONS),
    *({"kind": kind, "latency": 2, "batch": 2} for kind in CALLS),
    *({"kind": kind, "latency": 2, "loss": 0.2} for kind in CALLS if kind != "flood"),
]
every_way = pytest.mark.parametrize("way", WAYS, ids=lambda way: "-".join(map(str, way.values())))


@every_way
@pytest.mark.parametrize("topology", ["ring", "scale_free"])
def test_everyone_is_informed_once_and_all_proposals_are_retired(
    topology: str, way: dict[str, Any]
):
    wire = Wire(network_config(N_NODES, topology, way))
    wire.publish(range(6))
    informed: list[tuple[int, int]] = []
    for step in range(200):
        arrived = wire.travel()
        number = wire.proposals.number[arrived.row].tolist()
        informed += zip(number, arrived.node.tolist(), strict=True)
        if step == 100:
            assert wire.way.holding(wire.proposals, np.arange(6)).all()
            wire.decide(slice(None))
        wire.retire()
    everyone = range(N_NODES)
    proposer_alone = way["kind"] == "none"
    assert sorted(informed) == [
        (i, j) for i in range(6) for j in ([i] if proposer_alone else everyone)
    ]
    assert len(wire.proposals) == 0


@every_way
def test_decisions_travel_for_their_lifetime_and_pending_proposals_stay(way: dict[str, Any]):
    wire = Wire(network_config(N_NODES, way=way | {"lifetime": 5}))
    wire.publish([0, 1])
    wire.travel()
    wire.decide([1])
    wire.retire()
    wire.up = np.zeros(N_NODES, dtype=bool)
    for step in range(1, 10):
        assert len(wire.proposals) == (2 if step <= 5 else 1)
        wire.run_step()
    assert wire.proposals.number.tolist() == [0]
