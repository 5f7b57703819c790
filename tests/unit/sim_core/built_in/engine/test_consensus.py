"""Consensus rules against their definitions in exact fractions, and against published probabilities."""

from __future__ import annotations

from fractions import Fraction
from functools import cache
from itertools import product
from typing import Any

import numpy as np
import pytest
from scipy import stats

from quorumlab.sim_core.built_in.engine.consensus import Outcome, Tally, decide, vote_weights
from quorumlab.sim_core.built_in.engine.settings.protocol import (
    BftConsensus,
    MajorityConsensus,
    SupermajorityConsensus,
    WeightedConsensus,
)

SHARES = {0.55: Fraction(11, 20), 0.6: Fraction(3, 5), 2 / 3: Fraction(2, 3), 1.0: Fraction(1)}
TURNOUTS = {0.0: Fraction(0), 1 / 3: Fraction(1, 3), 1.0: Fraction(1)}
RULES = [
    *(BftConsensus(min_turnout=t) for t in TURNOUTS),
    *(MajorityConsensus(base=b, min_turnout=t) for b, t in product(("cast", "all"), TURNOUTS)),
    *(
        SupermajorityConsensus(base=b, min_turnout=t, share=s)
        for b, t, s in product(("cast", "all"), TURNOUTS, SHARES)
    ),
]
UNFINISHED = [
    (accept, reject, outstanding, registered)
    for registered in range(1, 8)
    for accept in range(registered + 1)
    for reject in range(registered + 1 - accept)
    for outstanding in range(registered + 1 - accept - reject)
]
COMPLETE = [(accept, n - accept, 0, n) for n in (20, 33, 100) for accept in range(n + 1)]
"""Among them 55 of 100, which is less than 0.55 x 100 in floating point."""


@cache
def final_outcome(config: Any, accept: int, reject: int, registered: int) -> Outcome:
    """Return the outcome at the deadline, by the definition of the rule."""
    cast = accept + reject
    if cast < TURNOUTS[config.min_turnout] * registered:
        return Outcome.EXPIRED
    base = registered if getattr(config, "base", "all") == "all" else cast
    if config.kind == "majority":
        enough = accept > Fraction(base, 2)
    elif config.kind == "supermajority":
        enough = accept >= SHARES[config.share] * base
    else:  # two quorums share an honest node
        most_faulty = max(f for f in range(registered) if 3 * f < registered)
        enough = 2 * accept - registered > most_faulty
    return Outcome.CONFIRMED if enough and accept else Outcome.REJECTED


def outcome_now(
    config: Any, accept: int, reject: int, outstanding: int, registered: int
) -> Outcome:
    """Return the outcome that no outstanding vote can change, else PENDING."""
    possible = {
        final_outcome(config, accept + more, reject + less, registered)
        for more in range(outstanding + 1)
        for less in range(outstanding + 1 - more)
    }
    return possible.pop() if len(possible) == 1 else Outcome.PENDING


@pytest.mark.parametrize("config", RULES, ids=str)
def test_decision_falls_once_outstanding_votes_cannot_change_it(config: Any):
    rows = UNFINISHED + COMPLETE
    accept, reject, outstanding, registered = np.array(rows).T
    votes = Tally(accept, reject, registered, outstanding)
    early, late = (decide(config, votes, votes, np.full(len(rows), due)) for due in (False, True))
    assert early.tolist() == [outcome_now(config, *row) for row in rows]
    assert late.tolist() == [final_outcome(config, a, r, n) for a, r, _, n in rows]


def test_weighted_votes_count_by_reputation_but_turnout_counts_heads():
    """One node of ten has nearly all of the weight."""
    trusted, other = (int(w) for w in vote_weights(np.array([[300.0, 1], [1, 300]])))
    config = WeightedConsensus(base="all", min_turnout=0.5)
    for n_reject, expected in ((0, Outcome.EXPIRED), (4, Outcome.CONFIRMED)):
        counts = (1, n_reject, 10, 9 - n_reject)
        weights = (trusted, n_reject * other, trusted + 9 * other, (9 - n_reject) * other)
        heads, weighed = (Tally(*(np.array([n]) for n in row)) for row in (counts, weights))
        assert decide(config, heads, weighed, np.array([True]))[0] == expected


PUBLISHED = [
    ("majority", 3, 0.6, 0, "reject", 0.648000),
    ("majority", 11, 0.55, 0, "reject", 0.633123),
    ("majority", 21, 0.8, 0, "reject", 0.999030),
    ("majority", 21, 0.7, 4, "reject", 0.775215),
    ("majority", 21, 0.7, 8, "reject", 0.202478),
    ("majority", 21, 0.9, 10, "reject", 0.313811),
    ("bft", 4, 0.95, 1, "silent", 0.857375),
    ("bft", 10, 0.95, 3, "silent", 0.698337),
    ("bft", 31, 0.95, 10, "silent", 0.340562),
    ("bft", 4, 0.05, 1, "accept", 7.250e-3),
    ("bft", 7, 0.05, 2, "accept", 1.158e-3),
    ("bft", 10, 0.05, 3, "accept", 1.936e-4),
]
"""Rule, voters, probability that an honest one accepts, faulty ones, what they do, P(confirmed)."""


@pytest.mark.parametrize(("kind", "n", "p", "n_faulty", "behaviour", "published"), PUBLISHED)
def test_rule_confirms_with_the_published_probability(
    kind: str, n: int, p: float, n_faulty: int, behaviour: str, published: float
):
    """Condorcet's jury theorem with and without liars, and Byzantine quorums."""
    config = MajorityConsensus() if kind == "majority" else BftConsensus(min_turnout=0)
    honest = np.arange(n - n_faulty + 1)
    accept = honest + n_faulty * (behaviour == "accept")
    silent = np.full_like(honest, n_faulty * (behaviour == "silent"))
    votes = Tally(accept, n - accept - silent, np.full_like(honest, n), silent)
    outcome = decide(config, votes, votes, np.full(honest.shape, True))
    chance = stats.binom.pmf(honest, n - n_faulty, p)
    assert chance[outcome == Outcome.CONFIRMED].sum() == pytest.approx(published, abs=6e-7)
