"""Print a comparison: verdicts first, then tables."""

from __future__ import annotations

from collections.abc import Sequence

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table
from rich.text import Text

from quorumlab.sim_core.analysis.comparison.explanations import (
    FIGURES,
    ComparisonTable,
    comparison_tables,
    explanations,
    others,
    short_verdict,
    size_of,
)
from quorumlab.sim_core.analysis.comparison.report import Report
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict

MAX_SENTENCES = 20
WIDE = 110
"""Terminal width needed to show all columns."""
MAX_GAPS = 10
STYLES = {
    Verdict.BETTER: "green",
    Verdict.WORSE: "red",
    Verdict.HIGHER: "cyan",
    Verdict.LOWER: "cyan",
}


def show_report(report: Report, console: Console, *, title: str, notes: Sequence[str] = ()) -> None:
    """Print verdicts, a table per point or metric, and notes."""
    console.print(f"[bold]{escape(title)}[/]: compared with [bold]{escape(report.baseline)}[/]")
    if not report.comparisons:
        console.print("there is only one point: nothing to compare")
    show_verdicts(report, console, MAX_SENTENCES)
    console.print()
    is_wide = console.width >= WIDE
    for part in comparison_tables(report):
        table = _table(part, [name for name in FIGURES if is_wide or name not in ("d", "saved")])
        console.print(
            table if is_wide or fits(table, console) else _table(part, ["difference", "p"])
        )
    if report.comparisons:
        notes = [*explanations(report, is_wide=is_wide), *notes]
    for line in notes:
        console.print(f"[dim]{escape(line)}[/]", highlight=False)
    for gap in report.left_out[:MAX_GAPS]:
        console.print(f"[yellow]left out:[/] {escape(str(gap))}", highlight=False)
    if len(report.left_out) > MAX_GAPS:
        console.print(f"[yellow]left out:[/] {len(report.left_out) - MAX_GAPS} more, see --json")


def show_verdicts(report: Report, console: Console, limit: int) -> None:
    """Print a sentence per significant difference, then a summary of the other comparisons."""
    findings = report.findings
    grid = Table.grid(padding=(0, 1, 0, 0))
    grid.add_column()
    grid.add_column(overflow="fold")
    for comparison in findings[:limit]:
        text = Text(comparison.sentence)
        lead = f"{comparison.point} is {comparison.verdict}"
        text.stylize(f"bold {STYLES[comparison.verdict]}", 0, len(lead))
        words, _, figures = text.plain.rpartition(" (")
        if len(words) <= console.width - 2 < len(text):  # do not wrap inside the brackets
            text.plain = f"{words}\n({figures}"
        grid.add_row("•", text)
    if len(findings) > limit:
        grid.add_row("•", f"and {len(findings) - limit} more")
    if not findings and report.comparisons:
        grid.add_row("•", "no significant difference")
    for line in others(report.comparisons):
        grid.add_row("•", Text(line))
    console.print(grid)
    if report.hint:
        console.print(Text(f"\n{report.hint}"))


def fits(table: Table, console: Console) -> bool:
    """Return whether a table fits the terminal without wrapping a cell."""
    unbounded = console.options.update_width(10_000)
    return console.measure(table, options=unbounded).maximum <= console.width


def _table(part: ComparisonTable, headings: Sequence[str]) -> Table:
    sizes = {size_of(comparison) for comparison in part.rows}
    n = f" ({next(iter(sizes))})" if len(sizes) == 1 else ""
    table = Table(
        title=escape(f"{part.subject} against {part.rows[0].baseline}{n}"),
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
        name = escape(getattr(comparison, part.first))
        style = STYLES.get(comparison.verdict, "none")
        verdict = f"[{style}]{escape(short_verdict(comparison))}[/]"
        table.add_row(name, *n_cell, *figures, verdict)
    return table
