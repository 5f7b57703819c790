"""What an edit has done to the results, point by point."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Sequence

from quorumlab.sim_core.analysis.comparison.answer import Answer, Statement
from quorumlab.sim_core.analysis.comparison.comparison import Comparison, most_significant
from quorumlab.sim_core.analysis.comparison.factors import points_of
from quorumlab.sim_core.analysis.comparison.formatting import (
    distinct,
    number_format,
    percent,
    probability,
    some,
)
from quorumlab.sim_core.analysis.comparison.pairing import LOST
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout, layout_of
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict
from quorumlab.sim_core.analysis.measurements import is_measured
from quorumlab.sim_core.analysis.records import RunRecord, meanings_of
from quorumlab.sim_core.analysis.regression import OTHER_UNITS, Regression, defined, is_worse
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.of_points import FEW_ROWS, MARKS
from quorumlab.sim_core.findings.point_words import PointWords
from quorumlab.sim_core.findings.tables import MAX_ROWS, ReportTable, Row
from quorumlab.sim_core.findings.terms import point_term, result_term
from quorumlab.sim_core.metrics.expressions import parse_expression
from quorumlab.sim_core.metrics.names import own_name
from quorumlab.sim_core.metrics.outcomes import as_subject
from quorumlab.sim_core.runs.run_row import State

MAX_METRICS = 4
LEADING = "leading changes"
"""Names the comparisons of the metric that leads the answer, among the `analyses`."""
UNSURE = {
    Verdict.UNTESTED: "differs from before {}, and cannot be tested",
    Verdict.INCOMPLETE: "differs from before {}, and missing values leave it inconclusive",
    Verdict.UNDEFINED: "cannot be compared {}",
    Verdict.TOO_FEW: "differs from before {}, but is inconclusive",
    Verdict.NO_DIFFERENCE: "shows no relevant difference from before {}",
}
Runs = Sequence[RunRecord]


def findings_of_changes(
    heading: str, found: Regression, before: Runs, after: Runs, alpha: float
) -> Findings:
    """Return a statement on each metric that has moved. If none has, the heading says it all."""
    found = found.of_outcomes
    by_metric: dict[str, list[Comparison]] = {}
    for each in found.comparisons:
        if (each.point, each.metric) in found.moved and each.verdict != Verdict.EQUAL:
            by_metric.setdefault(each.metric, []).append(each)
    shown = Counter(c.metric for c in (*found.comparisons, *found.overall) if c.is_finding)
    worse = {c.metric for c in (*found.comparisons, *found.overall) if is_worse(c)}
    ranked = sorted(by_metric, key=lambda m: (m not in worse, not shown[m], found.place_of(m)))
    statements = [s for m in ranked[:MAX_METRICS] for s in _of_metric(by_metric[m], found)]
    statements += _of_others(found, ranked, after)
    n_points = len({c.point for c in found.comparisons})
    gaps = list(_gaps(found, before, after))
    if not statements:
        scope = ""
        if n_points < len({run.label for run in after}):
            points = "points" if n_points > 1 else "point"
            scope = f" at the {n_points:,} {points} with results in both"
        heading += f". No metric has moved{scope}" if n_points else ". No metric can be compared"
    moved = [each for metric in ranked for each in by_metric[metric]]
    pairs = "Runs are paired by seed"
    if not all(each.found.is_paired for each in moved):
        pairs = "Points that share few seeds or none are compared as independent samples"
    legend = (
        f"{pairs}. ± is the {percent(1 - alpha)} margin, and p allows for all points and metrics."
    )
    is_many = len(moved) > FEW_ROWS
    layout = layout_of(points_of([*found.partners], after)) if is_many else None
    notes = (legend,) if moved else ()
    answer = Answer(heading, (*statements, *map(Statement, gaps)), notes, legend)
    return Findings(
        PointWords.of(after).in_answer(answer),
        analyses={LEADING: by_metric[ranked[0]]} if ranked else {},
        tables=[_table(moved, MAX_ROWS)] if moved else [],
        short_tables=[_table(moved, FEW_ROWS)] if moved else [],
        glance=_map(layout, found, ranked[0]) if layout and _is_plane(layout) else None,
    )


def _of_others(found: Regression, ranked: Sequence[str], runs: Runs) -> Iterator[Statement]:
    """Name the metrics that have no statement of their own. Times are left out, as they always move."""
    moved = {name for _, name in found.moved} - found.other_units.keys()
    shown = {c.metric for c in (*found.comparisons, *found.overall) if c.is_finding}
    groups = {
        "also changed": [name for name in ranked[MAX_METRICS:] if name in shown],
        "moved, but not clearly": [name for name in ranked[MAX_METRICS:] if name not in shown],
        "moved, and not tested": sorted(
            n for n in moved - {*ranked} if not is_measured(runs, n) and own_name(n) not in ranked
        ),
    }
    if ranked or any(groups.values()):
        groups["as before"] = [
            *dict.fromkeys(c.metric for c in found.comparisons if c.metric not in moved)
        ]
    parts = [f"{what}: {some(names)}" for what, names in groups.items() if names]
    if parts:
        yield Statement("; ".join(parts))


def _other_curves(found: Regression, before: Runs, after: Runs) -> list[str]:
    """Return the series that end as before, but have another peak or mean."""
    old = {(run.label, run.pairing, run.horizon): run.courses for run in before}
    names = {
        name
        for run in after
        for name, was in old.get(
            (found.partners.get(run.label, ""), run.pairing, run.horizon), {}
        ).items()
        if run.courses.get(name, was)[:2] != was[:2]
    }
    moved = {name for _, name in found.moved}
    return sorted(names - moved - {each.metric for each in found.outcomes if each.name in moved})


def _of_metric(moved: Sequence[Comparison], found: Regression) -> Iterator[Statement]:
    """Yield what is shown of a metric. If nothing is, say what is open."""
    metric = moved[0].metric
    subject = as_subject(moved[0].words or moved[0].metric)
    n_points = sum(c.metric == metric for c in found.comparisons)
    groups = {v: [c for c in moved if c.verdict == v] for v in (Verdict.WORSE, *MARKS, *UNSURE)}
    verdicts = [verdict for verdict in groups if verdict in MARKS and groups[verdict]]
    is_everywhere = sum(len(groups[verdict]) for verdict in verdicts) == len(moved)
    overall = [c for c in found.overall if c.metric == metric and not is_everywhere]
    for each in overall:
        lead = f"{subject} is {each.verdict}"
        text = f"{lead} than {_then(each)} on average over the points: {_figures(each)}"
        yield Statement(text, each.caution, lead, each.verdict, aside=_size(each))
    for verdict in verdicts:
        lead = f"{subject} is {verdict}"
        (where, largest) = _largest(groups[verdict], n_points)
        text = f"{lead} than {_then(largest)} {where}{_example(groups[verdict], largest)}"
        n_open = len(groups[Verdict.TOO_FEW])
        if n_open and verdict == verdicts[-1]:
            text += f". It is inconclusive at {n_open:,} more"
        yield Statement(text, largest.caution, lead, verdict, aside=_size(largest))
    for verdict in filter(groups.get, UNSURE):
        if verdict in (Verdict.TOO_FEW, Verdict.NO_DIFFERENCE) and (verdicts or overall):
            continue
        where, largest = _largest(groups[verdict], n_points)
        text = f"{subject} {UNSURE[verdict].format(where)}{_example(groups[verdict], largest)}"
        if verdict == Verdict.TOO_FEW:
            text = _inconclusive(groups[verdict], where, largest)
        yield Statement(text, largest.caution)
        verdicts.append(verdict)


def _then(each: Comparison) -> str:
    """Return `before`, or `in NAME` for a result of a scheduled study that has kept an older reference."""
    return each.baseline.removeprefix(f"{each.point} ")


def _inconclusive(group: Sequence[Comparison], where: str, largest: Comparison) -> str:
    """Say which way the points have moved, if they agree. A count of replicates needs a clear size."""
    ways = {"higher" if (c.found.difference or 0) > 0 else "lower" for c in group}
    text = UNSURE[Verdict.TOO_FEW].format(where)
    if len(ways) == 1 and all(c.found.difference for c in group):
        text = f"seems {ways.pop()} than before {where}, but that is inconclusive"
    is_vague = largest.replicates_to_settle is None and largest.found.sd
    advice = "add replicates to distinguish it from chance" if is_vague else largest.advice
    return (
        f"{as_subject(largest.words or largest.metric)} {text}{_example(group, largest)}; {advice}"
    )


def _largest(group: Sequence[Comparison], n_points: int) -> tuple[str, Comparison]:
    """Return where a verdict holds, and the largest of its changes."""
    largest = max(group, key=lambda each: abs(each.found.difference or 0.0))
    if len(group) == 1:
        return f"at {largest.point}", largest
    if len(group) < n_points:
        return f"at {len(group):,} of {n_points:,} points", largest
    return "at both points" if n_points == 2 else f"at all {n_points:,} points", largest


def _example(group: Sequence[Comparison], largest: Comparison) -> str:
    where = f"; most at {largest.point}" if len(group) > 1 else ""
    return f"{where}: {_figures(largest)}"


def _means(each: Comparison) -> list[str]:
    means = each.found.baseline_mean, each.found.mean
    return distinct([math.nan if mean is None else mean for mean in means])


def _evidence(each: Comparison) -> str:
    if each.is_fact:
        return "in every run"
    return "not tested" if each.p_adjusted is None else probability(each.p_adjusted)


def _size(each: Comparison) -> str:
    return f"{each.amount}, {_evidence(each)}"


def _figures(each: Comparison) -> str:
    was, now = _means(each)
    return f"from {was} to {now} {each.meaning.unit}".rstrip() + f" ({_size(each)})"


def _gaps(found: Regression, before: Runs, after: Runs) -> Iterator[str]:
    """Say what only one of the two has: results, points and metrics."""
    old = {(run.label, run.pairing): run.state for run in before}
    states = [(r, old.get((found.partners.get(r.label, ""), r.pairing))) for r in after]
    changed = {
        "now fail": [r.label for r, was in states if r.state in LOST and was == State.FINISHED],
        "no longer fail": [
            r.label for r, was in states if r.state == State.FINISHED and was in LOST
        ],
    }
    for what, labels in changed.items():
        if len(labels) == 1:
            yield f"1 run {what}s, at {some(labels)}"
        elif labels:
            yield f"{len(labels):,} runs {what}, at {some([*dict.fromkeys(labels)])}"
    curves = _other_curves(found, before, after)
    if curves:
        yield f"the curve of {some(curves)} has changed before its last step"
    if found.other_units:
        yield f"{OTHER_UNITS.lower()}: {', '.join(found.other_units.values())}"
    added = {*meanings_of(after).added}
    has = defined(after) - added
    kept = {*found.partners.values()}
    had = {name for name in defined(before) - added if name in has or not parse_expression(name)}
    if found.lost and not changed["now fail"] and had <= has:
        first, *others = found.lost
        yield f"{first}, and {len(others):,} more" if others else first
    alone = {
        "new points": [run.label for run in after if run.label not in found.partners],
        "points that are gone": [run.label for run in before if run.label not in kept],
        "new metrics": sorted(has - had) if had else [],
        "metrics that are gone": sorted(had - has) if has else [],
    }
    parts = [f"{k}: {some([*dict.fromkeys(names)])}" for k, names in alone.items() if names]
    if parts:
        yield "; ".join(parts)


def _table(moved: Sequence[Comparison], n_rows: int) -> ReportTable:
    rows = [
        Row(
            point_term(c.point),
            [result_term(c.metric), *_means(c), c.amount, _evidence(c), _word(c)],
            MARKS[c.verdict][1] if c.is_finding else "",
        )
        for c in most_significant(moved, n_rows)
    ]
    heads = "point", "metric", "before", "now", "change", "p", "verdict"
    note = ""
    if len(moved) > n_rows:
        note = f"the {n_rows} most significant of {len(moved):,}; use --csv or --json for all"
    return ReportTable("Changes", heads, rows, note, optional=("before", "p"))


def _word(each: Comparison) -> str:
    word = "inconclusive" if each.verdict == Verdict.TOO_FEW else str(each.verdict)
    return f"{word} (caution)" if each.caution and each.is_finding else word


def _is_plane(layout: Layout) -> bool:
    return layout.is_grid and len(layout.factors) == 2


def _map(layout: Layout, found: Regression, metric: str) -> ReportTable:
    """Return the changes of a metric over two factors."""
    axes = layout.down_and_across(0, 1)
    down, across = (layout.factors[k] for k in axes)
    own = {c.point: c for c in found.comparisons if c.metric == metric}
    form = number_format([0.0, *(c.found.difference or 0.0 for c in own.values())])
    values = [[math.nan] * len(across.levels) for _ in down.levels]
    texts = [["-"] * len(across.levels) for _ in down.levels]
    for label, (row, column) in zip(layout.labels, layout.codes[:, axes], strict=True):
        change = own[label].found.difference if label in own else None
        if change is not None:
            values[row][column] = change
            mark = "*" if own[label].is_finding else ""
            texts[row][column] = f"{mark}{change:+z{form}}"
    rows = [Row(down.text(v), texts[k], values=values[k]) for k, v in enumerate(down.levels)]
    title = f"Change of {metric}, with a column for each {across.name}"
    if any(each.is_finding for each in own.values()):
        title += " (* more than chance)"
    return ReportTable(title, [down.name, *map(across.text, across.levels)], rows)
