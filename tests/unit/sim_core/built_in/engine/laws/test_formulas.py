"""Exact formulas: the published values, and the same by other ways."""

from __future__ import annotations

import itertools
import math
from collections import Counter

import networkx as nx
import numpy as np
import pytest
from scipy import integrate, special, stats

from tests.support.network import theory

JURY = {
    0.55: (0.574750, 0.633123, 0.679003),
    0.6: (0.648000, 0.753498, 0.825622),
    0.8: (0.896000, 0.988346, 0.999030),
}
JURY_WITH_LIARS = {
    0.7: {0: 0.973610, 4: 0.775215, 8: 0.202478},
    0.9: {2: 0.999964, 6: 0.987280, 10: 0.313811},
}


@pytest.mark.parametrize(
    ("kind", "n", "success", "mean", "deviation"),
    [
        ("push", 8, 1.0, 5.3779, 1.2244),
        ("push", 128, 1.0, 12.9310, 1.3303),
        ("push", 64, 0.5, 20.4740, 3.2184),
        ("push", 64, 0.9, 12.1937, 1.5481),
        ("pull", 8, 1.0, 4.5262, None),
        ("pull", 128, 1.0, 10.2407, None),
    ],
)
def test_gossip_takes_the_published_time(
    kind: str, n: int, success: float, mean: float, deviation: float | None
) -> None:
    found = theory.gossip_rounds(kind, n, success=success)
    assert round(found[0], 4) == mean
    assert deviation is None or round(math.sqrt(found[1]), 4) == deviation


@pytest.mark.parametrize("kind", ["push", "pull", "push_pull"])
@pytest.mark.parametrize(("fanout", "success"), [(1, 1.0), (2, 1.0), (1, 0.25)])
def test_transitions_equal_the_enumeration_of_all_calls(
    kind: str, fanout: int, success: float
) -> None:
    n = 4 if fanout == 1 else 3
    transitions = theory.gossip_transitions(kind, n, fanout=fanout, success=success)
    others = [[j for j in range(n) if j != i] for i in range(n)]
    callers = [i for i in range(n) for _ in range(fanout)]
    for k in range(1, n):
        chances: Counter[int] = Counter()
        for calls in itertools.product(*(others[i] for i in callers)):
            for arrives in itertools.product([True, False], repeat=len(callers)):
                p = math.prod(success if a else 1 - success for a in arrives)
                knows = set(range(k))
                for i, j, a in zip(callers, calls, arrives, strict=True):
                    if a and kind != "pull" and i < k:
                        knows.add(j)
                    if a and kind != "push" and j < k:
                        knows.add(i)
                chances[len(knows)] += p / (n - 1) ** len(callers)
        assert transitions[k] == pytest.approx([chances[m] for m in range(n + 1)], abs=1e-12)


@pytest.mark.parametrize("p", JURY)
def test_jury_is_right_with_the_published_probability(p: float) -> None:
    assert tuple(round(theory.jury_right(n, p), 6) for n in (3, 11, 21)) == JURY[p]


@pytest.mark.parametrize("p", JURY_WITH_LIARS)
def test_jury_with_liars_is_right_with_the_published_probability(p: float) -> None:
    for f, expected in JURY_WITH_LIARS[p].items():
        assert round(theory.jury_right(21, p, always_wrong=f), 6) == expected


def test_quorum_confirms_with_the_published_probabilities() -> None:
    true = {4: 0.857375, 10: 0.698337, 31: 0.340562}
    false = {4: 7.250e-3, 7: 1.158e-3, 10: 1.936e-4}
    for n, expected in true.items():
        f = (n - 1) // 3
        assert theory.bft_quorum(n) == 2 * f + 1
        assert round(theory.bft_confirms(n, f, 0.95, liars_accept=False), 6) == expected
    for n, expected in false.items():
        f = (n - 1) // 3
        found = theory.bft_confirms(n, f, 0.05, liars_accept=True)
        assert found == pytest.approx(expected, rel=5e-4)


def test_committee_confirms_as_the_mean_over_all_committees() -> None:
    nodes, malicious, n, p = 7, 2, 4, 0.3
    committees = list(itertools.combinations(range(nodes), n))
    mean = np.mean(
        [
            theory.bft_confirms(n, sum(i < malicious for i in committee), p, liars_accept=True)
            for committee in committees
        ]
    )
    assert theory.bft_committee_confirms(n, nodes, malicious, p) == pytest.approx(mean)


def test_epidemic_has_the_published_size() -> None:
    for r0, size, none in ((1.5, 17.5162, 0.21807), (2.5, 40.3053, 0.07694)):
        pmf = theory.new_infections(50, 1, r0 / 50)
        assert round(float(pmf @ np.arange(51)), 4) == size
        assert round(float(pmf[0]), 5) == pytest.approx(none, abs=1.1e-5)
    limits = [round(theory.final_share(r0), 6) for r0 in (1.5, 2, 3)]
    assert limits == [0.582812, 0.796812, 0.940480]


@pytest.mark.parametrize("first", [1, 2])
def test_epidemic_reaches_the_components_of_a_random_graph(first: int) -> None:
    n, p = 4, 0.35
    pairs = list(itertools.combinations(range(n), 2))
    chances = np.zeros(n - first + 1)
    for edges in itertools.product([True, False], repeat=len(pairs)):
        graph = nx.empty_graph(n)
        graph.add_edges_from(pair for pair, there in zip(pairs, edges, strict=True) if there)
        reached = set().union(*(nx.node_connected_component(graph, i) for i in range(first)))
        weight = math.prod(p if there else 1 - p for there in edges)
        chances[len(reached) - first] += weight
    assert theory.new_infections(n - first, first, p) == pytest.approx(chances)


def test_charts_run_as_long_as_published() -> None:
    assert round(theory.shewhart_run_length(3), 2) == 370.40
    assert round(theory.shewhart_run_length(3, 1), 2) == 43.89
    assert round(theory.cusum_run_length(5, 0.5), 2) == 465.44
    assert round(theory.cusum_run_length(5, 0.5, 1), 2) == 10.38
    assert round(theory.ewma_run_length(2.814, 0.1), 2) == 499.58
    assert round(theory.ewma_run_length(2.814, 0.1, 1), 2) == 10.33


def test_cusum_equals_the_markov_chain_of_brook_and_evans() -> None:
    limit, slack, shift, states = 3.0, 0.5, 0.3, 800
    width = 2 * limit / (2 * states - 1)
    middle = np.arange(states) * width
    upper = stats.norm.cdf(middle + width / 2 - middle[:, None] + slack - shift)
    lower = np.hstack([np.zeros((states, 1)), upper[:, :-1]])
    lengths = np.linalg.solve(np.eye(states) - (upper - lower), np.ones(states))
    expected = theory.one_sided_cusum_run_length(limit, slack, shift)
    assert lengths[0] == pytest.approx(expected, rel=1e-3)


def test_scores_have_the_published_values() -> None:
    assert [round(theory.gaussian_auroc(d), 6) for d in (1, 2)] == [0.760250, 0.921350]
    assert [round(theory.precision_at(pi, 0.9, 0.01), 6) for pi in (0.1, 0.001)] == [
        0.909091,
        0.082645,
    ]


@pytest.mark.parametrize("features", [2, 5])
def test_auroc_of_the_largest_feature_is_its_integral(features: int) -> None:
    def integrand(z: float) -> float:
        density = features * special.ndtr(z - 1) ** (features - 1) * stats.norm.pdf(z - 1)
        return float(special.ndtr(z) ** features * density)

    expected, _ = integrate.quad(integrand, -8, 10)
    assert theory.gaussian_auroc(1.0, features) == pytest.approx(expected, abs=1e-8)
