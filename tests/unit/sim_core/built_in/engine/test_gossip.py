"""How long news takes to reach everyone: exact times on the complete graph, shortest paths for floods."""

from __future__ import annotations

import networkx as nx
import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.dissemination.base import SENT
from tests.support.network.graphs import graph_of
from tests.support.network.network_tools import Wire, network_config

N_RUNS = 200


@pytest.mark.parametrize(
    ("kind", "n", "arrives", "mean", "sd"),
    [
        ("push", 8, 1.0, 5.3779, 1.2244),
        ("push", 32, 1.0, 9.3293, 1.3370),
        ("push", 64, 0.5, 20.4740, 3.2184),
        ("pull", 32, 1.0, 7.6079, 1.3797),
        ("push_pull", 24, 0.7, 6.3094, 1.0561),
    ],
)
def test_gossip_takes_the_exact_time_on_the_complete_graph(
    kind: str, n: int, arrives: float, mean: float, sd: float
):
    """Mean and standard deviation from the Markov chain of Frieze and Grimmett (1985)."""
    config = network_config(n, way={"kind": kind, "loss": 1 - arrives})
    times = []
    for replicate in range(N_RUNS):
        wire = Wire(config, replicate)
        wire.publish([replicate % n])
        wire.run_step()
        while not wire.held.all():
            assert wire.step < 1_000, "a node is never called"
            wire.run_step()
        times.append(wire.step - 1)
    assert np.mean(times) == pytest.approx(mean, abs=3.29 * sd / np.sqrt(N_RUNS))  # 99.9 %
    assert np.std(times) == pytest.approx(sd, rel=0.25)


@pytest.mark.parametrize("latency", [0, 2])
def test_flood_takes_shortest_paths_and_sends_once_over_each_edge(latency: int):
    topology = {"kind": "random", "mean_degree": 4.0}
    wire = Wire(network_config(60, topology, {"kind": "flood", "latency": latency}))
    wire.publish([5])
    graph = graph_of(wire.topology, wire.position)
    distance = nx.single_source_shortest_path_length(graph, 5)
    sent, first = 0, {5: 0}
    for step in range(60 * (latency + 1)):
        sent += wire.travel().counts[0, SENT]
        for node in np.flatnonzero(wire.held[:, 0]):
            first.setdefault(int(node), step)
        wire.retire()
    assert first == {node: d * (latency + 1) for node, d in distance.items()}
    assert sent == sum(graph.out_degree(node) for node in distance)


@pytest.mark.parametrize("kind", ["push", "pull", "push_pull", "flood"])
def test_another_node_changes_no_calls_of_the_others_on_a_ring(kind: str):
    held = []
    for n in (40, 41):
        wire = Wire(network_config(n, "ring", {"kind": kind, "loss": 0.3}))
        wire.publish([20])
        for _ in range(10):
            wire.run_step()
        held.append(wire.held[5:35, 0])
    np.testing.assert_array_equal(*held)
