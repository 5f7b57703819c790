"""Put the effect of one factor into words.

An example is `rises with dose only where treated is true (60 to 100)`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from quorumlab.sim_core.answers.statements import Clause, Clauses, preceded, separated
from quorumlab.sim_core.inference.factors import Factor
from quorumlab.sim_core.inference.sweeps.curve_claims import (
    Condition,
    CurveClaim,
    Extreme,
    FactorClaim,
    MovingTurn,
)
from quorumlab.sim_core.inference.sweeps.effect import FactorEffect, Response
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.ranges import Range
from quorumlab.sim_core.inference.sweeps.shapes import (
    MONOTONE_SHAPES,
    TURNS,
    Shape,
    has_waves,
)
from quorumlab.sim_core.inference.sweeps.thresholds import Part, Stretch
from quorumlab.sim_core.text.formatting import distinct, percent, plain

MAX_LISTED = 4
STRETCHES = {
    Part.FLAT_UP_TO: "flat up to {end}",
    Part.MOSTLY_BETWEEN: "mostly between {start} and {end}",
    Part.HALF_BY: "half of it by {end}",
    Part.HALF_AFTER: "half of it after {start}",
    Part.HALF_NEAR: "half of it by about {end}",
    Part.FLAT_FROM: "flat from {start} on",
    Part.JUMP: "with a jump between {start} and {end}",
}


def clause_of_claims(layout: Layout, claims: Sequence[FactorClaim], *, is_small: bool) -> Clauses:
    """Return the predicate for all claims about one factor of a grid."""
    first, *others = (
        (Clause(_of_moving_turn(layout, claim)),)
        if isinstance(claim, MovingTurn)
        else _of_curve(layout, claim, is_small=is_small, is_brief=len(claims) > 1)
        for claim in claims
    )
    are_alike = len({claim.shape for claim in claims}) == 1 and claims[0].shape in MONOTONE_SHAPES
    further = (
        preceded("and" if are_alike or place else "but", clauses)
        for place, clauses in enumerate(others)
    )
    return separated([first, *further], ",")


def _of_curve(layout: Layout, claim: CurveClaim, *, is_small: bool, is_brief: bool) -> Clauses:
    factor = layout.factor(claim.factor)
    words, aside = _shape_and_means(factor, claim, is_small=is_small and not claim.where)
    aside = with_source_of_means(layout, claim, aside)
    if claim.is_average:
        words += " on average"
    if claim.where:
        conditions = " and ".join(
            condition_in_words(layout, condition) for condition in claim.where
        )
        # A single claim says nothing about the other slices.
        where = "only where" if claim.is_only_there else "where" if is_brief else "at least where"
        words += f" {where} {conditions}"
    if aside:
        words += f" ({aside})"
    if is_brief:
        return (Clause(words),)
    # "mostly between" already implies a flat stretch that ends where the jump begins.
    edges = [
        (stretch.start, stretch.end)
        for stretch in claim.stretches
        if stretch.part == Part.MOSTLY_BETWEEN
    ]
    details = [
        _stretch(factor, stretch)
        for stretch in claim.stretches
        if not (stretch.part == Part.FLAT_UP_TO and any(stretch.end == start for start, _ in edges))
    ]
    additions = []
    if claim.thresholds:
        first, last = claim.thresholds
        partner = layout.factor(first.factor)
        additions.append(
            f"and sooner where {partner.short_name} is {value_in_words(partner, first.level)} ({_stretch(factor, first.stretch)}) "
            f"than where it is {value_in_words(partner, last.level)} ({_stretch(factor, last.stretch)})"
        )
    strongest = claim.strongest
    if strongest is not None:
        partner = layout.factor(strongest.factor)
        span = " to ".join(distinct([strongest.start, strongest.end]))
        additions.append(
            f"and most where {partner.short_name} is {value_in_words(partner, strongest.level)} ({span})"
        )
    clauses = Clause(words, tuple(details)), *map(Clause, additions)
    return separated([(clause,) for clause in clauses], ",")


def with_source_of_means(layout: Layout, claim: CurveClaim, means: str) -> str:
    """Return a claim's quoted means, with their conditions if they come from only some lines."""
    if not (means and claim.quoted_where):
        return means
    conditions = " and ".join(
        condition_in_words(layout, condition) for condition in claim.quoted_where
    )
    return f"{means} where {conditions}"


def means_in_words(factor: Factor, claim: CurveClaim) -> str:
    """Return a claim's means, such as `3 to 9`.

    If the claim covers only a part of the factor's range, each mean also names its value of the
    factor: `3 at 2 to 9 at 8`.
    """
    means = distinct([mean.value for mean in claim.landmarks])
    levels = [mean.level for mean in claim.landmarks]
    if levels and (levels[0], levels[-1]) != (factor.levels[0], factor.levels[-1]):
        means = [
            f"{mean} at {factor.text(level)}" for mean, level in zip(means, levels, strict=True)
        ]
    return " to ".join(means)


def _shape_and_means(factor: Factor, claim: CurveClaim, *, is_small: bool) -> tuple[str, str]:
    values = distinct([mean.value for mean in claim.landmarks])
    name = factor.short_name
    located_means = [
        f"{value} {factor.at(landmark.level)}"
        for value, landmark in zip(values, claim.landmarks, strict=True)
    ]
    slightly = " slightly" if is_small else ""
    if claim.shape in MONOTONE_SHAPES:
        overall = " overall" if claim.is_overall else ""
        return f"{claim.shape}{slightly}{overall} with {name}", means_in_words(factor, claim)
    if claim.shape in TURNS:
        form = "up from {} to {}, then down to {}"
        if claim.shape == Shape.DIPS:
            form = "down from {} to {}, then up to {}"
        aside = form.format(*values) if values else ""
        return f"{claim.shape}{slightly} near {name} {factor.text(claim.turn)}", aside
    if claim.turn is not None and claim.where and not claim.is_only_there:
        aside = f"{values[1]}, against {located_means[0]}" if values else ""
        highest = "is highest or nearly so" if claim.has_close_rival else "is highest"
        return f"{highest} with {name} {factor.text(claim.turn)}", aside
    verb = _without_direction(factor, has_waves=claim.has_waves)
    ends = "from {} to {}".format(*located_means) if located_means else ""
    return f"{verb}{slightly} with {name}", means_of_parts(factor, claim) or ends


def means_of_parts(factor: Factor, claim: CurveClaim) -> str:
    """Return the mean of each part of a study, or an empty string for any other factor.

    An example is `69 in untouched, 59 in grazed, 42 in burnt`.
    """
    means = claim.of_each_part
    texts = distinct([mean.value for mean in means]) if means else []
    return ", ".join(
        f"{text} {factor.at(mean.level)}" for text, mean in zip(texts, means, strict=True)
    )


def _without_direction(factor: Factor, *, has_waves: bool) -> str:
    if not factor.is_number:
        return "differs"
    return "goes up and down" if has_waves else "varies"


def condition_in_words(layout: Layout, condition: Condition) -> str:
    """Return a condition such as `dose is 2 to 4`."""
    factor = layout.factor(condition.factor)
    *others, last = map(factor.text, condition.levels)
    if not others:
        return f"{factor.short_name} is {last}"
    codes = [factor.levels.index(level) for level in condition.levels]
    starts = [code for code in codes if code - 1 not in codes]
    ends = [code for code in codes if code + 1 not in codes]
    if factor.is_number and len(codes) > 2 * len(starts):
        ranges = (
            " to ".join(factor.text(factor.levels[code]) for code in sorted({start, end}))
            for start, end in zip(starts, ends, strict=True)
        )
        return f"{factor.short_name} is {' or '.join(ranges)}"
    excluded = [factor.text(level) for level in factor.levels if level not in condition.levels]
    if len(others) >= MAX_LISTED and len(excluded) <= len(others):
        return f"{factor.short_name} is not {' or '.join(excluded)}"
    return f"{factor.short_name} is {', '.join(others)} or {last}"


def value_in_words(factor: Factor, value: Any) -> str:
    """Return a value of a factor, or a `Range` of its values."""
    if isinstance(value, Range):
        return f"{factor.text(value.low)} to {factor.text(value.high)}"
    return factor.text(value)


def _stretch(factor: Factor, stretch: Stretch) -> str:
    start = factor.text(stretch.start)
    end = factor.text(stretch.end)
    return STRETCHES[stretch.part].format(start=start, end=end)


def _of_moving_turn(layout: Layout, claim: MovingTurn) -> str:
    factor = layout.factor(claim.factor)
    partner = layout.factor(claim.partner)
    (low, first) = claim.first
    (high, last) = claim.last
    side = "higher" if last > first else "lower"
    conditions = " and ".join(condition_in_words(layout, condition) for condition in claim.where)
    where = f"where {conditions} " if conditions else ""
    if [condition.factor for condition in claim.where] == [
        partner.name
    ]:  # the brackets give the two ends
        where = ""
    return (
        f"{claim.shape} at a {side} {factor.short_name} as {partner.short_name} rises {where}"
        f"(at {factor.text(first)} where {partner.short_name} is {value_in_words(partner, low)}, "
        f"and at {factor.text(last)} where it is {value_in_words(partner, high)})"
    )


def clause_of_extreme(layout: Layout, extreme: Extreme) -> str:
    """Return the predicate that names the highest or the lowest point."""
    factors = (layout.factors[axis] for axis in layout.order_of_sweep)
    settings = ", ".join(
        f"{factor.short_name} {factor.text(extreme.settings[factor.name])}" for factor in factors
    )
    superlative = "highest" if extreme.shape == Shape.PEAKS else "lowest"
    return f"is {superlative} at {settings} ({plain(extreme.value)})"


def clause_of_effect(layout: Layout, response: Response, effect: FactorEffect) -> Clauses:
    """Return the predicate for one factor of scattered points, based on its mean curve alone."""
    factor = layout.factor(effect.factors[0])
    shape = effect.shape
    interacts = any(
        len(other.factors) == 2 and factor.name in other.factors for other in response.shown
    )
    if shape in MONOTONE_SHAPES:
        words = f"{shape} with {factor.short_name}"
        if interacts:
            words += " on average"
    elif shape in TURNS and not interacts:
        turn = (max if shape == Shape.PEAKS else min)(effect.means, key=lambda mean: mean.value)
        words = f"{shape} near {factor.short_name} {plain(turn.level)}"
    else:
        means = np.array([mean.value for mean in effect.means])
        words = f"{_without_direction(factor, has_waves=has_waves(means))} with {factor.short_name}"
    share = percent(round(effect.share, 2)) if effect.share >= 0.01 else "under 1 %"
    details = ("mostly between {} and {}".format(*map(plain, effect.jump)),) if effect.jump else ()
    return (Clause(f"{words} ({share} of the variance)", details),)
