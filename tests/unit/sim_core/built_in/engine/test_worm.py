"""How far worms spread: the published law of Reed and Frost, and plain graph distances."""

from __future__ import annotations

from typing import Any

import networkx as nx
import numpy as np
import pytest
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.worms import infected_now, seed_worms, spread_worms
from tests.support.network.graphs import graph_of
from tests.support.network.network_tools import make_topology

WITHIN = 3.29
"""Standard errors of a 99.9 % interval."""


class Outbreak:
    """One worm in a network without churn or immunity."""

    def __init__(self, n_nodes: int, topology: Any, replicate: int = 0, **worm: Any) -> None:
        campaign = {"family": "worm", "start": 0, "duration": 10_000, "spread": "worm"} | worm
        self.config = NetworkConfig.model_validate(
            {
                "simulation": {"nodes": n_nodes},
                "traffic": {"kind": "synthetic", "campaigns": [campaign]},
                "topology": topology,
            }
        )
        self.streams = Streams(11, replicate)
        self.topology = make_topology(self.config, self.streams)
        self.position = self.topology.start()
        self.infected = seed_worms(self.config, self.streams)
        self.up, self.immune = np.ones(n_nodes, dtype=bool), np.zeros((n_nodes, 1), dtype=bool)

    def spread(self, step: int) -> NDArray[np.int64]:
        """Return in which step each node was infected, -1 is never."""
        spread_worms(
            self.config, self.streams, self.topology.neighbours(self.position), self.infected,
            self.up, self.immune, step,
        )  # fmt: skip
        return self.infected[0]


@pytest.mark.parametrize(
    ("r0", "mean", "sd", "none"),
    [(1.5, 17.5162, 15.3407, 0.21807), (2.5, 40.3053, 13.8576, 0.07694)],
)
def test_final_size_on_the_complete_graph_is_that_of_reed_and_frost(
    r0: float, mean: float, sd: float, none: float
):
    """51 nodes, one infected; infectious for one step."""
    n_runs, sizes = 700, []
    for replicate in range(n_runs):
        worm = {"transmission": r0 / 50, "infectious_steps": 1}
        outbreak, step = Outbreak(51, {"kind": "complete"}, replicate, **worm), 0
        while infected_now(outbreak.config, outbreak.infected, step).any():
            outbreak.spread(step)
            step += 1
        sizes.append(int((outbreak.infected >= 0).sum()) - 1)
    assert np.mean(sizes) == pytest.approx(mean, abs=WITHIN * sd / np.sqrt(n_runs))
    error = WITHIN * np.sqrt(none * (1 - none) / n_runs)
    assert sizes.count(0) / n_runs == pytest.approx(none, abs=error)


def test_certain_transmission_reaches_neighbours_step_by_step():
    outbreak = Outbreak(40, {"kind": "random", "mean_degree": 4.0}, transmission=1.0, start=4)
    for step in range(44):
        infected = outbreak.spread(step)
    graph = graph_of(outbreak.topology, outbreak.position)
    distance = nx.single_source_shortest_path_length(graph, int(np.flatnonzero(infected == 4)[0]))
    assert infected.tolist() == [distance.get(node, -5) + 4 for node in range(40)]


def test_each_infected_neighbour_infects_on_its_own():
    p, ring = 0.3, {"kind": "ring", "neighbours": 4}
    outbreak = Outbreak(20_000, ring, transmission=p, first_infected=8_000)
    first = outbreak.infected[0] == 0
    n_infected = sum(np.roll(first, shift).astype(int) for shift in (-2, -1, 1, 2))
    infected = outbreak.spread(0) == 1
    for k in range(5):
        at_risk = ~first & (n_infected == k)
        expected = 1 - (1 - p) ** k
        error = WITHIN * np.sqrt(expected * (1 - expected) / at_risk.sum())
        assert infected[at_risk].mean() == pytest.approx(expected, abs=error)


def test_more_first_infected_nodes_contain_fewer():
    complete = {"kind": "complete"}
    few, some, all_nodes = (
        Outbreak(20, complete, first_infected=n).infected[0] == 0 for n in (1, 5, 50)
    )
    assert (few.sum(), some.sum(), all_nodes.sum()) == (1, 5, 20)
    assert not (few & ~some).any()
