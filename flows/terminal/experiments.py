"""The table of `quorumlab status`: a row for each experiment."""

from __future__ import annotations

import time
from typing import Any

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.table import Table

from quorumlab.sim_core.ledger.access import state_of
from quorumlab.sim_core.ledger.progress import run_counts
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.text.escaping import for_terminal
from quorumlab.sim_core.text.messages import shortened
from quorumlab.sim_core.versions.store import changed_files
from quorumlab.tasks.report.origin import date_of, source_of

HEADINGS = (
    "experiment",
    "state",
    "points",
    "runs",
    "finished",
    "steps done",
    "date",
    "model",
    "commit",
    "last run",
    "swept",
    "edit",
)
OPTIONAL = ("steps done", "date", "commit", "points", "model", "runs")
"""The columns that are dropped if the terminal is too narrow, in this order."""
UNLIMITED = 1_000
MAX_SWEPT = 80
MAX_VALUES = 3


def show_list(ledger: Ledger, console: Console) -> None:
    """Print all experiments, the latest first.

    If the output is not a terminal, each experiment takes one line, with all columns.
    """
    table = Table(box=SIMPLE_HEAD, pad_edge=False, collapse_padding=True)
    for heading in HEADINGS:
        table.add_column(
            heading, no_wrap=heading not in ("experiment", "swept", "edit"), overflow="fold"
        )
    experiments = ledger.experiments()
    edits = _edited_files(ledger, experiments)
    for experiment in experiments:
        cells = *_row_cells(ledger, experiment), edits.get(experiment.name) or "-"
        table.add_row(*(for_terminal(str(cell)) for cell in cells))
    console.width = max(console.width, 80 if console.is_terminal else UNLIMITED)
    for heading in OPTIONAL:
        if (
            console.measure(table, options=console.options.update_width(UNLIMITED)).maximum
            > console.width
        ):
            table.columns = [column for column in table.columns if column.header != heading]
    console.print(table)


def _row_cells(ledger: Ledger, experiment: Experiment) -> tuple[object, ...]:
    counts = run_counts(ledger, experiment.name)
    source = source_of(experiment, ledger.workspace)
    return (
        experiment.name,
        state_of(ledger, experiment),
        len(experiment.points),
        counts.runs,
        counts.finished,
        "-" if counts.has_open_runs else f"{counts.kept_steps:,} of {counts.steps:,}",
        date_of(experiment),
        source.short_name,
        (source.commit or "-")[:7] + ("+" if source.has_uncommitted_changes else ""),
        time.strftime("%b %d %H:%M", time.localtime(min(experiment.updated_at, 2e11))),
        swept_in(experiment),
    )


def _edited_files(ledger: Ledger, experiments: list[Experiment]) -> dict[str, str]:
    """Map each experiment to the files changed since the previous experiment with its model."""
    latest_by_program: dict[object, Experiment] = {}
    edits = {}
    for experiment in sorted(experiments, key=lambda experiment: experiment.created_at):
        program = str(experiment.config.get("program"))
        previous = latest_by_program.get(program, experiment)
        if previous.config.get("code") != experiment.config.get("code"):
            files = changed_files(ledger.workspace, previous.config, experiment.config)
            edits[experiment.name] = shortened(", ".join(files), MAX_SWEPT)
        latest_by_program[program] = experiment
    return edits


def swept_in(experiment: Experiment) -> str:
    """Return the settings that vary between an experiment's points, with their values."""
    values: dict[str, dict[str, Any]] = {}
    for point in experiment.points:
        for key, value in point["values"].items():
            values.setdefault(key.removeprefix("parameters."), {})[str(value)] = value
    return (
        shortened(
            " ".join(f"{key}={_format_levels(levels)}" for key, levels in values.items()), MAX_SWEPT
        )
        or "-"
    )


def _format_levels(values: dict[str, Any]) -> str:
    if len(values) <= MAX_VALUES:
        return ",".join(values)
    if all(type(value) in (int, float) for value in values.values()):
        return f"{min(values.values()):g}..{max(values.values()):g}"
    return ",".join([*values][:MAX_VALUES]) + ",..."
