"""Print a comparison: verdicts first, then tables."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table
from rich.text import Text

from quorumlab.sim_core.analysis.comparison.effects import effect_sentences
from quorumlab.sim_core.analysis.comparison.explanations import (
    FIGURES,
    RANKING_HEADS,
    ComparisonTable,
    comparison_tables,
    explanations,
    leading_rankings,
    limits,
    others,
    ranking_rows,
    short_verdict,
    size_of,
)
from quorumlab.sim_core.analysis.comparison.formatting import percent
from quorumlab.sim_core.analysis.comparison.ranking import Ranking
from quorumlab.sim_core.analysis.comparison.report import Report
from quorumlab.sim_core.analysis.comparison.verdicts import Comparison, Verdict
from quorumlab.sim_core.text.escaping import for_terminal

MAX_SENTENCES = 20
WIDE = 110
"""Terminal width needed to show all columns."""
MAX_GAPS = 10
MAX_RANKS = 12
MAX_UNRANKED = 3
CAUTION = "Caution:"
STYLES = {
    Verdict.BETTER: "green",
    Verdict.WORSE: "red",
    Verdict.HIGHER: "cyan",
    Verdict.LOWER: "cyan",
}


def show_report(report: Report, console: Console, *, title: str, notes: Sequence[str] = ()) -> None:
    """Print the best points, verdicts, a table per point or metric, and notes."""
    show_rankings(report, console)
    rest, legend = report.beside_rankings, limits(report)
    if len(report.rankings) == 1 and not rest.comparisons:
        console.print(_ranking_table(report.rankings[0]))
        legend.insert(
            0,
            f"difference: from the first, with its unadjusted {percent(1 - report.alpha)} interval.",
        )
    elif rest is not report and report.rankings:
        legend.append("To see a whole ranking, pass one --metric.")
    if rest.comparisons and (rest is report or not report.rankings):
        _show_comparisons(report, console, title)
        legend = explanations(report, is_wide=console.width >= WIDE)
    elif report.rankings:
        if rest.comparisons:
            console.print(for_terminal(f"Metrics without a ranking, against {report.baseline}:"))
            show_verdicts(replace(rest, hint=""), console, MAX_UNRANKED)
        legend.append("To test each point against one of them, pass --baseline POINT.")
    else:
        console.print(for_terminal(f"{title}: there is only one point: nothing to compare"))
    for line in (*legend, *notes):
        console.print(for_terminal(line, "dim"))
    gaps = [str(gap) for gap in report.left_out[:MAX_GAPS]]
    if len(report.left_out) > MAX_GAPS:
        gaps.append(f"{len(report.left_out) - MAX_GAPS} more, see --json")
    for kind, texts in (("left out: ", gaps), ("warning: ", report.warnings)):
        for text in texts:
            console.print(Text.assemble((kind, "yellow"), for_terminal(" ".join(text.split()))))


def _show_comparisons(report: Report, console: Console, title: str) -> None:
    name, baseline = for_terminal(title, "bold"), for_terminal(report.baseline, "bold")
    console.print(
        Text.assemble("\n" if report.rankings else "", name, ": compared with ", baseline)
    )
    show_verdicts(report, console, MAX_SENTENCES)
    console.print()
    is_wide = console.width >= WIDE
    for part in comparison_tables(report):
        table = _table(part, [name for name in FIGURES if is_wide or name not in ("d", "saved")])
        console.print(table if fits(table, console) else _table(part, ["difference", "p"]))


def show_rankings(report: Report, console: Console) -> None:
    """Print which points can be the best in the leading metrics, and what the factors do to the first."""
    if not report.rankings:
        return
    first = report.rankings[0]
    leading, more = leading_rankings(report)
    lines = _sentences((ranking, ranking.lead, "bold") for ranking in leading)
    lines += map(for_terminal, more)
    prefix = f"{first.metric}: " if len(report.rankings) > 1 else ""
    lines += [for_terminal(prefix + text) for text in effect_sentences(first.effects)]
    console.print(_bullets(lines))


def show_verdicts(report: Report, console: Console, limit: int) -> None:
    """Print a sentence per significant difference, then a summary of the other comparisons."""
    findings = report.findings
    lines = _sentences(
        (c, f"{c.point} is {c.verdict}", f"bold {STYLES[c.verdict]}") for c in findings[:limit]
    )
    for text in lines:
        words, _, figures = text.plain.rpartition(" (")
        if len(words) <= console.width - 2 < len(text):  # do not wrap inside the brackets
            text.plain = f"{words}\n({figures}"
    if len(findings) > limit:
        lines.append(Text(f"and {len(findings) - limit} more"))
    console.print(_bullets([*lines, *map(for_terminal, others(report.comparisons))]))
    if report.hint:
        console.print(Text.assemble("\n", for_terminal(report.hint)))


def _sentences(parts: Iterable[tuple[Comparison | Ranking, str, str]]) -> list[Text]:
    """Return sentences, each with a style for the given start."""
    lines = []
    for subject, lead, style in parts:
        lines.append(text := for_terminal(subject.sentence))
        text.stylize(style, 0, len(lead))
    return lines


def _bullets(lines: Iterable[Text]) -> Table:
    grid = Table.grid(padding=(0, 1, 0, 0))
    grid.add_column()
    grid.add_column(overflow="fold")
    for text in lines:
        text.highlight_words([CAUTION], "yellow")
        grid.add_row("•", text)
    return grid


def _ranking_table(ranking: Ranking) -> Table:
    table = Table(box=None, padding=(0, 0, 0, 2), caption_justify="left")
    for head in RANKING_HEADS:
        is_text = head in ("point", "verdict")
        table.add_column(head, justify="left" if is_text else "right", overflow="fold")
    rows = ranking_rows(ranking)
    for standing, cells in zip(ranking.standings, rows[:MAX_RANKS], strict=False):
        table.add_row(*map(for_terminal, cells), style="green" if standing.can_be_best else None)
    if len(rows) > MAX_RANKS:
        table.caption = f"  and {len(rows) - MAX_RANKS:,} more, see --html or --json"
    return table


def fits(table: Table, console: Console) -> bool:
    """Return whether a table fits the terminal without wrapping a cell."""
    unbounded = console.options.update_width(10_000)
    return console.measure(table, options=unbounded).maximum <= console.width


def _table(part: ComparisonTable, headings: Sequence[str]) -> Table:
    sizes = {size_of(comparison) for comparison in part.rows}
    n = f" ({next(iter(sizes))})" if len(sizes) == 1 else ""
    table = Table(
        title=for_terminal(f"{part.subject} against {part.rows[0].baseline}{n}", "italic"),
        title_justify="left",
        box=SIMPLE_HEAD,
        pad_edge=False,
        padding=(0, 1, 0, 0),
    )
    table.add_column(part.first, overflow="fold", min_width=12)
    if not n:
        table.add_column("n", justify="right")
    for heading in headings:
        table.add_column(heading, justify="right", no_wrap=True)
    table.add_column("verdict", no_wrap=True)
    for comparison in part.rows:
        n_cell = [] if n else [size_of(comparison)]
        figures = [FIGURES[heading](comparison) for heading in headings]
        name = for_terminal(getattr(comparison, part.first))
        style = STYLES.get(comparison.verdict, "none")
        verdict = f"[{style}]{escape(short_verdict(comparison))}[/]"
        table.add_row(name, *n_cell, *figures, verdict)
    return table
