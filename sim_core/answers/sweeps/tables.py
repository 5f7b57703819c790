"""The tables of a sweep: its outcomes at a glance, and all effects."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence

import numpy as np

from quorumlab.sim_core.answers.names import Names
from quorumlab.sim_core.answers.sweeps.clauses import condition_in_words
from quorumlab.sim_core.answers.tables import ReportTable, Row
from quorumlab.sim_core.inference.pairing import mean_of
from quorumlab.sim_core.inference.sweeps.effect import (
    MAX_PANELS,
    Response,
    Sweep,
)
from quorumlab.sim_core.inference.sweeps.joining import conditions_of_block
from quorumlab.sim_core.inference.sweeps.lines import balanced_groups, varying_axes
from quorumlab.sim_core.results.means.intervals import Interval
from quorumlab.sim_core.text.formatting import (
    distinct,
    number_format,
    percent,
    plain,
    probability,
    some,
)

BAR = 24
BLOCKS = "▁▂▃▄▅▆▇█"
MAX_WITH_MARGINS = 3
MAX_FACTORS = 8
PARTLY = "~"


def glance_at(sweep: Sweep, intervals: Mapping[str, Mapping[str, Interval]]) -> ReportTable:
    """Return a table of the outcomes over one factor, or of the leading outcome over several.

    `intervals` holds the points' intervals. If it is empty, no margins of error are shown.
    """
    first = sweep.lead
    layout = sweep.layout
    if not layout.is_grid:
        return _over_each_factor(sweep, first)
    if len(layout.factors) > 2 and not layout.is_one_block:
        return _along_lines(sweep, first)
    table = _curve(sweep, intervals) if len(layout.factors) == 1 else _map(sweep, first)
    if any(PARTLY in cell for row in table.rows for cell in row.cells):
        return table._replace(title=f"{table.title} ({PARTLY} some values are missing)")
    return table


def _means(
    response: Response, groups: Sequence[Sequence[str]], size: int = 1
) -> tuple[list[float], list[str]]:
    """Return the mean of each group of points as a number and as text. A full group has `size` points."""
    points = response.column.points
    infinities = {
        label: points[label].array[np.isinf(points[label].array)].tolist()
        for group in groups
        for label in group
    }
    finite = {
        label: values
        for label, values in response.column.finite.items()
        if not infinities.get(label)
    }
    known = ([mean_of(finite[label]) for label in group if label in finite] for group in groups)
    means = [mean_of(np.array(point_means)) if point_means else math.nan for point_means in known]
    form = number_format(means)
    texts = []
    for mean, group in zip(means, groups, strict=True):
        limits = [value for label in group for value in infinities[label]]
        if limits:
            texts.append(str(sum(limits)))
        elif math.isnan(mean):
            outcomes = {str(value) for label in group for value in points[label].values()}
            texts.append("failed" if "None" in outcomes else min(outcomes, default="-"))
        else:
            n_whole = sum(
                len(finite[label]) == len(points[label]) for label in group if label in finite
            )
            mark = PARTLY if n_whole < size else ""
            texts.append(f"{mark}{mean:z{form}}")
    return means, texts


def _curve(sweep: Sweep, intervals: Mapping[str, Mapping[str, Interval]]) -> ReportTable:
    """Return a row for each value of the only factor, and a column for each outcome."""
    (factor,) = sweep.layout.factors
    shown = sweep.shown
    if len(shown) > MAX_PANELS:  # panels with several entries
        kept = {
            response.metric
            for response in sorted(shown, key=lambda response: not response.shown)[:MAX_PANELS]
        }
        shown = [response for response in shown if response.metric in kept]
    labels = [sweep.layout.labels[cell] for cell in np.argsort(sweep.layout.codes[:, 0])]
    groups = [[label] for label in labels]
    columns = list[tuple[str, list[str]]]()
    for response in shown:
        means, texts = _means(response, groups)
        columns.append((response.metric, texts))
        if len(shown) <= MAX_WITH_MARGINS:
            columns += _beside(response, labels, means, intervals)
        # Bars have no axis, so they start at 0. They are for the first outcome alone.
        least = min((mean for mean in means if not math.isnan(mean)), default=-math.inf)
        if response is shown[0] and len(shown) <= MAX_WITH_MARGINS and least >= 0:
            columns.append(("", [_bar(mean, np.nanmax(means)) for mean in means]))
    heads, cells = zip(*columns, strict=True)
    rows = [
        Row(factor.text(level), row_cells, values=[mean])
        for level, mean, *row_cells in zip(
            factor.levels, _means(sweep.lead, groups)[0], *cells, strict=True
        )
    ]
    title = "Means, ± their 95 % margin of error" if "±" in heads else "Means"
    optional = ["", *(response.metric for response in reversed(shown[MAX_WITH_MARGINS:])), "±"]
    return ReportTable(title, [factor.short_name, *heads], rows, optional=optional)


def _beside(
    response: Response,
    labels: Sequence[str],
    means: Sequence[float],
    intervals: Mapping[str, Mapping[str, Interval]],
) -> list[tuple[str, list[str]]]:
    """Return the column that says how far runs lie from their mean, if they do."""
    column = response.column
    finite = response.column.finite
    if response.groups is not None:
        cut = response.groups.cut
        shares = [
            percent(float((finite[label] > cut).mean())) if label in finite else "-"
            for label in labels
        ]
        return [(f"runs above {cut:,.12g}", shares)]
    margins = [
        intervals[label][response.metric].half_width if intervals else None for label in labels
    ]
    if (
        max(filter(None, margins), default=0) <= 1e-9 * response.size
        or column.is_binary
        or column.are_copies
    ):
        return []
    form = number_format(means)
    largest = max(filter(None, margins))
    if not f"{largest:{form}}".strip("0.,"):  # the means have too few digits to show it
        form = ".1g"
    return [("±", ["-" if margin is None else f"{margin:{form}}" for margin in margins])]


def _bar(mean: float, largest: float) -> str:
    length = 0 if math.isnan(mean) else round(BAR * _part(mean, 0.0, largest))
    return ("█" * length or ("" if math.isnan(mean) else "▏")).ljust(BAR)


def _map(sweep: Sweep, first: Response) -> ReportTable:
    layout = sweep.layout
    (strongest, second, *hidden) = sweep.axes(first)
    row, column = layout.down_and_across(strongest, second)
    down = layout.factors[row]
    across = layout.factors[column]
    others = [layout.factors[axis] for axis in hidden]
    width = len(across.levels)
    groups: list[list[str]] = [[] for _ in range(len(down.levels) * width)]
    for label, codes in zip(layout.labels, layout.codes, strict=True):
        groups[codes[row] * width + codes[column]].append(label)
    means, texts = _means(first, groups, math.prod(len(other.levels) for other in others))
    rows = [
        Row(down.text(level), texts[start : start + width], values=means[start : start + width])
        for level, start in zip(down.levels, range(0, len(groups), width), strict=True)
    ]
    over = f" over all {some([other.short_name for other in others])}" if others else ""
    name = f"Means of {first.column.words}" if first.column.is_derived else f"Mean {first.metric}"
    if first.column.is_derived and others:
        over = f", and{over}"
    title = f"{name}{over}, with a column for each {across.short_name}"
    # A point that two parts share has a cell in each of them, and needs no explanation.
    cells = Counter(zip(layout.labels, layout.parts or layout.labels, strict=True))
    if repeated := list(dict.fromkeys(label for (label, _), count in cells.items() if count > 1)):
        title += (
            f". The mean of {some(repeated)} is repeated for each value of a setting that it lacks"
        )
    return ReportTable(title, [down.short_name, *map(across.text, across.levels)], rows)


def _along_lines(sweep: Sweep, first: Response) -> ReportTable:
    """Return a row for each group of lines that may be averaged, with the means at its two ends."""
    surface = first.surface
    are_numbers = [factor.is_number for factor in sweep.layout.factors]
    curves = [
        curve
        for axis in sweep.axes(first)
        if surface is not None
        for cells in balanced_groups(surface.codes, axis, are_numbers)
        if (curve := surface.curve(axis, np.isin(np.arange(len(surface.codes)), cells)))
    ]
    means = [(curve.means.values * curve.surface.scale).tolist() for curve in curves]
    all_means = [value for curve_means in means for value in curve_means]
    form = number_format(all_means)
    rows = []
    for curve, values in list(zip(curves, means, strict=True))[: 2 * MAX_FACTORS]:
        codes = curve.surface.codes
        factors = sweep.layout.factors
        others = [
            codes[other.cells]
            for other in curves
            if other.axis == curve.axis and other is not curve
        ]
        conditions = (
            conditions_of_block(factors, codes[curve.cells], others, curve.axis) if others else []
        )
        where = " and ".join(
            condition_in_words(sweep.layout, condition) for condition in conditions
        )
        line = "".join(
            BLOCKS[round(7 * _part(value, min(all_means), max(all_means)))] for value in values
        )
        ends = [
            f"{values[end]:z{form}} at {curve.factor.text(curve.levels[end])}" for end in (0, -1)
        ]
        name = f"{curve.factor.short_name}, where {where}" if where else curve.factor.short_name
        averaged = [
            factors[axis].short_name
            for axis in varying_axes(codes[curve.cells])
            if axis != curve.axis
        ]
        if averaged:
            name += f" (mean over {some(averaged)})"
        rows.append(Row(name, [ends[0], line[:BAR], ends[1]]))
    some_only = f" (the first {len(rows)} of {len(curves)})" if len(rows) < len(curves) else ""
    title = f"Means of {first.column.words} along each factor{some_only}"
    return ReportTable(title, ("factor", "from", "", "to"), rows)


def _over_each_factor(sweep: Sweep, first: Response) -> ReportTable:
    main_effects = sorted(
        (effect for effect in first.effects if effect.means), key=lambda effect: -effect.share
    )
    all_means = [mean.value for effect in main_effects for mean in effect.means]
    rows = []
    for effect in main_effects[:MAX_FACTORS]:
        factor = sweep.layout.factors[sweep.layout.axis(effect.factors[0])]
        values = [mean.value for mean in effect.means]
        line = "".join(
            BLOCKS[round(7 * _part(value, min(all_means), max(all_means)))] for value in values
        )
        ends = map(
            plain if factor.is_number else factor.text, (factor.levels[0], factor.levels[-1])
        )
        span = " to ".join(distinct([min(values), max(values)]))
        share = percent(round(effect.share, 2))
        rows.append(Row(factor.short_name, [next(ends), line[:BAR], next(ends), span, share]))
    some_only = (
        f" (the strongest {len(rows)} of {len(main_effects)})"
        if len(rows) < len(main_effects)
        else ""
    )
    heads = "factor", "from", "", "to", first.metric, "share of the variance"
    return ReportTable(f"Mean {first.metric} over each factor by itself{some_only}", heads, rows)


def _part(value: float, low: float, high: float) -> float:
    return float((value / 2 - low / 2) / (high / 2 - low / 2)) if high > low else 0.0


def effects_table(sweep: Sweep, names: Names) -> ReportTable:
    """Return the effect of each factor on each metric that varies, and the interactions that are shown."""
    rows = [
        Row(
            names.result(effect.metric),
            [
                " × ".join(
                    names.factor(name, sweep.layout.short_name(name)) for name in effect.factors
                ),
                percent(round(effect.share, 3)),
                "not tested" if effect.p_holm is None else probability(effect.p_holm),
                f"{effect.shape} (caution)" if effect.cautions else str(effect.shape),
            ],
            "other" if effect.is_shown else "",
        )
        for response in sweep.responses
        for effect in response.effects
        if response.constant is None and (effect.is_shown or len(effect.factors) == 1)
    ]
    note = "share: of the variance of the runs. The smaller p is, the less plausible it is that chance alone explains an effect; p is corrected for all other tests of effects"
    return ReportTable(
        "Effects of the factors", ("metric", "factors", "share", "p", "shape"), rows, note
    )
