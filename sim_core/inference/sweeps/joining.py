"""Join the claims that the blocks of one factor give (see `lines.py`).

A factor with one block keeps its claims unchanged. With several blocks, each claim gets the
conditions that distinguish its block from the others. For example, `churn` is swept once for gossip
and once, with other settings, for flooding. The answer is then "falls with churn where rule is
gossip, but rises with churn where rule is flood". Many blocks that all rise become the single claim
"rises", without numbers.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from quorumlab.sim_core.inference.factors import Factor
from quorumlab.sim_core.inference.sweeps.curve_claims import (
    Condition,
    CurveClaim,
)
from quorumlab.sim_core.inference.sweeps.effect import Block
from quorumlab.sim_core.inference.sweeps.lines import Codes
from quorumlab.sim_core.inference.sweeps.shapes import MONOTONE_SHAPES

MAX_CLAIMS = 4


def joined(of_blocks: Sequence[tuple[Block, list[CurveClaim]]], axis: int) -> list[CurveClaim]:
    """Return the claims about a factor, given those of each of its blocks."""
    all_claims = [claim for _, claims in of_blocks for claim in claims]
    if len(of_blocks) < 2:
        return all_claims
    plain_claims = [claim for claim in all_claims if not claim.where and not claim.is_average]
    shapes = {claim.shape for claim in plain_claims}
    do_all_agree = len(plain_claims) == len(of_blocks) and len(shapes) == 1
    if do_all_agree and len(plain_claims) > 2 and plain_claims[0].shape in MONOTONE_SHAPES:
        is_overall = any(claim.is_overall for claim in plain_claims)
        return [CurveClaim(plain_claims[0].factor, plain_claims[0].shape, is_overall=is_overall)]
    block_claims = []
    for block, claims in of_blocks:
        others = [other.surface.codes for other, _ in of_blocks if other is not block]
        conditions = (
            conditions_of_block(block.surface.layout.factors, block.surface.codes, others, axis)
            if claims
            else []
        )
        block_claims += [_within(claim, conditions) for claim in claims]
    # If there are too many claims, each shape is reported once before any shape is repeated.
    n_earlier_repeats = [
        [claim.shape for claim in block_claims[:index]].count(claim.shape)
        for index, claim in enumerate(block_claims)
    ]
    kept = sorted(np.argsort(n_earlier_repeats, kind="stable")[:MAX_CLAIMS].tolist())
    return [block_claims[place] for place in kept]


def _within(claim: CurveClaim, conditions: Sequence[Condition]) -> CurveClaim:
    named = {condition.factor for condition in claim.where}
    where = (
        *(condition for condition in conditions if condition.factor not in named),
        *claim.where,
    )
    return replace(claim, where=where, is_only_there=False)


def conditions_of_block(
    factors: Sequence[Factor], codes: Codes, others: Sequence[Codes], axis: int
) -> list[Condition]:
    """Return a few conditions that the cells of a block meet, and the cells of other blocks do not.

    Args:
        factors: The factors of the sweep.
        codes: The level codes `[cells, factors]` of the block.
        others: The level codes of each other block.
        axis: The index of the described factor, which gets no condition.
    """
    other_cells = np.concatenate(others)
    unused_axes = [k for k in range(len(factors)) if k != axis]
    conditions = []
    while len(other_cells) and unused_axes:
        meets = {k: np.isin(other_cells[:, k], codes[:, k]) for k in unused_axes}
        best_axis = min(
            unused_axes, key=lambda k: (meets[k].sum(), len({*codes[:, k]}), factors[k].is_number)
        )
        if meets[best_axis].all():
            break
        levels = tuple(factors[best_axis].levels[code] for code in np.unique(codes[:, best_axis]))
        conditions.append(Condition(factors[best_axis].name, levels))
        other_cells = other_cells[meets[best_axis]]
        unused_axes.remove(best_axis)
    return conditions
