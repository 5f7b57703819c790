"""Print which inputs matter: tornados, shares of variance and the value of information."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.table import Table

from quorumlab.sim_core.analysis.comparison.findings import Report
from quorumlab.sim_core.analysis.comparison.formatting import percent, plain
from quorumlab.sim_core.analysis.uncertainty.inputs import FEWEST_DRAWS
from quorumlab.sim_core.text.escaping import for_json, for_terminal


def show_inputs(report: Report, console: Console, *, as_json: bool) -> None:
    """Print a table for each tornado, each difference that varies, and each choice; then the warnings."""
    if as_json:
        document = report.to_json()
        parts = {key: document[key] for key in ("tornados", "uncertainty", "warnings")}
        console.print_json(json.dumps(for_json(parts)))
        return
    tables = [
        _table(
            f"{tornado.subject} ({plain(tornado.base)} at the base)",
            ("factor", "lowest", "at", "highest", "at"),
            (
                (s.factor, plain(s.low), str(s.low_at), plain(s.high), str(s.high_at))
                for s in tornado.swings
            ),
        )
        for tornado in report.tornados
    ]
    for each in report.uncertainty.influences if report.uncertainty else ():
        subject = (
            f"{each.metric} of {each.point} minus {each.baseline}" if each.baseline else each.metric
        )
        rows = ((key, percent(round(share, 2))) for key, share in each.shares.items())
        tables.append(_table(subject, ("input", "share of the variance"), rows))
    for worth in report.uncertainty.information if report.uncertainty else ():
        is_random = report.uncertainty is not None and report.uncertainty.has_own_chance
        values = {"all, and chance" if is_random else "all": worth.perfect, **worth.by_input}
        rows = ((key, plain(value)) for key, value in values.items())
        tables.append(_table(f"Value of information in {worth.metric}", ("known", "gain"), rows))
    for table in tables:
        console.print(table)
    if not tables:
        console.print(
            f"Nothing varies, runs are missing, or there are fewer than {FEWEST_DRAWS} draws."
        )
    for warning in report.warnings:
        console.print("[yellow]warning:[/]", for_terminal(warning))


def _table(title: str, heads: Sequence[str], rows: Iterable[Sequence[str]]) -> Table:
    table = Table(
        title=for_terminal(title),
        title_justify="left",
        box=SIMPLE_HEAD,
        pad_edge=False,
        min_width=len(title),
    )
    for index, head in enumerate(heads):
        table.add_column(head, justify="right" if index else "left", overflow="fold")
    for row in rows:
        table.add_row(*map(for_terminal, row))
    return table
