"""Say how an outcome depends on the factors of a grid, with the curves that its figures draw.

The horizontal axis gets the full description. A factor of the colours or panels gets a brief one,
from the marks that differ in it alone. A factor that the figures average over gets no numbers,
since a reader could not find them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

from quorumlab.sim_core.answers.statements import Clause, Clauses, followed, preceded, separated
from quorumlab.sim_core.answers.sweeps.as_drawn import usual_chart
from quorumlab.sim_core.answers.sweeps.clauses import CurveWords, levels_in_words
from quorumlab.sim_core.inference.sweeps.curve_groups import MAX_TESTED, CurveGroup, Grouping
from quorumlab.sim_core.inference.sweeps.curves import Chart, Curve, curves_of
from quorumlab.sim_core.inference.sweeps.effect import View
from quorumlab.sim_core.inference.sweeps.shapes import MONOTONE_SHAPES
from quorumlab.sim_core.settings.metrics.outcomes import as_subject

MAX_BEST = 5
"""With more different best values, only those of the first and the last curve are named."""


class Description(NamedTuple):
    """The curves along one factor of a figure, and what they do."""

    words: CurveWords
    curves: list[Curve]
    groups: list[CurveGroup]
    is_full: bool
    averaged: list[str]
    """The factors that the means average over, except those without any effect."""


def descriptions_of(view: View, names: list[str]) -> dict[str, Description | None]:
    """Return the description of each named factor, or None if no figure has curves along it."""
    axes: dict[str, tuple[Chart, int] | None] = {}
    for name in names:
        found = _axis_of(view, name)
        if found is None or not any(
            other and other[0] is found[0] and other[1] == found[1] for other in axes.values()
        ):
            axes[name] = found
    drawn = {name: found for name, found in axes.items() if found}
    full = [name for name, (chart, axis) in drawn.items() if axis == chart.roles[0]]
    full = full or list(drawn)[:1]
    return {
        name: _described(view, name, *drawn[name], is_full=name in full) if name in drawn else None
        for name in axes
    }


def _axis_of(view: View, name: str) -> tuple[Chart, int] | None:
    """Return the chart that shows a factor best, and the factor's index in it."""
    assert view.response.surface is not None
    known = {factor.name for factor in view.sweep.layout.factors}
    candidates = []
    is_averaged = False
    for chart in view.charts:
        names = [factor.name for factor in chart.layout.factors]
        if name in names:
            is_averaged |= names.index(name) in chart.averaged
            candidates += [(chart, axis) for axis in chart.roles if names[axis] == name]
        elif names[chart.roles[0]] not in known:  # a setting that is derived from the factor
            candidates.append((chart, chart.roles[0]))
    candidates.sort(key=lambda found: found[1] != found[0].roles[0])
    for chart, axis in candidates:
        if curves_of(view.response.surface, chart, axis, ()):
            return chart, axis
    if is_averaged:
        return None
    chart = usual_chart(view.sweep, [view.response], view.sweep.layout.axis(name))
    has_curves = curves_of(view.response.surface, chart, chart.roles[0], ())
    return (chart, chart.roles[0]) if has_curves else None


def _described(view: View, name: str, chart: Chart, axis: int, *, is_full: bool) -> Description:
    response = view.response
    assert response.surface is not None
    factors = chart.layout.factors
    idle = {e.factors[0] for e in response.effects if len(e.factors) == 1 and e.is_zero}
    others = [role for role in chart.roles if role != axis and factors[role].name not in idle]
    averaged = [factors[hidden] for hidden in chart.averaged if factors[hidden].name not in idle]
    curves = curves_of(response.surface, chart, axis, others)
    own = response.effects[view.sweep.layout.axis(name)]
    partners = {other for e in response.shown if name in e.factors for other in e.factors} - {name}
    hidden_partners = partners & {factor.name for factor in averaged}
    ranks = np.arange(len(factors[axis].levels), dtype=np.float64)
    positions = chart.positions if axis == chart.roles[0] else ranks
    grouping = Grouping(
        response.column.alpha,
        has_effect=own.is_shown or own.unconfirmed is not None,
        interacts=bool(partners - hidden_partners),
        positions=positions if is_full else None,
    )
    words = CurveWords(
        factors[axis],
        [factors[other] for other in others],
        {curve.where for curve in curves},
        is_slight=own.is_small and not partners,
        is_average=bool(hidden_partners),
        is_by_ratios=response.surface.is_drawn_by_ratios,
    )
    names = [factor.short_name for factor in averaged]
    return Description(words, curves, grouping.groups(curves), is_full, names)


def predicate_of(view: View, name: str, description: Description | None) -> Clauses:
    """Return what the outcome does along a factor."""
    factor = view.sweep.layout.factor(name)
    effect = view.response.effects[view.sweep.layout.axis(name)]
    shape = effect.unconfirmed or effect.shape
    if description is not None:
        clauses = description.words.predicate(description.groups)
    elif shape in MONOTONE_SHAPES:
        clauses = (Clause(f"{shape} with {factor.short_name} on average"),)
    else:
        clauses = (Clause(f"depends on {factor.short_name}"),)
    return followed(clauses, ", unconfirmed") if effect.unconfirmed else clauses


def on_best_values(view: View, descriptions: dict[str, Description | None]) -> Iterator[Clauses]:
    """Yield the best place of each of several curves, unless they all rise or all fall."""
    column = view.response.column
    for found in filter(None, descriptions.values()):
        words, curves, groups, is_full, _ = found
        is_implied = len(groups) == 1 and groups[0].shape in MONOTONE_SHAPES
        if is_implied or not is_full or not 1 < len(words.places) <= MAX_TESTED:
            continue
        by_best: dict[tuple[Any, ...], list[tuple[Any, ...]]] = {}
        for curve in curves:
            by_best.setdefault(curve.best(column.sign, column.alpha), []).append(curve.where)
        best = list(by_best.items())
        parts: list[Clauses] = []
        for levels, places in best if len(best) <= MAX_BEST else (best[0], best[-1]):
            values = levels_in_words(words.factor, levels)
            name = words.factor.short_name
            place = f"at {name} {values}" if values else f"at one of {len(levels)} values of {name}"
            parts.append((Clause(f"{place} {words.where(places)}"),))
        if parts[1:]:
            parts[-1] = preceded("and", parts[-1])
        subject = f"{as_subject(view.lead)} is {'highest' if column.sign > 0 else 'lowest'}"
        yield preceded(subject, separated(parts, ","))
