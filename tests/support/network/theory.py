"""Exact values of theory: votes, gossip, epidemics, control charts and scores."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray
from scipy import optimize, special, stats

Floats = NDArray[np.float64]
NEGLIGIBLE = 1e-15
"""Probability of longer times that is left out."""


def jury_right(n: int, p: float, *, always_wrong: int = 0) -> float:
    """Return the probability that more than half of n voters are right (Condorcet 1785)."""
    return float(stats.binom.sf(n // 2, n - always_wrong, p))


def bft_quorum(n: int) -> int:
    """Return floor((n + f) / 2) + 1 for the largest f with n > 3f: two quorums share an honest node."""
    return (n + (n - 1) // 3) // 2 + 1


def bft_confirms(n: int, malicious: int, accepting: float, *, liars_accept: bool) -> float:
    """Return the probability that a quorum of n confirms: all malicious nodes accept, or none does."""
    needed = bft_quorum(n) - (malicious if liars_accept else 0)
    return float(stats.binom.sf(needed - 1, n - malicious, accepting))


def bft_committee_confirms(n: int, nodes: int, malicious: int, accepting: float) -> float:
    """Return the same for a committee of n drawn from all nodes, whose malicious nodes accept."""
    drawn = np.arange(n + 1)
    weight = stats.hypergeom.pmf(drawn, nodes, malicious, n)
    return float(weight @ stats.binom.sf(bft_quorum(n) - drawn - 1, n - drawn, accepting))


def gossip_transitions(kind: str, n: int, *, fanout: int = 1, success: float = 1.0) -> Floats:
    """Return P[k, m]: the probability that after a round m nodes are informed, where k were before.

    In a round each node calls `fanout` uniformly chosen other nodes (Frieze and Grimmett 1985).
    """
    called = _called(n, fanout, success) if kind != "pull" else np.eye(n + 1)
    if kind == "push":
        return called
    after = np.zeros((n + 1, n + 1))
    for k in range(n + 1):
        finds = 1 - (1 - success * min(k / max(1, n - 1), 1)) ** fanout
        for m in np.flatnonzero(called[k]):
            after[k, m:] += called[k, m] * stats.binom.pmf(np.arange(n - m + 1), n - m, finds)
    return after


def _called(n: int, fanout: int, success: float) -> Floats:
    """Return the transitions of push: row k takes k x fanout steps of the chain of single calls."""
    hits = np.clip(success * (n - np.arange(n + 1)) / max(1, n - 1), 0, 1)
    hits[0] = 0
    after = np.eye(n + 1)
    for caller in range(1, n + 1):
        rows = after[caller:]
        for _ in range(fanout):
            moved = rows[:, caller:-1] * hits[caller:-1]
            rows[:, caller:] *= 1 - hits[caller:]
            rows[:, caller + 1 :] += moved
    return after


def gossip_rounds(
    kind: str, n: int, *, fanout: int = 1, success: float = 1.0
) -> tuple[float, float]:
    """Return mean and variance of the rounds until all nodes know what one knew."""
    transitions = gossip_transitions(kind, n, fanout=fanout, success=success)
    now = np.eye(n + 1)[1]
    done = [float(now[n])]
    while 1 - now[n] > NEGLIGIBLE and done[-1] < 1:
        now = now @ transitions
        if now[n] - done[-1] <= 0 < done[-1]:
            break
        done.append(float(now[n]))
    pmf, rounds = np.diff(np.array(done), prepend=0.0), np.arange(len(done))
    mean = float(pmf @ rounds)
    return mean, float(pmf @ (rounds - mean) ** 2)


def new_infections(susceptible: int, infectious: int, p: float) -> Floats:
    """Return the probability of each number of infections until a Reed-Frost epidemic is over."""
    visits = np.zeros((susceptible + 1, max(susceptible, infectious) + 1))
    visits[0, infectious] = 1
    for so_far in range(susceptible + 1):
        left = susceptible - so_far
        for now in np.flatnonzero(visits[so_far, 1:]) + 1:
            more = stats.binom.pmf(np.arange(left + 1), left, -np.expm1(now * np.log1p(-p)))
            more *= visits[so_far, now]
            visits[so_far, 0] += more[0]
            for new in range(1, left + 1):
                visits[so_far + new, new] += more[new]
    over: Floats = visits[:, 0]
    return over


def final_share(reproduction: float, initial: float = 0.0) -> float:
    """Return the share r ever infected in a large population: 1 - r = (1 - initial) exp(-R0 r)."""

    def excess(share: float) -> float:
        return 1 - share - (1 - initial) * float(np.exp(-reproduction * share))

    low = initial / 2 if initial else 1e-9 + (reproduction - 1) / reproduction**2
    return float(optimize.brentq(excess, low, 1))


def shewhart_run_length(limit: float, shift: float = 0.0, features: int = 1) -> float:
    """Return the average run length (ARL) of a two-sided Shewhart chart."""
    within = special.ndtr(limit - shift) - special.ndtr(-limit - shift)
    return float(1 / (1 - within**features))


def cusum_run_length(limit: float, slack: float, shift: float = 0.0) -> float:
    """Return the ARL of a two-sided CUSUM that starts at zero: 1/L = 1/L_up + 1/L_down (Kemp 1961)."""
    up = one_sided_cusum_run_length(limit, slack, shift)
    return 1 / (1 / up + 1 / one_sided_cusum_run_length(limit, slack, -shift))


def one_sided_cusum_run_length(limit: float, slack: float, shift: float = 0.0) -> float:
    """Return the ARL of the upper CUSUM, from its integral equation (Page 1954)."""
    y, weight = _quadrature(0.0, limit)
    stays = (slack - np.append(0.0, y) - shift)[:, None]
    return _run_length(np.hstack([special.ndtr(stays), weight * stats.norm.pdf(y + stays)]))


def ewma_run_length(limit: float, weight: float, shift: float = 0.0) -> float:
    """Return the ARL of a two-sided EWMA with asymptotic limits that starts at zero (Crowder 1987)."""
    half = limit * np.sqrt(weight / (2 - weight))
    y, share = _quadrature(-half, half)
    observed = (y - (1 - weight) * np.append(0.0, y)[:, None]) / weight
    kernel = share / weight * stats.norm.pdf(observed - shift)
    return _run_length(np.hstack([np.zeros((len(kernel), 1)), kernel]))


def _quadrature(low: float, high: float) -> tuple[Floats, Floats]:
    y, weight = np.polynomial.legendre.leggauss(120)
    return low + (high - low) * (y + 1) / 2, weight * (high - low) / 2


def _run_length(kernel: Floats) -> float:
    return float(np.linalg.solve(np.eye(len(kernel)) - kernel, np.ones(len(kernel)))[0])


def gaussian_auroc(shift: float, features: int = 1) -> float:
    """Return the AUROC of the largest of several unit Gaussians, all of them shifted by attacks."""
    z = np.linspace(-9, 9 + shift, 200_001)
    benign, attack = special.ndtr(z) ** features, special.ndtr(z - shift) ** features
    return float(np.sum((benign[1:] + benign[:-1]) / 2 * np.diff(attack)))


def precision_at(base_rate: float, recall: float, false_alarm_rate: float) -> float:
    """Return the share of alarms that are attacks, by Bayes's theorem (Axelsson 2000)."""
    caught = base_rate * recall
    return caught / (caught + (1 - base_rate) * false_alarm_rate)
