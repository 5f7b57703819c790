"""Topologies against NetworkX and their definitions; files of edges with mistakes."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.topology import Cells, Topology, read_edges
from quorumlab.sim_core.errors import DataError
from tests.support.network.graphs import graph_of
from tests.support.network.network_tools import make_topology, network_config


def make(n_nodes: int, replicate: int = 0, **topology: Any) -> tuple[Topology, Cells]:
    made = make_topology(network_config(n_nodes, topology), Streams(3, replicate))
    return made, made.start()


def edges(n_nodes: int, replicate: int = 0, **topology: Any) -> set[tuple[int, int]]:
    return set(graph_of(*make(n_nodes, replicate, **topology)).edges)


def degrees(n_nodes: int, **topology: Any) -> np.ndarray:
    graph = graph_of(*make(n_nodes, **topology))
    return np.array([degree for _, degree in graph.out_degree()])


@pytest.mark.parametrize("neighbours", [2, 4, 10])
def test_ring_is_the_circulant_graph(neighbours: int):
    graph = nx.circulant_graph(20, range(1, neighbours // 2 + 1))
    assert edges(20, kind="ring", neighbours=neighbours) == set(graph.to_directed().edges)


def test_small_world_is_a_ring_with_some_edges_moved():
    ring = edges(60, kind="ring", neighbours=6)
    assert edges(60, kind="small_world", neighbours=6, rewire=0.0) == ring
    rewired = edges(60, kind="small_world", neighbours=6, rewire=0.3)
    assert len(rewired) == len(ring)
    assert 0.15 < len(rewired - ring) / len(ring) < 0.45


def test_scale_free_graph_has_hubs():
    """Barabasi and Albert (1999); the largest degree of a random graph is below 4 times the mean."""
    degree = degrees(2_000, kind="scale_free", attachments=3)
    assert degree.sum() == 2 * 3 * (2_000 - 3)
    assert degree.min() >= 3
    assert degree.max() > 10 * degree.mean()


def test_random_graph_has_poisson_degrees():
    degree = degrees(3_000, kind="random", mean_degree=8.0)
    error = 3.29 * np.sqrt(2 * 8 / 3_000)  # 99.9 %; an edge counts for two nodes
    assert degree.mean() == pytest.approx(8, abs=error)
    assert degree.var() == pytest.approx(8, rel=0.15)


@pytest.mark.parametrize("kind", ["small_world", "scale_free", "random"])
def test_random_graphs_differ_between_replicates(kind: str):
    assert edges(50, 0, kind=kind) != edges(50, 1, kind=kind)


@pytest.mark.parametrize("n_nodes", [1, 3, 14, 60, 101])
def test_lattice_neighbours_are_the_nodes_within_a_cell_on_a_torus(n_nodes: int):
    lattice, position = make(n_nodes, kind="lattice", walk_rate=0.5)
    size = np.array(lattice.size)  # type: ignore[attr-defined]
    for step in range(10):
        apart = np.abs(position[:, None] - position)
        near = (np.minimum(apart, size - apart) <= 1).all(axis=2)
        expected = {(int(i), int(j)) for i, j in np.argwhere(near) if i != j}
        assert set(graph_of(lattice, position).edges) == expected
        lattice.walk(position, np.ones(n_nodes, dtype=bool), step)


def test_nodes_that_are_up_walk_one_cell_with_their_rate_in_all_directions():
    n_nodes, rate, columns = 10_000, 0.3, 100
    lattice, position = make(n_nodes, kind="lattice", walk_rate=rate)
    before = position.copy()
    up = np.arange(n_nodes) % 2 == 0
    lattice.walk(position, up, 5)
    step = (position - before + 1) % columns  # 0, 1, 2; 1 is to stay
    assert (step <= 2).all()
    moved = (step != 1).any(axis=1)
    assert not moved[~up].any()
    assert moved[up].mean() == pytest.approx(rate, abs=3.29 * np.sqrt(rate * (1 - rate) / 5_000))
    directions = np.bincount(step[moved] @ [3, 1], minlength=9)
    expected = moved.sum() / 8
    chi_square = ((np.delete(directions, 4) - expected) ** 2 / expected).sum()
    assert chi_square < 24.3  # 7 degrees of freedom, 99.9 %


def test_edge_list_is_read_with_comments_and_repeated_edges(tmp_path: Path):
    path = tmp_path / "edges.txt"
    path.write_text("# a comment\n0 1\n1,2  # another\n\n 2 , 1\n1\t0\n")
    assert edges(4, kind="edge_list", path=str(path)) == {(0, 1), (1, 0), (1, 2), (2, 1)}
    path.write_text("# nothing\n")
    assert edges(4, kind="edge_list", path=str(path)) == set()


@pytest.mark.parametrize(
    ("line", "names"),
    [
        ("0 x", "two node numbers"),
        ("0 1 2", "two node numbers"),
        ("-1 2", "two node numbers"),
        ("²,1", "two node numbers"),
        ("0 4", "simulation.nodes=4"),
        ("2 2", "node 2"),
    ],
)
def test_mistakes_in_an_edge_list_name_file_and_line(tmp_path: Path, line: str, names: str):
    path = tmp_path / "edges.txt"
    path.write_text(f"0 1\n# fine\n{line}\n", encoding="utf-8")
    with pytest.raises(DataError) as error:
        read_edges(str(path), 4)
    assert f"{path}, line 3" in str(error.value)
    assert names in str(error.value)


def test_edge_list_may_have_a_byte_order_mark(tmp_path: Path):
    (tmp_path / "edges.txt").write_text("0 1\n1 2\n", "utf-8-sig")
    assert read_edges(str(tmp_path / "edges.txt"), 4).tolist() == [[0, 1], [1, 2]]


@pytest.mark.parametrize("content", [None, b"\xff\xfe\x00"])
def test_missing_or_binary_edge_list_is_named(tmp_path: Path, content: bytes | None):
    path = tmp_path / "edges.txt"
    if content is not None:
        path.write_bytes(content)
    with pytest.raises(DataError, match=r"edges\.txt"):
        read_edges(str(path), 4)
