"""Print a comparison: verdicts first, then tables."""

from __future__ import annotations

from collections.abc import Sequence

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table

from quorumlab.sim_core.analysis.comparison.explanations import (
    FIGURES,
    Part,
    explanations,
    in_short,
    others,
    parts_of,
    size_of,
)
from quorumlab.sim_core.analysis.comparison.report import Report
from quorumlab.sim_core.analysis.comparison.verdicts import Verdict

MAX_SENTENCES = 20
WIDE = 96
"""Terminal width needed to show all columns."""
MAX_GAPS = 10
STYLES = {
    Verdict.BETTER: "green",
    Verdict.WORSE: "red",
    Verdict.HIGHER: "cyan",
    Verdict.LOWER: "cyan",
    Verdict.TOO_FEW: "yellow",
}


def show_report(report: Report, console: Console, *, title: str, notes: Sequence[str] = ()) -> None:
    """Print verdicts, a table per point or metric, and notes."""
    console.print(f"[bold]{escape(title)}[/]: compared with [bold]{escape(report.baseline)}[/]")
    if not report.comparisons:
        console.print("there is only one point: nothing to compare")
    for line in verdict_lines(report, MAX_SENTENCES):
        console.print(line, highlight=False)
    is_wide = console.width >= WIDE
    for part in parts_of(report):
        console.print(_table(part, is_wide=is_wide))
    if report.comparisons:
        notes = [*explanations(report, is_wide=is_wide), *notes]
        if not is_wide:
            notes.append(f"A terminal of {WIDE} columns also shows the means and the effect size.")
    for line in notes:
        console.print(f"[dim]{escape(line)}[/]", highlight=False)
    for gap in report.left_out[:MAX_GAPS]:
        console.print(f"[yellow]left out:[/] {escape(str(gap))}", highlight=False)
    if len(report.left_out) > MAX_GAPS:
        console.print(
            f"[yellow]left out:[/] {len(report.left_out) - MAX_GAPS} more reasons: --json"
        )


def verdict_lines(report: Report, most: int) -> list[str]:
    """Return a sentence per significant difference, then a summary of the other comparisons."""
    findings = report.findings
    lines = [f"[{STYLES[c.verdict]}]•[/] {escape(c.sentence)}" for c in findings[:most]]
    if len(findings) > most:
        lines.append(f"• and {len(findings) - most} more differences")
    if not findings and report.comparisons:
        lines.append("• no significant difference")
    return lines + [f"• {escape(line)}" for line in others(report.comparisons)]


def _table(part: Part, *, is_wide: bool) -> Table:
    """Return a table; a narrow one has no means, which `quorumlab run` shows, and no effect size."""
    sizes = {size_of(comparison) for comparison in part.rows}
    n = f" ({next(iter(sizes))})" if len(sizes) == 1 else ""
    table = Table(
        title=escape(f"{part.subject} against {part.rows[0].baseline}{n}"),
        title_justify="left",
        box=SIMPLE_HEAD,
        pad_edge=False,
        padding=(0, 1, 0, 0),
    )
    if part.first == "metric":
        table.add_column(part.first, no_wrap=True)
    else:
        table.add_column(part.first, overflow="fold", min_width=12)
    if not n:
        table.add_column("n", justify="right")
    headings = [
        heading for heading in FIGURES if is_wide or heading not in ("baseline", "mean", "d")
    ]
    for heading in headings:
        table.add_column(heading, justify="right", no_wrap=True)
    table.add_column("verdict", no_wrap=True)
    for comparison in part.rows:
        n_cell = [] if n else [size_of(comparison)]
        figures = [FIGURES[heading](comparison) for heading in headings]
        name = escape(getattr(comparison, part.first))
        style = STYLES.get(comparison.verdict, "dim")
        verdict = f"[{style}]{escape(in_short(comparison))}[/]"
        table.add_row(name, *n_cell, *figures, verdict)
    return table
