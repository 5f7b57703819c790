"""Text and table cells of a comparison, shared by the terminal and the HTML report."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from statistics import median

from quorumlab.sim_core.analysis.comparison.cautions import unseen_outcome
from quorumlab.sim_core.analysis.comparison.differences import EXACT, Method
from quorumlab.sim_core.analysis.comparison.effects import effect_sentences
from quorumlab.sim_core.analysis.comparison.formatting import (
    percent,
    plain,
    probability,
    some,
    with_interval,
)
from quorumlab.sim_core.analysis.comparison.ranking import Ranking
from quorumlab.sim_core.analysis.comparison.report import Report
from quorumlab.sim_core.analysis.comparison.verdicts import (
    EXPLAINED,
    MIN_MEAN,
    Comparison,
    Verdict,
    round_up,
)
from quorumlab.sim_core.analysis.events import are_many

MAX_NEEDED = 10_000
"""Larger replicate estimates are shown as `>10k`."""
MAX_OTHERS = 3
MAX_RANKINGS = 3
POINTS_BY_POINT = 4
"""Up to this many points get a table each. With more, each metric gets one."""


@dataclass(frozen=True)
class ComparisonTable:
    """The comparisons in one table."""

    subject: str
    """The point or metric that all rows share."""
    first: str
    """Heading of the first column: `metric` or `point`."""
    rows: tuple[Comparison, ...]


def comparison_tables(report: Report) -> list[ComparisonTable]:
    """Split a report into one table per point, or per metric if there are many points."""
    n_points = len({c.point for c in report.comparisons})
    n_metrics = len({c.metric for c in report.comparisons})
    is_by_point = n_points <= max(POINTS_BY_POINT, n_metrics // 2)
    subject, first = ("point", "metric") if is_by_point else ("metric", "point")
    parts: dict[str, list[Comparison]] = {}
    for comparison in report.comparisons:
        parts.setdefault(getattr(comparison, subject), []).append(comparison)
    return [ComparisonTable(name, first, tuple(rows)) for name, rows in parts.items()]


def size_of(comparison: Comparison) -> str:
    """Return the sample size of a comparison as text."""
    found = comparison.found
    if not found.is_paired:
        return f"{found.n} and {found.n_baseline}"
    return "1 pair" if found.n == 1 else f"{found.n} pairs"


def _probability(p: float | None) -> str:
    """Format a p-value without the `p =` prefix."""
    shown = probability(p).removeprefix("p = ").removeprefix("p ")
    return "-" if p is None else shown.replace(" ", "")


FIGURES: dict[str, Callable[[Comparison], str]] = {
    "baseline": lambda c: plain(c.found.baseline_mean),
    "mean": lambda c: plain(c.found.mean),
    "difference": lambda c: c.amount,
    "d": lambda c: "-" if c.found.effect_size is None else f"{c.found.effect_size:+.2f}",
    "p": lambda c: _probability(c.p_adjusted),
    "saved": lambda c: c.saved,
}
"""Cell formatters by column heading, from left to right."""


def short_verdict(comparison: Comparison) -> str:
    """Return a verdict that is short enough for a table cell."""
    verdict = comparison.verdict
    if verdict == Verdict.TOO_FEW and comparison.replicates_needed is not None:
        return inconclusive(comparison.replicates_needed)
    if verdict == Verdict.TOO_FEW:
        return "inconclusive"
    if verdict in EXPLAINED:
        return str(verdict)
    text = f"{verdict}, small" if comparison.is_finding and comparison.is_small else str(verdict)
    if verdict == Verdict.NO_DIFFERENCE:
        text = f"within ±{plain(comparison.smallest_effect)}"
    return f"{text} (caution)" if comparison.caution else text


def inconclusive(n: int) -> str:
    """Return an inconclusive verdict with the number of replicates needed.

    >>> inconclusive(24), inconclusive(3_651), inconclusive(641_000)
    ('inconclusive (n≈24)', 'inconclusive (n≈3.7k)', 'inconclusive (n>10k)')
    """
    if n > MAX_NEEDED:
        return f"inconclusive (n>{MAX_NEEDED // 1_000}k)"
    n = round_up(n)
    return f"inconclusive (n≈{n})" if n < 1_000 else f"inconclusive (n≈{n / 1_000:g}k)"


def others(comparisons: Sequence[Comparison]) -> list[str]:
    """Describe the comparisons that are not significant, or count them if there are many."""
    rest = [c for c in comparisons if not c.is_finding]
    lines = _without_findings(rest) if rest and len(rest) == len(comparisons) else []
    if len(rest) <= MAX_OTHERS:
        return [*lines, *(comparison.sentence for comparison in rest)]
    named = [c for c in rest if c.verdict == Verdict.INCOMPLETE][:MAX_OTHERS]
    named += [c for c in rest if c.verdict == Verdict.UNTESTED][:1]
    rest = [c for c in rest if c not in named]
    counts = Counter(c.verdict for c in rest)
    phrases = {
        Verdict.NO_DIFFERENCE: "with no relevant difference",
        Verdict.TOO_FEW: "inconclusive (too few replicates)",
        Verdict.INCOMPLETE: "inconclusive (too many missing runs)",
        Verdict.EQUAL: "equal in every replicate",
        Verdict.UNTESTED: "not tested (identical replicates)",
        Verdict.UNDEFINED: "undefined",
    }
    counted = ", ".join(f"{counts[v]} {text}" for v, text in phrases.items() if counts[v])
    if n := sum(c.verdict == Verdict.NO_DIFFERENCE and bool(c.caution) for c in rest):
        counted += f"; {n} with a caution"
    lines += [comparison.sentence for comparison in named]
    which = "other" if len(rest) < len(comparisons) else "all"
    return [*lines, f"{which} comparisons: {counted}"] if rest else lines


def _without_findings(comparisons: Sequence[Comparison]) -> list[str]:
    """Say that no test found a difference, or why there was no test."""
    if any(c.found.p is not None for c in comparisons):
        is_open = any(c.verdict in (Verdict.INCOMPLETE, Verdict.UNTESTED) for c in comparisons)
        return [] if is_open else ["no significant difference"]
    reasons = dict.fromkeys(map(_why_untested, comparisons))
    return [f"nothing could be tested: {'; '.join(reasons)}"]


def _why_untested(comparison: Comparison) -> str:
    if comparison.verdict == Verdict.UNDEFINED:
        return "values are missing"
    if comparison.found.test == Method.NONE:
        return "each point needs at least two replicates with a value"
    return "all replicates of each point are identical"


def explanations(report: Report, *, is_wide: bool = True) -> list[str]:
    """Return the legend of the tables. Narrow tables have no `d` and `saved` columns."""
    if not report.n_tests:
        return []
    least = plain(report.smallest.relative * MIN_MEAN)
    lines = [
        f"±: {percent(1 - report.alpha)} confidence interval, not adjusted for multiple tests.",
        f"p: Holm-adjusted for {report.n_tests} test{'s' * (report.n_tests != 1)}; significant below {report.alpha:g}.",
    ]
    if is_wide:
        lines.append("d: effect size. saved: share of the variance that pairing removed.")
    is_open = any(c.replicates_needed for c in report.comparisons)
    is_small = any(c.is_small and c.verdict != Verdict.EQUAL for c in report.comparisons)
    if is_open:
        lines.append("n≈: replicates needed to detect the smallest relevant difference.")
    if is_small:
        lines.append("small, within: any difference is below the smallest relevant one.")
    if is_open or is_small:
        lines.append(
            f"Smallest relevant difference: {percent(report.smallest.relative)} of the baseline's "
            f"mean (for shares: of its distance from 0 or 1, at least {least}), unless set with --smallest-effect."
        )
    undirected = [c for c in report.findings if c.verdict in (Verdict.HIGHER, Verdict.LOWER)]
    if undirected:
        name = shlex.quote(undirected[0].metric)
        aim = "find the best point" if report.n_points > 2 else "say which direction is better"
        lines.append(f"To {aim}, pass --metric {name}:higher or :lower.")
    if any(c.found.test in EXACT for c in report.comparisons):
        lines.append("Metrics that are 0 or 1 get exact tests; [ ] is their interval.")
    if report.saved and report.is_reproducible:
        saved = median(report.saved)
        verb = "reduced" if saved >= 0 else "increased"
        lines.append(f"Pairing {verb} the variance by {100 * abs(saved):.0f} % (median).")
    return [*lines, *limits(report)]


def limits(report: Report) -> list[str]:
    """Return what no test can see with so few runs."""
    tested = [c.found for c in report.comparisons if c.found.p is not None]
    sizes = [min(found.n, found.n_baseline) for found in tested if found.test not in EXACT]
    if not sizes or are_many(min(sizes)):
        return []
    return [f"In any test, {unseen_outcome(min(sizes), report.alpha)}."]


RANKING_HEADS = ("point", "n", "mean", "difference", "verdict")


def ranking_rows(ranking: Ranking) -> list[tuple[str, ...]]:
    """Return the cells of a ranking. Differences are from its first point."""
    rows: list[tuple[str, ...]] = []
    for standing, mean in zip(ranking.standings, ranking.means, strict=True):
        behind = with_interval(standing.behind, standing.low, standing.high) if rows else ""
        is_winner = not rows and len(ranking.best) == 1 and not ranking.caution
        status = "best" if is_winner else standing.status
        rows.append((standing.label, f"{standing.n:,}", mean, behind, status))
    return rows


def leading_rankings(report: Report) -> tuple[list[Ranking], list[str]]:
    """Return the few rankings that get a sentence, and lines that name the other metrics."""
    if len(report.rankings) <= MAX_RANKINGS:
        return list(report.rankings), []
    first, *rest = report.rankings
    telling = [first, *(r for r in rest if len(r.best) < len(r.standings))]
    groups = {
        "some points are also ruled out by": telling[MAX_RANKINGS:],
        "no point is ruled out by": [r for r in rest if len(r.best) == len(r.standings)],
    }
    lines = [f"{text} {some([r.metric for r in own])}" for text, own in groups.items() if own]
    return telling[:MAX_RANKINGS], lines


def heading(report: Report) -> str:
    """Return a heading for the `summary`."""
    return "Which point is best?" if report.rankings else f"Compared with {report.baseline}"


def summary(report: Report, limit: int) -> list[str]:
    """Return the most important sentences of a report, the answer first."""
    leading, more = leading_rankings(report)
    lines = [*(ranking.sentence for ranking in leading), *more]
    for ranking in report.rankings[:1]:
        lines += [f"{ranking.metric}: {text}" for text in effect_sentences(ranking.effects)]
    rest = report.beside_rankings
    metrics = list(dict.fromkeys(c.metric for c in rest.comparisons))
    scope = f"in {some(metrics)}, against {report.baseline}: " if leading and metrics else ""
    lines += [c.sentence for c in rest.findings]
    return [*lines, *(scope + text for text in others(rest.comparisons))][:limit]
