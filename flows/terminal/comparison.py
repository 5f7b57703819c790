"""Print a comparison: verdicts first, then tables."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table
from rich.text import Text

from quorumlab.sim_core.analysis.comparison.answer import CAUTION, Answer, Statement, answer_of
from quorumlab.sim_core.analysis.comparison.explanations import (
    PERCENTILE_HEADS,
    RANKING_HEADS,
    ComparisonTable,
    comparison_tables,
    explanations,
    figures_of,
    percentile_rows,
    ranking_rows,
    short_verdict,
    size_of,
)
from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.formatting import percent
from quorumlab.sim_core.analysis.comparison.ranking import Ranking
from quorumlab.sim_core.analysis.comparison.verdicts import Comparison, Verdict
from quorumlab.sim_core.text.escaping import for_terminal

MAX_SENTENCES = 20
WIDE = 110
"""Terminal width needed to show all columns."""
MAX_GAPS = 10
MAX_RANKS = 12
MAX_PERCENTILES = 40
STYLES = {
    Verdict.BETTER: "green",
    Verdict.WORSE: "red",
    Verdict.HIGHER: "cyan",
    Verdict.LOWER: "cyan",
}


def show_report(report: Report, console: Console, *, title: str, notes: Sequence[str] = ()) -> None:
    """Print the answer, a table per point or metric, and notes."""
    show_answer(answer_of(report, MAX_SENTENCES), console, title)
    show_percentiles(report, console)
    rest, legend = report.beside_rankings, []
    if len(report.rankings) == 1 and not rest.comparisons:
        console.print()
        console.print(_ranking_table(report.rankings[0]))
        level = percent(1 - report.alpha)
        kind = f"{level} range" if report.uncertainty else f"unadjusted {level} interval"
        legend.append(f"difference: from the first, with its {kind}.")
    elif rest is not report and report.rankings:
        legend.append("To see a whole ranking, pass one --metric.")
    if rest.comparisons and (rest is report or not report.rankings):
        _show_tables(report, console)
        legend = explanations(report, is_wide=console.width >= WIDE)
    elif report.rankings:
        legend.append("To test each point against one of them, pass --baseline POINT.")
    for line in (*legend, *notes):
        console.print(for_terminal(line, "dim"))
    gaps = [str(gap) for gap in report.left_out[:MAX_GAPS]]
    if len(report.left_out) > MAX_GAPS:
        gaps.append(f"{len(report.left_out) - MAX_GAPS} more, see --json")
    for kind, texts in (("left out: ", gaps), ("warning: ", report.warnings)):
        for text in texts:
            console.print(Text.assemble((kind, "yellow"), for_terminal(" ".join(text.split()))))


def _show_tables(report: Report, console: Console) -> None:
    console.print()
    is_wide = console.width >= WIDE
    for part in comparison_tables(report):
        figures = figures_of(report)
        table = _table(
            part, {k: f for k, f in figures.items() if is_wide or k not in ("d", "saved")}
        )
        narrow = {k: f for k, f in figures.items() if k in ("difference", "p", "lower in")}
        console.print(table if fits(table, console) else _table(part, narrow))


def show_percentiles(report: Report, console: Console) -> None:
    """Print the percentiles across runs, if any were asked for."""
    if not (rows := percentile_rows(report)):
        return
    table = Table(
        title="Percentiles across runs", title_justify="left", box=SIMPLE_HEAD, pad_edge=False
    )
    for index, head in enumerate(PERCENTILE_HEADS):
        table.add_column(head, justify="left" if index < 2 else "right", overflow="fold")
    for row in rows[:MAX_PERCENTILES]:
        table.add_row(*map(for_terminal, row))
    if rows[MAX_PERCENTILES:]:
        table.caption = f"and {len(rows) - MAX_PERCENTILES:,} more, see --json"
    console.print(table)


def show_answer(answer: Answer, console: Console, title: str = "") -> None:
    """Print the heading, a bullet for each statement, and the notes."""
    console.print(for_terminal(f"{title}: {answer.heading}" if title else answer.heading, "bold"))
    grid = Table.grid(padding=(0, 1, 0, 0))
    grid.add_column()
    grid.add_column(overflow="fold")
    for statement in answer.statements:
        grid.add_row("•", _styled(statement, console.width - 2))
    console.print(grid)
    for note in answer.notes:
        console.print(for_terminal(note, "dim"))


def _styled(statement: Statement, width: int) -> Text:
    text = for_terminal(statement.claim)
    colour = STYLES.get(statement.verdict, "") if statement.verdict else ""
    text.stylize(f"bold {colour}", 0, len(statement.lead))
    if statement.caution:
        return Text.assemble(text, ". ", (CAUTION, "yellow"), " ", for_terminal(statement.caution))
    aside = for_terminal(f"({statement.aside})")
    if not statement.aside or not text.plain.endswith(aside.plain):  # a caller may change the claim
        return text
    aside.stylize("yellow", 1, 1 + len(statement.reference))
    words = text[: -len(aside) - 1]
    return Text.assemble(words, "\n" if len(words) <= width < len(text) else " ", aside)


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


def _table(part: ComparisonTable, headings: Mapping[str, Callable[[Comparison], str]]) -> Table:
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
        figures = [figure(comparison) for figure in headings.values()]
        name = for_terminal(getattr(comparison, part.first))
        style = STYLES.get(comparison.verdict, "none")
        verdict = f"[{style}]{escape(short_verdict(comparison))}[/]"
        table.add_row(name, *n_cell, *figures, verdict)
    return table
