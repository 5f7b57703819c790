"""Write the table of docs/built-in/laws.md, and print each case beside its exact value.

    .venv/bin/python -m docs.write_laws [LAW ...]

Takes about half an hour for all laws, which tests/support/network/laws.py defines. The same code writes the same page.
"""

from __future__ import annotations

import math
import re
import sys
from pathlib import Path

from tests.support.network.laws import LAWS, Row, rows_of

PAGE = Path(__file__).resolve().parent / "built-in" / "laws.md"


def cells(row: Row) -> str:
    """Return a case as cells of the table; measured values have two digits of their uncertainty."""
    half = (row.high - row.low) / 2
    places = min(9, max(0, 1 - math.floor(math.log10(half)))) if half > 0 else 6
    measured = f"{row.measured:.{places}f} ({row.low:.{places}f} to {row.high:.{places}f})"
    return f"{row.quantity} at {row.parameters} | {row.exact:.6g} | {measured}, {row.n}"


def page_with(title: str, rows: list[Row], page: str) -> str:
    """Return the page with the row of a law replaced."""
    line = f"| {title} | {sum(row.agrees for row in rows)} of {len(rows)} | {cells(rows[0])} |"
    page, n_found = re.subn(rf"(?m)^\| {re.escape(title)} \|.*$", lambda _: line, page)
    assert n_found == 1, f"{PAGE} has no row {title!r}"
    return page


if __name__ == "__main__":
    for name in sys.argv[1:] or LAWS:
        law = LAWS[name]
        found = rows_of(law)
        for case in found:
            sys.stdout.write(f"{name} | {cells(case)} | {'agrees' if case.agrees else 'differs'}\n")
        PAGE.write_text(page_with(law.title, found, PAGE.read_text("utf-8")), "utf-8")
