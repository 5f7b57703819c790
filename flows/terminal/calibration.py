"""Print the result of a calibration."""

from __future__ import annotations

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.table import Table

from quorumlab.sim_core.methods.calibration.findings import HEADS, Calibration
from quorumlab.sim_core.text.escaping import for_terminal


def show_calibration(found: Calibration, console: Console) -> None:
    """Print the estimates, and how well they fit."""
    console.print()
    console.print(for_terminal(found.heading), style="bold")
    table = Table(box=SIMPLE_HEAD, pad_edge=False)
    for head in HEADS:
        table.add_column(head, justify="left" if head == HEADS[0] else "right", overflow="fold")
    for estimate in found.estimates:
        table.add_row(*map(for_terminal, estimate.cells))
    console.print(table)
    if found.predictions:
        console.print(for_terminal(f"{found.coverage}."))
    console.print(for_terminal(found.method))
