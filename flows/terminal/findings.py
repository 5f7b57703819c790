"""Print findings: those of any study, and of any question about it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from rich.console import Console, Group, RenderableType
from rich.table import Table
from rich.text import Text

from quorumlab.flows.terminal.tables import STYLES, at_a_glance, fitting_parts
from quorumlab.sim_core.analysis.comparison.answer import CAUTION, Statement
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.findings.of_points import MARKS
from quorumlab.sim_core.findings.tables import ReportTable
from quorumlab.sim_core.text.escaping import for_terminal

SCREEN_LINES = 40
SCREEN_WIDTH = 100
TEXT_LINES = 30
BLANK_LINES = 2
FEWEST_STATEMENTS = 3
"""The lines of a screen besides its tables, and those of them that are around a table."""
FEWEST_LINES = 8
MOST_LINES = 22
"""Of the table that shows an answer."""
MAX_SENTENCES = 3
MAX_CLAIMS = 5
"""Up to so many lines of claims are read faster than a table."""
NEXT_CLAIM = re.compile(r"(?<=;) |(?<=,) (?=but |and (?:most|sooner|rises|falls|peaks|dips) )")
"""The spaces in a sentence on a sweep after which another claim begins."""


def in_short(found: Findings) -> Findings:
    """Return findings for a command's last screen, where a table replaces most sentences on outcomes.

    The first sentence stays, and so does each one that has a caution or names a best point.
    """
    statements = found.answer.statements
    n_claims = sum(len(NEXT_CLAIM.split(each.claim)) for each in statements)
    is_short = len(statements) <= MAX_SENTENCES and n_claims <= MAX_CLAIMS
    table = None if is_short or found.shapes is None else found.shapes()
    if table is None:
        return found
    in_table = {row.name for row in table.rows[1:]}
    kept = [s for s in statements if s.metric not in in_table or s.cautions or s.points]
    return replace(found, answer=replace(found.answer, statements=tuple(kept)), glance=table)


def show_findings(
    found: Findings,
    console: Console,
    title: str = "",
    room: int | None = None,
    *,
    has_heading: bool = False,
    most_text: int | None = None,
) -> int:
    """Print the answer, its tables, the warnings and the notes. Return the number of lines.

    With `room`, tables shrink so that all fits into so many lines. Warnings are never cut.
    With `most_text`, the last statements are left to the report, so that all but the tables has so many lines.
    With `has_heading`, the heading is printed even without statements.
    """
    answer = found.answer
    glance = found.glance
    with _narrowed(console, SCREEN_WIDTH if glance else console.width):
        heading = for_terminal(f"{title}: {answer.heading}" if title else answer.heading, "bold")
        below = [_warning(str(each), is_note=each.is_about_speed) for each in found.warnings]
        below += [for_terminal(note, "dim") for note in answer.notes]
        statements: Sequence[Statement] = answer.statements
        if most_text is not None:
            free = most_text - BLANK_LINES - _height([heading, *below], console)
            statements = _first_of(statements, free, console)
        above: list[RenderableType] = [heading] if statements or has_heading else []
        if statements:
            above.append(_bullets(statements, console))
        left = (room or SCREEN_LINES - 4) - _height([*above, *below], console)
        tables: list[RenderableType] = []
        if glance and glance.rows:
            tables = [
                "",
                at_a_glance(glance, console, min(MOST_LINES, max(FEWEST_LINES, left - 2))),
            ]
        for table in found.overview[1:] if glance else found.overview:
            tables += _within(table, console, room and left - _height(tables, console))
        if tables and below:
            tables.append("")
        parts = *above, *tables, *below
        for part in parts:
            console.print(part)
        return _height(parts, console)


def _first_of(
    statements: Sequence[Statement], n_lines: int, console: Console
) -> Sequence[Statement]:
    """Return as many statements as fit, and one that counts the others."""
    shown = statements
    for n in range(len(statements) - 2, FEWEST_STATEMENTS - 1, -1):
        if _height([_bullets(shown, console)], console) <= n_lines:
            break
        shown = [*statements[:n], Statement(f"and {len(statements) - n} more, in the report")]
    return shown


def show_warning(text: str, console: Console) -> None:
    """Print a warning."""
    console.print(_warning(text))


def _warning(text: str, *, is_note: bool = False) -> Text:
    label = ("note: ", "dim") if is_note else ("warning: ", "yellow")
    return Text.assemble(label, Text("\n").join(map(for_terminal, text.split("\n"))))


@contextmanager
def _narrowed(console: Console, width: int) -> Iterator[None]:
    """Keep lines short enough to read, however wide the terminal is."""
    before = console.width
    console.width = min(before, width) if console.is_terminal else before
    try:
        yield
    finally:
        console.width = before


def _height(parts: Sequence[RenderableType], console: Console) -> int:
    return len(console.render_lines(Group(*parts), pad=False))


def _within(table: ReportTable, console: Console, n_lines: int | None) -> list[RenderableType]:
    """Return a table with its title. What would push the answer off the screen is left out."""
    shown: list[RenderableType] = ["", for_terminal(table.title, "italic")]
    for number, part in enumerate(fitting_parts(table, console)):
        if n_lines is not None and _height([*shown, part], console) > max(
            n_lines, 2 * FEWEST_LINES
        ):
            rest = "Its other columns are" if number else f"Its {len(table.rows):,} rows are"
            return [*shown, Text(f"{rest} in the files of the results.", "dim")]
        shown += ["", part] if number else [part]
    return [*shown, for_terminal(table.note, "dim")] if table.note else shown


def _bullets(statements: Sequence[Statement], console: Console) -> RenderableType:
    grid = Table.grid(padding=(0, 1, 0, 0))
    grid.add_column()
    grid.add_column(overflow="fold")
    for statement in statements:
        grid.add_row("•", _styled(statement, console.width - 2))
    return grid


def _claims(sentence: str, width: int) -> Iterator[str]:
    """Yield a line for each claim. The details of a claim that is too wide get their own line."""
    for claim in NEXT_CLAIM.split(sentence):
        yield from re.split(r"(?<=\),) ", claim, maxsplit=1) if len(claim) > width else [claim]


def _styled(statement: Statement, width: int) -> Text:
    lines = _claims(statement.claim, width) if statement.metric else [statement.claim]
    text = Text("\n").join(map(for_terminal, lines))
    colour = STYLES[MARKS[statement.verdict][1]] if statement.verdict else ""
    text.stylize(f"bold {colour}", 0, len(statement.lead))
    if statement.caution:
        return Text.assemble(text, ". ", (CAUTION, "yellow"), " ", for_terminal(statement.caution))
    aside = for_terminal(f"({statement.aside})")
    if not statement.aside or not text.plain.endswith(aside.plain):  # a caller may change the claim
        return text
    aside.stylize("yellow", 1, 1 + len(statement.reference))
    words = text[: -len(aside) - 1]
    return Text.assemble(words, "\n" if len(words) <= width < len(text) else " ", aside)
