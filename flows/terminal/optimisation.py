"""Print the result of an optimisation."""

from __future__ import annotations

import re
from collections.abc import Sequence

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.markup import escape
from rich.table import Table
from rich.text import Text

from quorumlab.sim_core.analysis.comparison.formatting import plain
from quorumlab.sim_core.analysis.results import in_words
from quorumlab.sim_core.methods.search.report import Optimisation, verdict
from quorumlab.sim_core.methods.search.trials import Aim, Trial, best_trial, gain_of
from quorumlab.sim_core.text.escaping import for_terminal, printable
from quorumlab.tasks.write_results import OPTIMISATION

MAX_ROWS = 10
MAX_FAILED = 5
MAX_HEADING_WIDTH = 13


def show_optimisation(found: Optimisation, console: Console) -> None:
    """Print the verdict, the best trials and the failures."""
    first, *others = verdict(found)
    console.print(for_terminal(first, "bold"))
    for line in others:
        console.print(for_terminal(line))
    console.print(trials_table(found))
    for trial in found.failed[:MAX_FAILED]:
        console.print(
            f"[yellow]{trial.label} failed:[/] {escape(str(trial.reason))}", highlight=False
        )
    if len(found.failed) > MAX_FAILED:
        console.print(f"[yellow]and {len(found.failed) - MAX_FAILED} more:[/] {OPTIMISATION}")


def progress_line(aim: Aim, trials: Sequence[Trial], wanted: int, seconds: float) -> str:
    """Return a one-line summary of the progress of a search."""
    best = best_trial(trials, aim)
    text = f"{len(trials)} of {max(wanted, len(trials))} trials"
    if best is None:
        text += ", none meets the constraints" if aim.constraints else ", none with a result"
    else:
        text += f", best {aim.metric} {plain(best.value)} ({best.label})"
    failed = sum(trial.value is None for trial in trials)
    text += f", {failed} failed" if failed else ""
    if seconds and len(trials) < wanted:
        left = f"{seconds:.0f} s" if seconds < 90 else f"{seconds / 60:.0f} min"
        text += f"; about {left} left"
    return f"[cyan]•[/] {escape(text)}"


def shown_trials(found: Optimisation) -> list[Trial]:
    """Return the trials to list: the best, the starting point, then the runners-up."""
    first = [t for t in (found.best, found.start) if t is not None]
    first = first[:1] if found.best == found.start else first
    rest = [t for t in found.trials if t.is_feasible and t not in first]
    ordered = sorted(rest, key=lambda t: -gain_of(t, found.aim))
    return [*first, *ordered[: max(0, MAX_ROWS - len(first))]]


def trials_table(found: Optimisation) -> Table:
    """Return a table of the best trials with their settings and results."""
    shown = shown_trials(found)
    few = f" ({len(shown)} of {len(found.trials)})" if len(shown) < len(found.trials) else ""
    table = Table(
        title=f"trials{few}: mean ± 95 % confidence interval",
        title_justify="left",
        box=SIMPLE_HEAD,
        pad_edge=False,
        padding=(0, 1, 0, 0),
    )
    table.add_column("trial", no_wrap=True)
    for key in short_keys(found.keys):
        table.add_column(for_terminal(key), justify="right", overflow="fold")
    for metric in found.aim.metrics:
        table.add_column(Text(wrap_name(printable(metric))), justify="right", overflow="fold")
        if found.fresh:
            table.add_column("fresh", justify="right")
    for trial in shown:
        cells = [f"{v:.4g}" if isinstance(v, float) else str(v) for v in trial.row]
        for metric in found.aim.metrics:
            cells.append(in_words(trial.means.get(metric)))
            if found.fresh:
                cells.append(in_words(found.fresh.get(trial.label, {}).get(metric)))
        table.add_row(
            trial.label, *map(for_terminal, cells), style="bold" if trial == found.best else None
        )
    return table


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


def short_keys(keys: Sequence[str]) -> list[str]:
    """Shorten keys to their last part, unless that is ambiguous.

    >>> short_keys(["adversary.share", "voting.mode"]), short_keys(["a.share", "b.share"])
    (['share', 'mode'], ['a.share', 'b.share'])
    """
    last = [key.rpartition(".")[2] for key in keys]
    return last if len(set(last)) == len(last) else list(keys)
