"""A table with a row for each outcome, a column for each factor, and the shape in each cell.

A sentence on two factors takes several lines, so six outcomes would fill the terminal. The last
screen of a command therefore gives the first outcome a sentence, and all outcomes this table:

    outcome  tills: 1 to 3        speed: 1 to 3
    wait     falls, 18.8 to 6.6   falls, 18.8 to 6.6
    cost     rises, 8.29 to 24.3  no effect

The cells express the same claims as the sentences (`sweeps/slices.py`), so the two cannot disagree.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from quorumlab.sim_core.answers.sweeps.clauses import (
    condition_in_words,
    means_in_words,
    with_source_of_means,
)
from quorumlab.sim_core.answers.sweeps.sentences import absence_in_words
from quorumlab.sim_core.answers.tables import ReportTable, TableColumn
from quorumlab.sim_core.inference.factors import Factor
from quorumlab.sim_core.inference.sweeps.curve_claims import CurveClaim
from quorumlab.sim_core.inference.sweeps.effect import Response, Sweep, View
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.shapes import MONOTONE_SHAPES, TURNS
from quorumlab.sim_core.inference.sweeps.slices import claims_on
from quorumlab.sim_core.text.formatting import distinct, some

MAX_OUTCOMES = 8
MAX_FACTORS = 4
"""More columns of words do not fit into a terminal."""


def shapes_table(sweep: Sweep, views: Sequence[View] = ()) -> ReportTable | None:
    """Return the shapes of the outcomes that depend on a factor.

    Return None if the table of means says more, as it does for one factor or one outcome. An
    outcome with one of the `views` keeps its sentences, and gets no row.
    """
    layout = sweep.layout
    shown = {response.metric for response in sweep.shown}
    responses = [
        response
        for response in sweep.responses
        if (response.shown or response.unconfirmed)
        and not response.repeats
        and response.column.is_told
        and all(view.response.metric != response.metric for view in views)
    ]
    responses.sort(key=lambda response: response.metric not in shown)
    if not layout.is_grid or not 1 < len(layout.factors) <= MAX_FACTORS or len(responses) < 2:
        return None
    responses = responses[:MAX_OUTCOMES]
    outcomes = TableColumn("outcome", [response.metric for response in responses], is_text=True)
    shapes = [
        TableColumn(
            _head(layout.factors[axis]), responses, partial(_cell, layout, axis), is_text=True
        )
        for axis in layout.order_of_sweep
    ]
    return ReportTable("Shapes, with the means at their ends", [outcomes, *shapes])


def _head(factor: Factor) -> str:
    if not factor.is_number:
        return factor.short_name
    return (
        f"{factor.short_name}: {factor.text(factor.levels[0])} to {factor.text(factor.levels[-1])}"
    )


def _cell(layout: Layout, axis: int, response: Response) -> str:
    factor = layout.factors[axis]
    effect = response.effects[axis]
    claims = claims_on(response, axis)
    if not claims:
        pairs = (pair.factors for pair in response.shown if factor.name in pair.factors)
        partners = [
            layout.short_name(name) for names in pairs for name in names if name != factor.name
        ]
        if partners:
            return f"interacts with {some(partners)}"
        return "differs" if effect.is_shown else absence_in_words([effect])
    words = _of_one(layout, factor, claims[0]) if len(claims) == 1 else _of_several(layout, claims)
    return f"{words} (unconfirmed)" if effect.unconfirmed else words


def _of_one(layout: Layout, factor: Factor, claim: CurveClaim) -> str:
    conditions = " and ".join(condition_in_words(layout, condition) for condition in claim.where)
    where = f"where {conditions}" if conditions else ""
    shape, means = _shape_and_means(factor, claim)
    parts = [shape, means, where]
    if claim.quoted_where:  # each "where" must follow the words that it restricts
        parts = [f"{shape} {where}".strip(), with_source_of_means(layout, claim, means)]
    return ", ".join(filter(None, parts))


def _shape_and_means(factor: Factor, claim: CurveClaim) -> tuple[str, str]:
    scope = " overall" if claim.is_overall else ""
    if claim.is_average:
        scope += " on average"
    if claim.shape in MONOTONE_SHAPES:
        return f"{claim.shape}{scope}", means_in_words(factor, claim)
    if claim.shape in TURNS:
        return f"{claim.shape}{scope} near {factor.text(claim.turn)}", means_in_words(factor, claim)
    means = distinct([mean.value for mean in claim.landmarks])
    levels = [factor.at(mean.level) for mean in claim.landmarks]
    ends = [f"{mean} {level}" for mean, level in zip(means, levels, strict=True)]
    return f"{'varies' if factor.is_number else 'differs'}{scope}", " to ".join(ends)


def _of_several(layout: Layout, claims: Sequence[CurveClaim]) -> str:
    shapes = dict.fromkeys(str(claim.shape) for claim in claims)
    partners = sorted({layout.short_name(name) for claim in claims for name in claim.conditions})
    words = " or ".join(shapes)
    return f"{words}, depending on {some(partners)}" if partners else words
