"""Write the tables of docs/reference/laws.md: what runs give beside the exact values of theory.

    .venv/bin/python -m docs.write_laws [LAW ...]

Takes about half an hour for all laws, which tests/laws.py defines. The same code writes the same page.
"""

from __future__ import annotations

import math
import re
import sys
from pathlib import Path

from tests.laws import LAWS, Row, rows_of

PAGE = Path(__file__).resolve().parent / "reference" / "laws.md"
HEAD = "| parameters | quantity | exact | measured | 99.9 % interval | n | verdict |\n"


def line(row: Row) -> str:
    """Return a row of a table; measured values have two digits of their uncertainty."""
    half = (row.high - row.low) / 2
    places = min(9, max(0, 1 - math.floor(math.log10(half)))) if half > 0 else 6
    cells = (
        row.parameters,
        row.quantity,
        f"{row.exact:.6g}",
        f"{row.measured:.{places}f}",
        f"{row.low:.{places}f} to {row.high:.{places}f}",
        row.n,
        "agrees" if row.agrees else "differs",
    )
    return f"| {' | '.join(cells)} |\n"


def page_with(title: str, rows: list[Row], page: str) -> str:
    """Return the page with the table below a heading replaced."""
    table = HEAD + "| --- " * 7 + "|\n" + "".join(map(line, rows))
    before, heading, after = page.partition(f"\n## {title}\n")
    assert heading, f"{PAGE} has no heading {title!r}"
    return before + heading + re.sub(r"(?m)(?:^\|.*\n)+", lambda _: table, after, count=1)


if __name__ == "__main__":
    for name in sys.argv[1:] or LAWS:
        law = LAWS[name]
        PAGE.write_text(page_with(law.title, rows_of(law), PAGE.read_text("utf-8")), "utf-8")
