"""Table cells and legends of a comparison, shared by the terminal and the HTML report."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from statistics import median

from quorumlab.sim_core.answers.comparisons.verdicts import amount_of
from quorumlab.sim_core.answers.names import PLAIN, Names
from quorumlab.sim_core.inference.comparison import Comparison
from quorumlab.sim_core.inference.differences import EXACT
from quorumlab.sim_core.inference.findings import Report, Verdicts
from quorumlab.sim_core.inference.pairing import LeftOut
from quorumlab.sim_core.inference.uncertainty.ranges import runs_for_percentile
from quorumlab.sim_core.inference.verdicts import EXPLAINED, MIN_MEAN, Verdict, round_up
from quorumlab.sim_core.results.means.survivors import LOST
from quorumlab.sim_core.system.machine import shell
from quorumlab.sim_core.text.formatting import (
    percent,
    plain,
    rounded_p,
)
from quorumlab.sim_core.text.messages import listed

MAX_NEEDED = 10_000
"""Larger replicate estimates are shown as `>10k`."""
POINTS_BY_POINT = 4
"""Up to this many points get a table each. With more points, each metric gets a table."""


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
    n_points = len({comparison.point for comparison in report.verdicts.comparisons})
    n_metrics = len({comparison.metric for comparison in report.verdicts.comparisons})
    is_by_point = n_points <= max(POINTS_BY_POINT, n_metrics // 2)
    subject, first = ("point", "metric") if is_by_point else ("metric", "point")
    parts: dict[str, list[Comparison]] = {}
    for comparison in report.verdicts.comparisons:
        parts.setdefault(getattr(comparison, subject), []).append(comparison)
    return [ComparisonTable(name, first, tuple(rows)) for name, rows in parts.items()]


def size_of(comparison: Comparison) -> str:
    """Return the sample size of a comparison as text."""
    estimate = comparison.found
    if not estimate.is_paired:
        return f"{estimate.n} and {estimate.n_baseline}"
    if comparison.spread is not None:
        return f"{estimate.n:,} draws"
    return "1 pair" if estimate.n == 1 else f"{estimate.n} pairs"


def _probability(p: float | None) -> str:
    """Format a p-value without the `p =` prefix."""
    if p is None:
        return "-"
    relation, digits = rounded_p(p)
    return digits if relation == "=" else relation + digits


def saved_of(comparison: Comparison) -> str:
    """Return the share of the variance that pairing saved."""
    share = comparison.found.variance_saved
    return "-" if share is None else f"{100 * share:z.0f} %"


FIGURES: dict[str, Callable[[Comparison], str]] = {
    "baseline": lambda comparison: plain(comparison.found.baseline_mean),
    "mean": lambda comparison: plain(comparison.found.mean),
    "difference": amount_of,
    "d": lambda comparison: (
        "-" if comparison.found.effect_size is None else f"{comparison.found.effect_size:+.2f}"
    ),
    "p": lambda comparison: _probability(None if comparison.is_fact else comparison.p_adjusted),
    "saved": saved_of,
}
"""Cell formatters by column heading, from left to right."""


OVER_DRAWS: dict[str, Callable[[Comparison], str]] = {
    **{name: FIGURES[name] for name in ("baseline", "mean", "difference")},
    "lower in": lambda comparison: (
        percent(comparison.spread.chance_lower) if comparison.spread else "-"
    ),
    "higher in": lambda comparison: (
        percent(comparison.spread.chance_higher) if comparison.spread else "-"
    ),
}
PERCENTILE_HEADS = ("metric", "point", "percentile", "value", "95 % interval")


def figures_of(report: Report) -> dict[str, Callable[[Comparison], str]]:
    """Return the cell formatters of a report's tables."""
    return (
        OVER_DRAWS
        if any(comparison.spread for comparison in report.verdicts.comparisons)
        else FIGURES
    )


def percentile_rows(report: Report) -> list[tuple[str, ...]]:
    """Return the cells of the table of percentiles."""
    return [
        (
            estimate.metric,
            estimate.point,
            "median" if estimate.percentile == 50 else f"{estimate.percentile:g}",
            plain(estimate.value),
            f"needs {runs_for_percentile(estimate.percentile, report.question.alpha):,} runs"
            if estimate.ci_low is None or estimate.ci_high is None
            else f"{plain(estimate.ci_low)} to {plain(estimate.ci_high)}",
        )
        for estimate in report.distributions.percentiles
    ]


def verdict_in_a_word(comparison: Comparison) -> str:
    """Return a verdict for a table cell, without any detail."""
    if comparison.verdict == Verdict.NO_DIFFERENCE:
        return f"within ±{plain(comparison.smallest_effect)}"
    return "inconclusive" if comparison.verdict == Verdict.TOO_FEW else str(comparison.verdict)


def short_verdict(comparison: Comparison) -> str:
    """Return a verdict with the details that fit into a table cell."""
    verdict = comparison.verdict
    text = verdict_in_a_word(comparison)
    if verdict == Verdict.TOO_FEW and comparison.replicates_needed is not None:
        return inconclusive(comparison.replicates_needed)
    if verdict in (*EXPLAINED, Verdict.UNCERTAIN, Verdict.TOO_FEW):
        return text
    if comparison.is_fact:
        text += " in every run"
    elif comparison.is_finding and comparison.is_small:
        text += ", small"
    return f"{text} (caution)" if comparison.cautions else text


def inconclusive(n: int) -> str:
    """Return an inconclusive verdict with the number of replicates needed.

    >>> inconclusive(24), inconclusive(3_651), inconclusive(641_000)
    ('inconclusive (n≈24)', 'inconclusive (n≈3.7k)', 'inconclusive (n>10k)')
    """
    if n > MAX_NEEDED:
        return f"inconclusive (n>{MAX_NEEDED // 1_000}k)"
    n = round_up(n)
    return f"inconclusive (n≈{n})" if n < 1_000 else f"inconclusive (n≈{n / 1_000:g}k)"


def explanations(report: Report) -> list[str]:
    """Return the legend of the tables."""
    if report.uncertainty is not None and report.verdicts.comparisons:
        return [
            f"( ): the central {percent(1 - report.question.alpha)} of the draws.",
            f"lower in, higher in: share of the draws. A verdict needs the same direction in {percent(1 - report.question.alpha)} of the draws that are not ties.",
        ]
    if not report.verdicts.n_tests:
        return []
    min_difference = plain(report.question.smallest.relative * MIN_MEAN)
    lines = [
        f"± or [ ]: {percent(1 - report.question.alpha)} confidence interval, not adjusted for multiple tests.",
        f"p: Holm-adjusted for {family_in_words(report.verdicts)}; significant below {report.question.alpha:g}.",
        "d: effect size. saved: share of the variance that pairing removed.",
    ]
    is_open = any(comparison.replicates_needed for comparison in report.verdicts.comparisons)
    is_small = any(
        comparison.is_small and comparison.verdict != Verdict.EQUAL
        for comparison in report.verdicts.comparisons
    )
    if is_open:
        lines.append("n≈: replicates needed to detect the smallest relevant difference.")
    if is_small:
        lines.append("small, within: any difference is below the smallest relevant one.")
    if is_open or is_small:
        lines.append(
            f"Smallest relevant difference: {percent(report.question.smallest.relative)} of the baseline's "
            f"mean (for shares: of its distance from 0 or 1, at least {min_difference}), unless set with --smallest-effect."
        )
    undirected = [
        comparison
        for comparison in report.verdicts.findings
        if comparison.verdict in (Verdict.HIGHER, Verdict.LOWER)
    ]
    if undirected and (report.n_points == 2 or report.rankings):
        name = shell.quote(undirected[0].metric)
        lines.append(f"To say which direction is better, pass --metric {name}:higher or :lower.")
    if any(comparison.found.test in EXACT for comparison in report.verdicts.comparisons):
        lines.append("Metrics that are 0 or 1 get exact tests.")
    if report.verdicts.saved and report.verdicts.is_reproducible:
        saved = median(report.verdicts.saved)
        verb = "reduced" if saved >= 0 else "increased"
        lines.append(f"Pairing {verb} the variance by {100 * abs(saved):.0f} % (median).")
    return lines


def family_in_words(verdicts: Verdicts) -> str:
    """Return the numbers of tests that the p-values are adjusted for."""
    main, minor = verdicts.family_sizes
    tests = "1 test" if main == 1 else f"{main:,} tests"
    return tests if main == minor else f"{tests} ({minor:,} for minor outcomes)"


def pairs_in_words(report: Report) -> str:
    """Return a phrase for the pairs that names the property that their runs are known to share."""
    usual = "random numbers" if report.verdicts.is_reproducible else "replicate number"
    columns = report.question.paired_by
    return f"pairs with the same {listed(columns) if columns else usual}"


def left_out_in_words(gap: LeftOut, names: Names = PLAIN) -> str:
    """Return a line on runs that are excluded from the comparison."""
    runs = "run" if gap.n == 1 else "runs"
    return f"{names.mention(gap.point)}: {gap.n} {runs} {why_left_out(gap, names)}"


def why_left_out(gap: LeftOut, names: Names = PLAIN) -> str:
    """Return the reason why some runs are excluded from the comparison."""
    if gap.compared_with is not None:
        other = names.mention(gap.compared_with)
        return f"without a partner, only from the comparison with {other}"
    state = gap.state if gap.state in LOST else f"not finished ({gap.state})"
    return f"{state}: {gap.error}" if gap.error else state
