"""Print the findings of any study."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.table import Table
from rich.text import Text

from quorumlab.flows.terminal.comparison import fits, show_answer
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.text.escaping import for_terminal, printable

MAX_ROWS, MAX_HEADING_WIDTH = 24, 13


def show_findings(found: Findings, console: Console) -> None:
    """Print the main tables, the warnings, and last the answer, which then stays in sight."""
    for table in (each.head(MAX_ROWS) for each in found.overview):
        console.print(for_terminal(table.title, "italic"))
        for part in fitting_parts(table, console):
            console.print(part)
    for warning in found.warnings:
        show_warning(str(warning), console)
    if found.answer.statements or found.answer.notes:
        show_answer(found.answer, console)


def show_warning(text: str, console: Console) -> None:
    """Print a warning."""
    console.print("[yellow]warning:[/]", Text("\n").join(map(for_terminal, text.split("\n"))))


def fitting_parts(table: ReportTable, console: Console) -> Iterator[Table]:
    """Yield a table turned, if it may be and fits so. Otherwise, further tables take what does not fit."""
    if table.columns_are and fits(turned := _drawn(table.turned()), console):
        yield turned
        return
    wrapped = _drawn(table, wrap=wrap_name)
    if not table.columns_are and not fits(_drawn(table), console) and fits(wrapped, console):
        yield wrapped
        return
    places = list(range(len(table.heads) - 1))
    while places:
        for n in range(len(places), 0, -1):
            part = _drawn(table.columns(places[:n]))
            if fits(part, console):
                break
        yield part
        places = places[n:]


def _drawn(table: ReportTable, wrap: Callable[[str], str] = str) -> Table:
    drawn = Table(box=SIMPLE_HEAD, pad_edge=False)
    drawn.add_column(for_terminal(table.heads[0]), no_wrap=True)
    for head in table.heads[1:]:
        drawn.add_column(Text(wrap(printable(head))), justify="right", overflow="fold")
    for row in table.rows:
        cells = map(for_terminal, [row.name, *row.cells])
        drawn.add_row(*cells, style="bold" if row.css_class else None)
    return drawn


def wrap_name(name: str) -> str:
    """Wrap a long name at its underscores.

    >>> wrap_name("recall").splitlines(), wrap_name("benign_blocked_share").splitlines()
    (['recall'], ['benign_', 'blocked_share'])
    """
    lines = [""]
    for word in re.split(r"(?<=_)", name):
        if lines[-1] and len(lines[-1] + word) > MAX_HEADING_WIDTH:
            lines.append("")
        lines[-1] += word
    return "\n".join(lines)
