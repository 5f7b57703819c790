"""Committees are drawn evenly, for each proposal anew, and only in large networks."""

from __future__ import annotations

from typing import Any

import numpy as np
from scipy import stats

from quorumlab.sim_core.built_in.engine.consensus import draw_voters
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig

LEVEL = 1e-4
"""Probability with which a test fails though its hypothesis holds; the draws are fixed."""


def drawn(nodes: int, n_proposals: int, committee: int | None = None, joined: Any = None) -> Any:
    """Return the voters of proposals `[n_proposals, n_seats]`."""
    config = NetworkConfig.model_validate(
        {"simulation": {"nodes": nodes}, "consensus": {"kind": "majority", "committee": committee}}
    )
    if joined is None:
        joined = np.ones(nodes, dtype=bool)
    numbers = np.arange(n_proposals)
    return draw_voters(config, Streams(1, 0), numbers, numbers % nodes, joined)


def test_every_committee_is_as_likely_as_any_other():
    """All 84 committees of 3 among the 9 of 12 nodes that have joined."""
    joined = np.ones(12, dtype=bool)
    joined[[0, 5, 11]] = False
    voters = drawn(12, 42_000, 3, joined)
    names, counts = np.unique(voters @ np.array([144, 12, 1]), return_counts=True)
    assert len(names) == 84
    assert stats.chisquare(counts).pvalue > LEVEL


def test_every_node_is_drawn_as_often_as_any_other():
    """Counts are Bin(n, k / N), negatively correlated: scaled, chi-square with N - 1 degrees."""
    n_nodes, n_seats, n = 60, 9, 20_000
    counts = np.bincount(drawn(n_nodes, n, n_seats).ravel())
    p = n_seats / n_nodes
    statistic = ((counts - n * p) ** 2).sum() / (n * p * (1 - p)) * (n_nodes - 1) / n_nodes
    low, high = stats.chi2.interval(1 - LEVEL, n_nodes - 1)
    assert low < statistic < high


def test_a_hundred_nodes_vote_where_there_are_more_than_a_thousand():
    assert drawn(1_000, 1).tolist() == [list(range(1_000))]
    voters = drawn(100_000, 200)
    assert voters.shape == (200, 100)
    assert (np.diff(voters) > 0).all(), "different nodes, in order"
    error = stats.norm.isf(LEVEL / 2) * 100_000 / np.sqrt(12 * voters.size)
    assert abs(voters.mean() - 49_999.5) < error
