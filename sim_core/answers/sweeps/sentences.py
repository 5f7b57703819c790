"""Put the findings of a sweep into words. `inference/sweeps` decides which claims are supported."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from quorumlab.sim_core.answers.names import Names
from quorumlab.sim_core.answers.statements import (
    Clause,
    Clauses,
    followed,
    preceded,
    separated,
    text_of,
)
from quorumlab.sim_core.answers.sweeps.clauses import (
    clause_of_claims,
    clause_of_effect,
    clause_of_extreme,
    example_of_pair,
)
from quorumlab.sim_core.inference.factors import Factor
from quorumlab.sim_core.inference.pairing import mean_of
from quorumlab.sim_core.inference.sweeps.curve_claims import Description
from quorumlab.sim_core.inference.sweeps.effect import FactorEffect, Response, Sweep
from quorumlab.sim_core.inference.sweeps.layout import Layout
from quorumlab.sim_core.inference.sweeps.slices import claims_on, description_of
from quorumlab.sim_core.results.courses import Pattern
from quorumlab.sim_core.settings.metrics.outcomes import SETTING, as_subject
from quorumlab.sim_core.text.formatting import (
    distinct,
    first_few,
    percent,
    plain,
    probability,
    some,
)
from quorumlab.sim_core.text.messages import joined

MAX_CLAUSES = 3
NOTABLE = 0.01
"""A sentence leaves out interactions with a smaller share of the variance."""
POOR_FIT = 0.5
NEAR = 4
"""An effect is nearly a finding if its p-value is below this multiple of the significance level."""


def on_response(
    sweep: Sweep, response: Response, when: str = "", *, is_brief: bool = False
) -> Clauses:
    """Describe how an outcome with findings depends on each factor.

    Args:
        sweep: The analysed sweep.
        response: The effects on the outcome.
        when: The words that follow the name of the outcome.
        is_brief: Whether to leave out how curves of the same shape differ.
    """
    layout = sweep.layout
    pairs = [effect for effect in response.shown if len(effect.factors) == 2]
    if layout.is_grid:
        description = description_of(sweep, response)
        clauses = _of_grid(layout, response, description, is_brief=is_brief)
        pairs = [pair for pair in pairs if not description.explains(pair)]
    else:
        description = Description({}, None)
        clauses = _of_sample(layout, response)
    remarks = []
    remaining_names = list(map(layout.short_name, clauses))[MAX_CLAUSES:]
    if remaining_names:
        remarks.append(f"depends less on {some(remaining_names)}")
    named = {*clauses}.union(
        *(claim.partners for own in description.claims.values() for claim in own)
    )
    unnamed = {effect.factors[0] for effect in response.shown if len(effect.factors) == 1} - named
    pairs = [
        pair for pair in pairs if pair.share >= NOTABLE or not clauses or unnamed & {*pair.factors}
    ]
    if pairs:
        example = "" if pairs[0].factors[0] in clauses else example_of_pair(response, pairs[0])
        remarks.append(_on_pairs(layout, pairs, example, is_first=not clauses))
    if description.extreme is not None:
        remarks.insert(
            len(remarks) - bool(pairs and clauses), clause_of_extreme(layout, description.extreme)
        )
    if clauses or remarks:
        remarks += _on_other_factors(layout, response)
    else:
        remarks.append(_without_effects(response))
    groups = [*list(clauses.values())[:MAX_CLAUSES], *((Clause(remark),) for remark in remarks)]
    sentence = preceded(f"{as_subject(response.column.words)}{when}", separated(groups, ";"))
    if response.limit is None:
        return sentence
    return followed(sentence, f". {response.limit:,} is the limit of steps")


def _of_grid(
    layout: Layout, response: Response, description: Description, *, is_brief: bool
) -> dict[str, Clauses]:
    clauses = {}
    for name, claims in description.claims.items():
        effect = response.effects[layout.axis(name)]
        reported = [replace(claim, strongest=None) for claim in claims] if is_brief else claims
        clauses[name] = clause_of_claims(layout, reported, is_small=effect.is_small)
        if effect.unconfirmed:
            clauses[name] = _unconfirmed(clauses[name])
    return clauses


def _unconfirmed(clauses: Clauses) -> Clauses:
    *others, last = clauses
    return *others, last._replace(words=f"{last.words}, unconfirmed")


def _of_sample(layout: Layout, response: Response) -> dict[str, Clauses]:
    main_effects = [effect for effect in response.shown if len(effect.factors) == 1]
    clauses = {
        effect.factors[0]: clause_of_effect(layout, response, effect) for effect in main_effects
    }
    for effect in response.unconfirmed:
        clauses[effect.factors[0]] = _unconfirmed(clause_of_effect(layout, response, effect))
    return clauses


def _on_pairs(
    layout: Layout, pairs: Sequence[FactorEffect], example: str, *, is_first: bool
) -> str:
    both = "{} and {}".format(*map(layout.short_name, pairs[0].factors))
    text = f"depends on {both} together" if is_first else f"{both} interact"
    if not layout.is_grid:
        text += f" ({percent(round(pairs[0].share, 2))})"
    elif example:
        text += f" ({example})"
    n_more = len(pairs) - 1
    if n_more:
        noun = "pair" if n_more == 1 else "pairs"
        text += f", and {n_more} more {noun}"
    return text


def _without_effects(response: Response) -> str:
    if response.constant is not None:
        return f"is {plain(response.constant)}"
    if not any(effect.is_estimable for effect in response.effects):
        return f"has {absence_in_words(response.effects)}"
    return "shows no clear effect"


def _on_other_factors(layout: Layout, response: Response) -> Iterator[str]:
    involved = {
        name for effect in (*response.shown, *response.unconfirmed) for name in effect.factors
    }
    others: dict[str, list[str]] = {}
    for effect in response.effects:
        if len(effect.factors) == 1 and effect.factors[0] not in involved:
            name = layout.short_name(effect.factors[0])
            others.setdefault(absence_in_words([effect]), []).append(name)
    return (f"{words} of {some(names)}" for words, names in others.items())


def absence_in_words(effects: Sequence[FactorEffect]) -> str:
    """Describe how firmly some effects that are not findings have been ruled out."""
    if not any(effect.is_estimable for effect in effects):
        return "too few points to show an effect"
    if all(effect.is_zero for effect in effects):
        return "no effect"
    is_small = all(effect.is_small for effect in effects if len(effect.factors) == 1)
    return "no relevant effect" if is_small else "no clear effect"


def on_effect(sweep: Sweep, effect: FactorEffect) -> str:
    """Return a sentence on any single effect."""
    layout = sweep.layout
    names = " and ".join(map(layout.short_name, effect.factors))
    if len(effect.factors) == 2:
        return f"{names} interact" if effect.is_shown else f"{names} have no clear interaction"
    if not effect.is_shown:
        return f"{names} has {absence_in_words([effect])} on average"
    response = next(candidate for candidate in sweep.responses if candidate.metric == effect.metric)
    if layout.is_grid:
        claims = claims_on(response, layout.axis(effect.factors[0]))
        if not claims:
            return f"{names} matters: its effect on {effect.metric} depends on other factors"
        clause = clause_of_claims(layout, claims, is_small=effect.is_small)
    else:
        clause = clause_of_effect(layout, response, effect)
    return f"{names} matters: {effect.metric} {text_of(clause)}"


def on_groups(sweep: Sweep, response: Response) -> str:
    """Describe the two groups at one point, and how their shares follow the strongest factor."""
    assert response.groups is not None
    layout = sweep.layout
    (cut, cell) = response.groups
    finite = response.column.finite
    values = finite[layout.labels[cell]]
    low, high = distinct(
        [float(np.median(values[in_group])) for in_group in (values <= cut, values > cut)]
    )
    share = float((values > cut).mean())
    text = (
        f"{as_subject(response.column.words)} has two outcomes, so a mean can describe no run: at {layout.settings(cell)}, "
        f"{percent(1 - share)} of runs give about {low} and {percent(share)} about {high}"
    )
    factor = layout.factors[sweep.axes(response)[0]]
    cells = zip(layout.labels, factor.values, strict=True)
    above = {level for label, level in cells if label in finite and (finite[label] > cut).any()}
    if not (layout.is_grid and factor.is_number) or len(finite) < len(set(layout.labels)):
        return text
    for side, levels in (("up to", factor.levels), ("from", factor.levels[::-1])):
        n_below = next(place for place, level in enumerate(levels) if level in above)
        if n_below:
            preposition = side if n_below > 1 else "at"
            where = f"{preposition} {factor.short_name} {factor.text(levels[n_below - 1])}"
            return f"{text}. No run exceeds {cut:,.12g} {where}"
    return text


def _on_other_findings(responses: Sequence[Response]) -> Iterator[str]:
    """Name the metrics that show no effect, but lack values or split into two groups of runs."""
    others = [response for response in responses if not (response.shown or response.unconfirmed)]
    lacking = [response.metric for response in others if response.has_sentence]
    if lacking:
        yield f"some runs have no finite value of {some(lacking)}"
    split = [response.metric for response in others if response.groups is not None]
    if split:
        yield f"the runs split into two groups in {some(split)}"


def on_the_rest(
    sweep: Sweep, untold: Sequence[Response], *, is_first: bool = False
) -> Iterator[str]:
    """Name or count the metrics that get no sentence. `is_first` is true if none has got one."""
    copies = [response for response in untold if response.repeats]
    untold = [response for response in untold if not response.repeats]
    with_effects = [response for response in untold if response.shown or response.unconfirmed]
    if with_effects:
        involved = (
            name
            for response in with_effects
            for effect in response.shown
            for name in effect.factors
        )
        factors = dict.fromkeys(map(sweep.layout.short_name, involved))
        names = some([response.metric for response in with_effects])
        verb = "depends" if len(with_effects) == 1 else "depend"
        causes = " or ".join(factors) if 0 < len(factors) < 4 else "the factors"
        yield f"{names}{'' if is_first else ' also'} {verb} on {causes}"
    yield from _on_other_findings(untold)
    groups: dict[str, list[str]] = {}
    for response in (
        response for response in untold if not response.has_finding and response.constant is None
    ):
        groups.setdefault(absence_in_words(response.effects), []).append(response.metric)
    if groups:
        yield "; ".join(f"{words} on {some(names)}" for words, names in groups.items())
    reported_copies = [response for response in copies if not response.column.is_derived]
    echoes = [response.metric for response in reported_copies if response.repeats == SETTING]
    if echoes:
        predicate = "repeats a setting" if len(echoes) == 1 else "repeat settings"
        yield f"{some(echoes)} only {predicate}"
    equal = [
        f"{response.metric} equals {response.repeats}"
        for response in reported_copies
        if response.repeats != SETTING
    ]
    if equal:
        yield "; ".join(equal[:2])
    fixed = [
        response
        for response in untold
        if response.constant is not None and not response.has_finding
    ]
    if fixed:
        yield f"the same in all runs: {some(list(map(_constant, fixed)))}"
    if sweep.not_analysed:
        yield f"not analysed: {some(sweep.not_analysed)}. To ask for one, run compare with --metric"


def _constant(response: Response) -> str:
    courses = (
        course
        for point_courses in response.column.courses.values()
        for course in point_courses.values()
    )
    has_changed = any(course.pattern != Pattern.CONSTANT for course in courses)
    text = f"{response.metric} = {response.constant:.6g}"
    return f"{text} at the end" if has_changed else text


def on_nearest(sweep: Sweep) -> Iterator[str]:
    """Name the effect that is nearest to a finding, as a hint of what more runs may show."""
    tested = [
        (effect.p_holm, response, effect)
        for response in sweep.responses
        for effect in response.effects
        if effect.p_holm is not None
    ]
    for p, response, effect in sorted(tested, key=lambda test: test[0])[:1]:
        if response.column.alpha <= p < NEAR * response.column.alpha:
            factors = " and ".join(map(sweep.layout.short_name, effect.factors))
            yield (
                f"The effect of {factors} on {response.metric} comes nearest to a finding "
                f"({probability(p)}, allowing for the other tests)."
            )


def on_fit(response: Response) -> Iterator[str]:
    """Say how far the regression on scattered points can be trusted."""
    if response.fit is not None:
        fit = percent(round(max(0.0, response.fit), 2))
        text = f"A regression explains {fit} of the variance between the points' {response.metric} (cross-validated)."
        if response.fit < POOR_FIT:
            text += " More samples or replicates may show more."
        yield text


def on_gaps(sweep: Sweep, names: Names) -> Iterator[str]:
    """Say which of the planned runs and points are missing."""
    layout = sweep.layout
    column = sweep.lead.column
    n_runs = sum(map(len, column.points.values()))
    lost = {label: runs.n_lost for label, runs in column.points.items()}
    n_lost = sum(lost.values())
    if n_lost:
        where = _where(layout, [bool(lost[label]) for label in layout.labels], names)
        yield (
            f"{n_lost:,} of {n_runs:,} {names.runs} failed, {where}. Only observed(NAME) has a "
            "mean there"
        )
    late = [not column.points[label] for label in layout.labels]
    if any(late):
        yield f"there are no results yet {_where(layout, late, names)}"
    sizes = [len(column.finite.get(label, ())) for label in layout.labels]
    if layout.is_grid and 0 < sizes.count(1) < sum(size > 1 for size in sizes):
        where = _where(layout, [size == 1 for size in sizes], names)
        yield f"only one run has a result {where}. The table shows it, but the findings leave it out"


def on_lone_points(sweep: Sweep, names: Names) -> Iterator[str]:
    """Report the leading outcome at points that no claim about a factor uses, such as a control."""
    layout = sweep.layout
    column = sweep.lead.column
    cells = layout.cells_on_no_line if layout.is_grid else []
    labels = dict.fromkeys([*layout.controls, *(layout.labels[cell] for cell in cells)])
    means = {
        label: plain(mean_of(column.finite[label])) for label in labels if label in column.finite
    }
    if means:
        n_named = len(first_few([f"{mean} at {label}" for label, mean in means.items()]))
        located = (names.in_list(label, f"{mean} at ") for label, mean in means.items())
        subject = "that point, which differs" if len(means) == 1 else "those points, which differ"
        yield (
            f"{as_subject(column.words)} is {joined(located, limit=n_named)}. The claims about factors leave out "
            f"{subject} from all others in several factors"
        )


def on_undefined(layout: Layout, response: Response, names: Names) -> str:
    """Say where finished runs have no finite value of a metric, and how many a mean leaves out."""
    column = response.column
    lacking = response.n_undefined
    n_lacking = sum(lacking.values())
    if not n_lacking:
        return ""
    where = _where(layout, [bool(lacking[label]) for label in layout.labels], names)
    if all(label in column.withheld for label, count in lacking.items() if count):
        return f"it has no mean {where}"
    verb = "has" if n_lacking == 1 else "have"
    n_finished = sum(len(runs) - runs.n_lost for runs in column.points.values())
    return f"{n_lacking:,} of {n_finished:,} {names.runs} {verb} no finite value, {where}"


def _where(layout: Layout, is_affected: Sequence[bool], names: Names) -> str:
    """Describe the settings that the affected cells have in common."""
    cells = np.flatnonzero(is_affected)
    n_points = len({layout.labels[cell] for cell in cells})
    if n_points == 1:
        point = (
            layout.settings(cells[0]) if len(cells) == 1 else names.mention(layout.labels[cells[0]])
        )
        return f"at {point}"
    columns = zip(layout.factors, layout.codes[cells].T, strict=True)
    # Scattered points share a range only if chance would rarely put all of them so close together.
    max_share = 0.75 if layout.is_grid else min(0.75, (0.01 / n_points) ** (1 / (n_points - 1)))
    common = [
        text for factor, codes in columns if (text := _range(factor, sorted(set(codes)), max_share))
    ]
    if not common:
        return f"at {n_points:,} points"
    return f"at {n_points:,} points with {', '.join(common)}"


def _range(factor: Factor, codes: Sequence[int], max_share: float) -> str:
    """Name some values of a factor, if they span at most `max_share` of its levels."""
    first, last = (factor.text(factor.levels[code]) for code in (codes[0], codes[-1]))
    if len(codes) == 1:
        return f"{factor.short_name} {first}"
    is_part = factor.is_number and codes[-1] - codes[0] + 1 <= max_share * len(factor.levels)
    return f"{factor.short_name} {first} to {last}" if is_part else ""
