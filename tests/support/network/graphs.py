"""A topology of the model as a NetworkX graph."""

from __future__ import annotations

import networkx as nx
import numpy as np

from quorumlab.sim_core.built_in.engine.topology import Cells, Topology


def graph_of(topology: Topology, position: Cells) -> nx.DiGraph:
    """Return who is whose neighbour at the moment; not for the complete graph."""
    neighbours = topology.neighbours(position)
    graph = nx.DiGraph()
    graph.add_nodes_from(range(topology.n_nodes))
    node = np.repeat(np.arange(topology.n_nodes), np.diff(neighbours.indptr))
    graph.add_edges_from(zip(node.tolist(), neighbours.indices.tolist(), strict=True))
    return graph
