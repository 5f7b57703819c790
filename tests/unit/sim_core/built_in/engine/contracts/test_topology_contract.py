"""What every topology in the registry must be."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.topology import TOPOLOGIES, Cells, Topology
from tests.support.network.network_tools import make_topology, network_config


def make(kind: str, n_nodes: int, folder: Path) -> tuple[Topology, Cells]:
    """Return a topology, and where nodes are at the start."""
    group: dict[str, Any] = {"kind": kind}
    if kind == "edge_list":
        path = folder / "edges.csv"
        path.write_text("".join(f"{i},{i // 2}\n" for i in range(1, n_nodes)))
        group["path"] = str(path)
    if kind == "lattice":
        group["walk_rate"] = 0.5
    topology = make_topology(network_config(n_nodes, group), Streams(2, 0))
    return topology, topology.start()


@pytest.mark.parametrize("kind", [kind for kind in TOPOLOGIES if kind != "complete"])
@pytest.mark.parametrize("n_nodes", [1, 5, 200])
def test_neighbours_are_symmetric_sorted_and_never_oneself(kind: str, n_nodes: int, tmp_path: Path):
    topology, position = make(kind, n_nodes, tmp_path)
    same, other_position = make(kind, n_nodes, tmp_path)
    everyone = np.ones(n_nodes, dtype=bool)
    for step in range(3):
        neighbours, again = topology.neighbours(position), same.neighbours(other_position)
        node = np.repeat(np.arange(n_nodes), np.diff(neighbours.indptr))
        pairs = list(zip(node.tolist(), neighbours.indices.tolist(), strict=True))
        assert pairs == sorted(set(pairs))
        assert {(b, a) for a, b in pairs} == set(pairs)
        assert all(a != b for a, b in pairs)
        np.testing.assert_array_equal(neighbours.indices, again.indices)
        topology.walk(position, everyone, step)
        same.walk(other_position, everyone, step)
