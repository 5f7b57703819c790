"""Choose which results of a `Report` get a sentence, and put the most important first.

A report can hold thousands of comparisons, and a reader takes in a few sentences. `answer_of` makes
that choice once. Every output shows its `Answer`, so no two outputs can disagree. There are three
kinds of answer:

- A single point gets the mean of each outcome.
- A sweep gets a sentence on how each outcome depends on the factors (`sweep_answer.py`).
- Otherwise the rankings come first, and then the clearest differences from the baseline. Only a
  trade-off with prices, which the user has asked for, goes before the rankings.

What gets no sentence is counted, so that silence never passes for "no difference". For example, with
eleven findings and a limit of eight, the eight with the smallest p-values get a sentence, and "and 3
more differences" follows. A last line counts the other comparisons by their verdicts.

The results word themselves (`Comparison.wording`, `Ranking.wording`), and `statements.py` joins
them with their cautions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from quorumlab.sim_core.analysis.comparison.cautions import FEW_RUNS, MEASURED_ONCE, unseen_outcome
from quorumlab.sim_core.analysis.comparison.claims import (
    ONLY_IF_EXACT,
    Claim,
)
from quorumlab.sim_core.analysis.comparison.comparison import Comparison, most_significant
from quorumlab.sim_core.analysis.comparison.differences import EXACT, SignificanceTest
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.formatting import percent, some
from quorumlab.sim_core.analysis.comparison.further import on_curves, on_inputs, on_ranges
from quorumlab.sim_core.analysis.comparison.ranking import MIN_POINTS, Ranking
from quorumlab.sim_core.analysis.comparison.statements import (
    CAUTION,
    Answer,
    Statement,
    of_ranking,
    of_tornados,
    of_tradeoff,
    on_last_values,
    said_once,
    stated,
)
from quorumlab.sim_core.analysis.comparison.sweep_answer import answer_of_sweep, of_response
from quorumlab.sim_core.analysis.comparison.sweeps import sentences
from quorumlab.sim_core.analysis.comparison.verdicts import EXPLAINED, Verdict
from quorumlab.sim_core.analysis.intervals import Interval, in_words, mean_and_range
from quorumlab.sim_core.metrics.meanings import Direction
from quorumlab.sim_core.metrics.outcomes import as_subject

__all__ = ["CAUTION", "FEW_RUNS", "Answer", "Statement", "answer_of"]

MAX_FINDINGS = 8
MAX_OTHERS = 3
MAX_RANKINGS = 3
COUNTED = {
    Verdict.NO_DIFFERENCE: "with no relevant difference",
    Verdict.TOO_FEW: "inconclusive (too few replicates)",
    Verdict.INCOMPLETE: "inconclusive (too many missing runs)",
    Verdict.EQUAL: "equal in every replicate",
    Verdict.UNTESTED: "not tested (identical replicates)",
    Verdict.UNDEFINED: "undefined",
}


def answer_of(report: Report, limit: int = MAX_FINDINGS) -> Answer:
    """Return the answer, with at most `limit` differences from the baseline."""
    report = report.of_outcomes
    step = " at the last step" if report.is_at_last_step else ""
    further = list(map(stated, [*on_curves(report), *on_inputs(report)]))
    if report.means:
        means = said_once(_of_one_point(report))
        legend = "There is only one point. ± gives the 95 % confidence interval of its mean."
        notes = *(tuple(on_ranges(report)) or (legend,)), *on_last_values(report)
        return Answer(f"{report.baseline}{step}", (*means, *further), notes)
    if report.is_sweep and report.sweep is not None:
        # No effect of a factor says how it moves the difference between two scenarios.
        of_scenarios = [each for each in report.tornados if each.subject != each.metric]
        return answer_of_sweep(report, report.sweep, [*of_tornados(of_scenarios[:limit]), *further])
    rest = report.beside_rankings.comparisons
    told = [c for c in rest if _is_told(c)]
    findings = most_significant(told, limit)
    # An uncertain comparison may get a sentence with its chances, but it has found no difference.
    differences = [c for c in told if c.verdict != Verdict.UNCERTAIN]
    leading, more = _leading_rankings(report)
    tradeoff = of_tradeoff(report.tradeoff) if report.tradeoff else []
    is_priced = report.tradeoff is not None and report.tradeoff.is_priced
    statements = of_tornados(report.tornados[:limit])
    statements += tradeoff if is_priced else []
    statements += [*map(of_ranking, leading), *more, *([] if is_priced else tradeoff)]
    statements += _other_metrics(report, differences)
    sweep = report.sweep
    if sweep is not None and len(sweep.layout.factors) > 1:
        ranked = [r for r in sweep.responses if r.metric in [*report.best][:1] and r.shown]
        statements += [of_response(sweep, r, sentences.on_response(sweep, r)) for r in ranked]
    statements += map(_of_comparison, _by_metric(findings, report))
    is_part = len(rest) < len(report.comparisons)
    untold = [c for c in told if c not in findings]
    if untold:
        statements.append(Statement(f"and {_counted(untold)}{_scope(untold, is_part=is_part)}"))
    statements += _without_finding(rest, has_rankings=bool(leading), is_part=is_part)
    statements += further
    heading = "Which point is best?" if leading else f"Compared with {report.baseline}{step}"
    return Answer(
        heading, tuple(said_once(statements)), tuple(_notes(report, rest)), _legend(report, rest)
    )


def _is_told(comparison: Comparison) -> bool:
    is_open = comparison.verdict == Verdict.UNCERTAIN or ONLY_IF_EXACT in comparison.cautions
    return comparison.is_finding or is_open


def _counted(untold: Sequence[Comparison]) -> str:
    """Count what had no room, as in "4 more differences and 8 more uncertain comparisons"."""
    n_uncertain = sum(c.verdict == Verdict.UNCERTAIN for c in untold)
    counts = {"difference": len(untold) - n_uncertain, "uncertain comparison": n_uncertain}
    return " and ".join(
        f"{n:,} more {noun}{'s' if n > 1 else ''}" for noun, n in counts.items() if n
    )


def _mean(metric: str, found: Interval, unit: str) -> Claim:
    if found.mean is None:
        return Claim(f"{metric} has no value")
    if found.n == 1:
        return Claim(f"{metric} is {in_words(found)} in its only {unit}, which gives no interval")
    low = found.range_low
    high = found.range_high
    if low is not None and high is not None and low != high:
        mean, ends = mean_and_range(found.mean, low, high, found.half_width)
        return Claim(f"{metric} is {mean} on average", aside=f"95 % range {ends or mean}")
    if found.ci_low == found.ci_high:
        return Claim(f"{metric} is {found.mean:,.6g} in all {found.n:,} {unit}s")
    return Claim(f"{metric} is {in_words(found)} on average, in {found.n:,} {unit}s")


def _of_one_point(report: Report) -> Iterator[Statement]:
    for metric, found in report.means.items():
        column = report.outcomes[metric]
        unit = "measurement" if metric in report.batched else "run"
        when = "" if report.is_at_last_step else column.when
        claim = _mean(as_subject(column.words) + when, found, unit)
        yield stated(claim, column.reading_cautions(report.baseline))


def _leading_rankings(report: Report) -> tuple[list[Ranking], list[Statement]]:
    """Return the few rankings that get a sentence, and lines that name the other metrics."""
    if report.uncertainty is not None and report.n_points < MIN_POINTS:
        return [], []  # the comparison of the two says the same
    if len(report.rankings) <= MAX_RANKINGS:
        return list(report.rankings), []
    first, *rest = report.rankings
    telling = [first, *(r for r in rest if len(r.best) < len(r.standings))]
    groups = {
        "some points are also ruled out by": telling[MAX_RANKINGS:],
        "no point is ruled out by": [r for r in rest if len(r.best) == len(r.standings)],
    }
    lines = [f"{text} {some([r.metric for r in own])}" for text, own in groups.items() if own]
    return telling[:MAX_RANKINGS], list(map(Statement, lines))


def _other_metrics(report: Report, findings: Sequence[Comparison]) -> list[Statement]:
    """Name the other metrics in which the points differ, so that a reader does not stop at the first."""
    if _leading_rankings(report)[0]:
        ranked = report.best
        names = [c.metric for c in report.comparisons if c.is_finding and c.metric not in ranked]
        text = "the points also differ in {}, so another may suit you better"
    else:
        names = [c.metric for c in _by_metric(findings, report)]
        names = names if set(names[:2]) != set(names) and report.n_points > 2 else []
        text = "the points differ in {}"
    return [Statement(text.format(some(list(dict.fromkeys(names)))))] if names else []


def _by_metric(comparisons: Iterable[Comparison], report: Report) -> list[Comparison]:
    """Return comparisons in the order of their metrics, those with a direction first."""
    metrics = list(dict.fromkeys(c.metric for c in report.comparisons))
    return sorted(
        comparisons, key=lambda c: (c.meaning.better == Direction.NEITHER, metrics.index(c.metric))
    )


def _of_comparison(c: Comparison) -> Statement:
    cautions = () if c.verdict in EXPLAINED else c.cautions
    lead = c.lead if _is_told(c) and c.verdict not in EXPLAINED else ""
    return stated(c.wording, cautions, lead, c.verdict if c.is_finding else None)


def _without_finding(
    comparisons: Sequence[Comparison], *, has_rankings: bool, is_part: bool
) -> list[Statement]:
    """Describe the comparisons that found no difference, or count them if there are many."""
    rest = [c for c in comparisons if not _is_told(c)]
    is_all = bool(rest) and len(rest) == len(comparisons)
    lines = _nothing_found(rest) if is_all and not has_rankings else []
    named = [c for c in rest if c.verdict != Verdict.UNTESTED]
    if len(rest) > MAX_OTHERS:
        named = [c for c in named if c.verdict == Verdict.INCOMPLETE][:MAX_OTHERS]
    named += [c for c in rest if c.verdict == Verdict.UNTESTED][:1]
    lines += map(_of_comparison, named)
    rest = [c for c in rest if all(c is not other for other in named)]
    if not rest:
        return lines
    counts = Counter(c.verdict for c in rest)
    counted = ", ".join(f"{counts[v]} {text}" for v, text in COUNTED.items() if counts[v])
    n = sum(c.verdict in (Verdict.NO_DIFFERENCE, Verdict.EQUAL) and bool(c.caution) for c in rest)
    if n:
        counted += f"; {n} with a caution, which the report gives"
    baseline = rest[0].baseline
    scope = _scope(rest, is_part=is_part)
    which = "other" if len(rest) < len(comparisons) else "all"
    return [
        *lines,
        Statement(f"{which} comparisons with {baseline}{scope}: {counted}", points=(baseline,)),
    ]


def _scope(counted: Sequence[Comparison], *, is_part: bool) -> str:
    """Name the metrics of counted comparisons, if the count leaves out the metrics with a ranking."""
    return f" in {some(list(dict.fromkeys(c.metric for c in counted)))}" if is_part else ""


def _nothing_found(comparisons: Sequence[Comparison]) -> list[Statement]:
    """Say that no test found a difference, or why there was no test."""
    if any(c.spread for c in comparisons):
        return []
    if any(c.found.p is not None for c in comparisons):
        metrics = some(list(dict.fromkeys(c.metric for c in comparisons)))
        is_open = any(c.verdict in (Verdict.INCOMPLETE, Verdict.UNTESTED) for c in comparisons)
        return [] if is_open else [Statement(f"no significant difference in {metrics}")]
    if all(c.verdict == Verdict.EQUAL for c in comparisons):
        return []
    reasons = dict.fromkeys(map(_why_untested, comparisons))
    return [Statement(f"nothing could be tested: {'; '.join(reasons)}")]


def _why_untested(comparison: Comparison) -> str:
    if comparison.verdict == Verdict.UNDEFINED:
        return "values are missing"
    if MEASURED_ONCE in comparison.cautions:
        return MEASURED_ONCE.gist
    if comparison.found.test == SignificanceTest.NONE:
        return (
            "each point needs at least two replicates with a value, unless you pass --deterministic"
        )
    return "all replicates of each point are identical"


def _notes(report: Report, shown: Sequence[Comparison]) -> Iterator[str]:
    yield from on_last_values(report)
    yield from on_ranges(report)
    yield from filter(None, [_legend(report, shown)])
    line = few_runs(report)
    if line:
        yield line
    if not report.rankings and not report.tornados and report.n_points >= MIN_POINTS:
        yield "To find the best point, run compare with --metric NAME:higher or :lower."
    if report.hint and shown:
        yield report.hint


def _legend(report: Report, shown: Sequence[Comparison]) -> str:
    if not any(c.found.ci_low is not None and c.spread is None for c in shown):
        return ""
    pairs = f", from {report.pairs}" if report.beside_rankings.saved else ""
    return (
        f"± is the {percent(1 - report.alpha)} margin of error{pairs}. "
        "The smaller p, the less chance explains a difference."
    )


def few_runs(report: Report) -> str:
    """Return what no verdict can see, while the runs are so few that it matters."""
    judged = (c for c in report.comparisons if c.found.p is not None or c.is_fact)
    judged = (c for c in judged if c.metric not in report.batched)
    sizes = [min(c.found.n, c.found.n_baseline) for c in judged if c.found.test not in EXACT]
    if report.is_exact or not sizes or min(sizes) > FEW_RUNS:
        return ""
    return f"Rare outcomes may not show yet: {unseen_outcome(min(sizes), report.alpha)}."
