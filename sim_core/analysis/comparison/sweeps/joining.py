"""Join the claims that the blocks of one factor give (see `lines.py`).

A factor with one block keeps its claims as they are. With several, each claim gets the conditions that
tell its block from the others. For example, `churn` is swept once for gossip and once, with other
settings, for flooding. The answer is then "falls with churn where rule is gossip, but rises with churn
where rule is flood". Many blocks that all rise become the one claim "rises", without numbers.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from quorumlab.sim_core.analysis.comparison.factors import Factor
from quorumlab.sim_core.analysis.comparison.sweeps.curve_claims import (
    Condition,
    CurveClaim,
    FactorClaim,
)
from quorumlab.sim_core.analysis.comparison.sweeps.effect import Block
from quorumlab.sim_core.analysis.comparison.sweeps.lines import Codes
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import MONOTONE_SHAPES

MAX_CLAIMS = 4


def joined(of_blocks: Sequence[tuple[Block, list[FactorClaim]]], axis: int) -> list[FactorClaim]:
    """Return the claims about a factor, given those of each of its blocks."""
    every = [claim for _, claims in of_blocks for claim in claims]
    if len(of_blocks) < 2:
        return every
    plain = [c for c in every if isinstance(c, CurveClaim) and not c.where and not c.is_average]
    shapes = {claim.shape for claim in plain}
    do_all_agree = len(plain) == len(of_blocks) and len(shapes) == 1
    if do_all_agree and len(plain) > 2 and plain[0].shape in MONOTONE_SHAPES:
        is_overall = any(claim.is_overall for claim in plain)
        return [CurveClaim(plain[0].factor, plain[0].shape, is_overall=is_overall)]
    found = []
    for block, claims in of_blocks:
        others = [other.surface.codes for other, _ in of_blocks if other is not block]
        conditions = (
            conditions_of_block(block.surface.layout.factors, block.surface.codes, others, axis)
            if claims
            else []
        )
        found += [_within(claim, conditions) for claim in claims]
    # If there are too many, each shape is told once before any is repeated.
    shapes_so_far = [[c.shape for c in found[:n]].count(c.shape) for n, c in enumerate(found)]
    kept = sorted(np.argsort(shapes_so_far, kind="stable")[:MAX_CLAIMS].tolist())
    return [found[place] for place in kept]


def _within(claim: FactorClaim, conditions: Sequence[Condition]) -> FactorClaim:
    named = {condition.factor for condition in claim.where}
    where = (*(each for each in conditions if each.factor not in named), *claim.where)
    if isinstance(claim, CurveClaim):
        return replace(claim, where=where, is_only_there=False)
    return replace(claim, where=where)


def conditions_of_block(
    factors: Sequence[Factor], codes: Codes, others: Sequence[Codes], axis: int
) -> list[Condition]:
    """Return few conditions that the cells of a block meet, and those of other blocks do not."""
    rest = np.concatenate(others)
    left = [k for k in range(len(factors)) if k != axis]
    conditions = []
    while len(rest) and left:
        meets = {k: np.isin(rest[:, k], codes[:, k]) for k in left}
        best = min(left, key=lambda k: (meets[k].sum(), len({*codes[:, k]}), factors[k].is_number))
        if meets[best].all():
            break
        levels = tuple(factors[best].levels[code] for code in np.unique(codes[:, best]))
        conditions.append(Condition(factors[best].name, levels))
        rest = rest[meets[best]]
        left.remove(best)
    return conditions
