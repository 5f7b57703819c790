"""What a sweep has found, in words."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from quorumlab.sim_core.analysis.comparison.factors import Factor
from quorumlab.sim_core.analysis.comparison.formatting import distinct, percent, plain, some
from quorumlab.sim_core.analysis.comparison.sweeps.effect import (
    Change,
    FactorEffect,
    Response,
    Sweep,
)
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout
from quorumlab.sim_core.analysis.comparison.sweeps.shapes import Shape

MAX_CLAUSES = 3
NOTABLE = 0.01
"""A sentence leaves out interactions with a smaller share of the variance."""
MINOR = 0.25
"""A factor acts only through an interaction if its own share is below this part of that one's."""
POOR_FIT = 0.5


def on_response(layout: Layout, response: Response) -> str:
    """Say how a metric with findings depends on each factor."""
    pairs = [e for e in response.shown if len(e.factors) == 2]
    alone = [e for e in response.shown if len(e.factors) == 1]
    pairs = [e for e in pairs if e.share >= NOTABLE or not alone]
    clauses = {effect.factors[0]: clause_of(layout, effect) for effect in alone}
    clauses |= {e.factors[0]: f"{clause_of(layout, e)}, unconfirmed" for e in response.unconfirmed}
    if pairs and pairs[0].changes:
        pair = pairs.pop(0)
        name = pair.factors[0]
        clauses[name] = _with_changes(layout, pair, clauses.get(name))
        for effect in alone:  # a weaker partner acts only through the pair
            if effect.factors == pair.factors[1:] and effect.share < MINOR * pair.share:
                del clauses[effect.factors[0]]
    names = (
        sorted(clauses, key=lambda name: -response.weight(name)) if layout.is_grid else [*clauses]
    )
    parts = [clauses[name] for name in names[:MAX_CLAUSES]]
    parts += [f"depends less on {some(names[MAX_CLAUSES:])}"] if names[MAX_CLAUSES:] else []
    if pairs:
        more = f", and {len(pairs) - 1} more pair{'s' * (len(pairs) > 2)}" * (len(pairs) > 1)
        both = "{} and {}".format(*pairs[0].factors)
        share = "" if layout.is_grid else f" ({percent(round(pairs[0].share, 2))})"
        known, new = sorted(pairs[0].factors, key=lambda name: name not in clauses)
        words = f"{both} interact" if parts else f"depends on {both} together"
        own = next(effect for effect in response.effects if effect.factors == (new,))
        if known in clauses and not own.is_shown and own.share < MINOR * pairs[0].share:
            words = f"{new} matters only together with {known}"
        parts.append(words + share + more)
    parts += _on_other_factors(response) if parts else [_without_effects(response)]
    text = f"{response.metric} {'; '.join(parts)}"
    if response.limit is not None:
        text += f". {response.limit:,} is the limit of steps"
    if (hidden := response.over_steps) is not None:
        text += f"{' at the last step' * (not response.shown)}. But {hidden.metric} {clause_of(layout, hidden)}"
    return text


def _without_effects(response: Response) -> str:
    return (
        "shows no clear effect" if response.constant is None else f"is {plain(response.constant)}"
    )


def _on_other_factors(response: Response) -> Iterator[str]:
    involved = {
        name for effect in (*response.shown, *response.unconfirmed) for name in effect.factors
    }
    others: dict[str, list[str]] = {}
    for effect in response.effects:
        if len(effect.factors) == 1 and effect.factors[0] not in involved:
            others.setdefault(_absence([effect]), []).append(effect.factors[0])
    return (f"{words} of {some(names)}" for words, names in others.items())


def _absence(effects: Sequence[FactorEffect]) -> str:
    if not any(effect.is_estimable for effect in effects):
        return "too few points to show an effect"
    if all(effect.is_zero for effect in effects):
        return "no effect"
    is_small = all(effect.is_small for effect in effects if len(effect.factors) == 1)
    return "no relevant effect" if is_small else "no clear effect"


def clause_of(layout: Layout, effect: FactorEffect) -> str:
    """Return the predicate for a finding on one factor, such as `rises with rate (3 to 12)`."""
    factor = layout.factors[layout.axis(effect.factors[0])]
    level = factor.text if layout.is_grid or not factor.is_number else plain
    values, name = distinct([mean.value for mean in effect.landmarks]), factor.name
    at = [f"{v} at {level(mean.level)}" for v, mean in zip(values, effect.landmarks, strict=True)]
    slightly = " slightly" * effect.is_small
    if effect.shape in (Shape.RISES, Shape.FALLS):
        words, aside = f"{effect.shape}{slightly} with {name}", " to ".join(values)
    elif effect.shape in (Shape.PEAKS, Shape.DIPS):
        turn = (max if effect.shape == Shape.PEAKS else min)(effect.means, key=lambda m: m.value)
        words = f"{effect.shape}{slightly} near {name} {level(turn.level)}"
        aside = f"{values[1]}, against {at[0]} and {at[2]}" if values else ""
    else:
        verb = (
            "goes up and down" if effect.has_waves else "varies" if factor.is_number else "differs"
        )
        words = f"{verb}{slightly} with {name}"
        aside = "from {} to {}".format(*at) if at else ""
    if not layout.is_grid:
        aside = f"{percent(round(effect.share, 2)) if effect.share >= 0.01 else 'under 1 %'} of the variance"
    jump = ", mostly between {} and {}".format(*map(level, effect.jump)) if effect.jump else ""
    return f"{words} ({aside}){jump}" if aside else words + jump


def _with_changes(layout: Layout, pair: FactorEffect, clause: str | None) -> str:
    name, other = pair.factors[0], layout.factors[layout.axis(pair.factors[1])]

    def direction(change: Change) -> Shape:
        return Shape.RISES if change.end > change.start else Shape.FALLS

    def span(change: Change) -> str:
        return " to ".join(distinct([change.start, change.end]))

    def where(change: Change) -> str:
        return f"where {other.name} is {other.text(change.level)} ({span(change)})"

    strongest, *opposite = pair.changes
    if opposite or clause is None:
        but = "".join(f", but {direction(change)} {where(change)}" for change in opposite)
        own = layout.factors[layout.axis(name)]
        how = (
            f"with {name}"
            if own.is_number
            else f"from {name} " + " to ".join(map(own.text, own.levels))
        )
        return f"{direction(strongest)} {how} {where(strongest)}{but}"
    if pair.trend not in (Shape.RISES, Shape.FALLS):
        return f"{clause}, and most {where(strongest)}"
    ends = ("high", "low")
    if strongest.level in other.levels[1:-1]:  # the effect levels off before the last value
        ends = ("higher", "lower")
    end = ends[pair.trend == Shape.FALLS]
    return f"{clause}, and more where {other.name} is {end} ({span(strongest)} at {other.text(strongest.level)})"


def on_effect(layout: Layout, effect: FactorEffect) -> str:
    """Return a sentence on any single effect."""
    names = " and ".join(effect.factors)
    if len(effect.factors) == 2:
        return f"{names} {'interact' if effect.is_shown else 'have no clear interaction'}"
    if not effect.is_shown:
        return f"{names} has {_absence([effect])} on average"
    return f"{names} matters: {effect.metric} {clause_of(layout, effect)}"


def on_outcomes(sweep: Sweep, response: Response) -> str:
    """Give the two groups of runs at one point, and how their shares follow the strongest factor."""
    assert response.outcomes is not None
    layout, (cut, cell), finite = sweep.layout, response.outcomes, response.column.finite
    values = finite[layout.labels[cell]]
    low, high = distinct([float(np.median(values[own])) for own in (values <= cut, values > cut)])
    share = float((values > cut).mean())
    text = (
        f"{response.metric} has two outcomes, so a mean can describe no run: at {layout.settings(cell)}, "
        f"{percent(1 - share)} of runs give about {low} and {percent(share)} about {high}"
    )
    factor = layout.factors[sweep.axes(response)[0]]
    cells = zip(layout.labels, factor.values, strict=True)
    above = {level for label, level in cells if label in finite and (finite[label] > cut).any()}
    if not (layout.is_grid and factor.is_number) or len(finite) < len(set(layout.labels)):
        return text
    for side, none in (("up to", factor.levels), ("from", factor.levels[::-1])):
        if n := next(place for place, level in enumerate(none) if level in above):
            return f"{text}. No run exceeds {cut:,.12g} {side} {factor.name} {factor.text(none[n - 1])}"
    return text


def on_the_rest(sweep: Sweep, untold: Sequence[Response]) -> Iterator[str]:
    """Name or count the metrics that get no sentence of their own."""
    if found := [response for response in untold if response.has_finding]:
        factors = dict.fromkeys(name for r in found for e in r.shown for name in e.factors)
        names = some([response.metric for response in found])
        yield f"{names} also depend on {' or '.join(factors) if 0 < len(factors) < 4 else 'the factors'}"
    groups: dict[str, list[str]] = {}
    for each in (r for r in untold if not r.has_finding and r.constant is None):
        groups.setdefault(_absence(each.effects), []).append(each.metric)
    if groups:
        yield "; ".join(f"{words} on {some(names)}" for words, names in groups.items())
    if fixed := [r for r in untold if r.constant is not None and not r.has_finding]:
        yield f"the same in all runs: {some([f'{r.metric} = {r.constant:.6g}' for r in fixed])}"
    if sweep.not_analysed:
        yield f"not analysed: {some(sweep.not_analysed)}. To ask for one, run compare with --metric"


def on_fit(response: Response) -> Iterator[str]:
    """Say how far the regression on scattered points can be trusted."""
    if response.fit is not None:
        fit = percent(round(max(0.0, response.fit), 2))
        text = f"A regression explains {fit} of the variance between the points' {response.metric} (cross-validated)."
        yield text + " More samples or replicates may show more." * (response.fit < POOR_FIT)


def on_gaps(sweep: Sweep) -> Iterator[str]:
    """Say which runs and points are missing."""
    layout, column = sweep.layout, sweep.responses[0].column
    n_runs = sum(map(len, column.points.values()))
    lost = {label: [*own.values()].count(None) for label, own in column.points.items()}
    if n_lost := sum(lost.values()):
        where = _where(layout, [bool(lost[label]) for label in layout.labels])
        yield f"{n_lost:,} of {n_runs:,} runs failed, {where}. The answer is about the others"
    if any(late := [not column.points[label] for label in layout.labels]):
        yield f"there are no results yet {_where(layout, late)}"
    sizes = [len(column.finite.get(label, ())) for label in layout.labels]
    if layout.is_grid and 0 < sizes.count(1) < sum(size > 1 for size in sizes):
        where = _where(layout, [size == 1 for size in sizes])
        yield f"only one run has a result {where}. The table shows it, but the findings leave it out"
    if n := layout.n_holes:
        yield f"{n:,} of the {n + len(layout.labels):,} combinations {'was' if n == 1 else 'were'} not run"


def on_undefined(layout: Layout, response: Response) -> str:
    """Say which finished runs have no finite value of a metric, if any."""
    lacking, n_finite = response.n_undefined, sum(map(len, response.column.finite.values()))
    if not (n := sum(lacking.values())):
        return ""
    where = _where(layout, [bool(lacking[label]) for label in layout.labels])
    return f"{n:,} of {n + n_finite:,} runs {'has' if n == 1 else 'have'} no finite value, {where}"


def _where(layout: Layout, is_affected: Sequence[bool]) -> str:
    """Say what some cells have in common."""
    cells = np.flatnonzero(is_affected)
    if (n := len({layout.labels[cell] for cell in cells})) == 1:
        return f"at {layout.settings(cells[0]) if len(cells) == 1 else layout.labels[cells[0]]}"
    columns = zip(layout.factors, layout.codes[cells].T, strict=True)
    most = 0.75 if layout.is_grid else min(0.75, (0.01 / n) ** (1 / (n - 1)))  # no accident
    common = [text for f, codes in columns if (text := _range(f, sorted(set(codes)), most))]
    return f"at {n:,} points" + f" with {', '.join(common)}" * bool(common)


def _range(factor: Factor, codes: Sequence[int], most: float) -> str:
    """Name some values of a factor, if they span at most this share of all."""
    first, last = (factor.text(factor.levels[code]) for code in (codes[0], codes[-1]))
    if len(codes) == 1:
        return f"{factor.name} {first}"
    is_part = factor.is_number and codes[-1] - codes[0] + 1 <= most * len(factor.levels)
    return f"{factor.name} {first} to {last}" if is_part else ""
