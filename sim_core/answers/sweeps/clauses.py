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
from quorumlab.sim_core.text.formatting import distinct, percent, plain

MAX_LISTED = 4


def clause_of_claims(layout: Layout, claims: Sequence[CurveClaim], *, is_small: bool) -> Clauses:
    """Return the predicate for all claims about one factor of a grid."""
    first, *others = (
        _of_curve(layout, claim, is_small=is_small, is_brief=len(claims) > 1) for claim in claims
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
    strongest = claim.strongest
    if is_brief or strongest is None:
        return (Clause(words),)
    partner = layout.factor(strongest.factor)
    where = f"{partner.short_name} is {value_in_words(partner, strongest.level)}"
    span = " to ".join(distinct([strongest.start, strongest.end]))
    most = "by the largest ratio" if strongest.is_ratio else "most"
    return Clause(words, ","), Clause(f"and {most} where {where} ({span})")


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
    if len(values) > 2:  # the slices do not confirm where the mean curve turns
        first, turn, _ = claim.landmarks
        verb = "rises and then falls" if turn.value > first.value else "falls and then rises"
        return f"{verb}{slightly} with {name}", ", ".join(located_means)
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


def clause_of_extreme(layout: Layout, extreme: Extreme) -> str:
    """Return the predicate that names the highest or the lowest point."""
    factors = (layout.factors[axis] for axis in layout.order_of_sweep)
    settings = ", ".join(
        f"{factor.short_name} {factor.text(extreme.settings[factor.name])}" for factor in factors
    )
    superlative = "highest" if extreme.shape == Shape.PEAKS else "lowest"
    return f"is {superlative} at {settings} ({plain(extreme.value)})"


def example_of_pair(response: Response, pair: FactorEffect) -> str:
    """Quote the two ends of the curve that changes most, if a number interacts with a choice."""
    surface = response.surface
    if surface is None:
        return ""
    along, across = map(surface.layout.axis, pair.factors)
    factor = surface.layout.factors[along]
    partner = surface.layout.factors[across]
    if not factor.is_number or partner.is_number:
        return ""
    ends = {}
    for code, level in enumerate(partner.levels):
        curve = surface.curve(along, surface.codes[:, across] == code)
        if curve and curve.levels == list(factor.levels):
            places = [0, len(curve.levels) - 1]
            if not curve.quoted_only_where(places) and (means := curve.quoted(places)):
                ends[level] = means
    if not ends:
        return ""
    level = max(ends, key=lambda each: np.ptp(ends[each]))
    first, last = distinct(ends[level])
    return (
        f"where {partner.short_name} is {partner.text(level)}, {first} at {factor.short_name} "
        f"{factor.text(factor.levels[0])} and {last} at {factor.text(factor.levels[-1])}"
    )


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
    return (Clause(f"{words} ({share} of the variance)"),)
