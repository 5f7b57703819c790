"""The `plot` command: write one chart of an experiment, or of another program's table."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path

import altair as alt

from quorumlab.sim_core.analysis.frames import steps_in_parts
from quorumlab.sim_core.config.figures import STEP, Figure
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.charts.theme import drawing_of
from quorumlab.sim_core.findings.figures.draw import Source, draw
from quorumlab.sim_core.findings.figures.of_study import source_of, within
from quorumlab.sim_core.findings.figures.values import formula_of
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.flow_run_names import experiment_called
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.methods.conclusion import stored_findings
from quorumlab.sim_core.metrics.expressions import parse_expression
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.sim_core.tables.request import ROW, Request
from quorumlab.sim_core.tables.runs import results_of_table
from quorumlab.tasks.read_table import read_tables
from quorumlab.tasks.report.page import figure_page

SUFFIXES = (".png", ".svg", ".pdf", ".html")


def chosen_file(output: Path | None) -> Path:
    """Return the file to write. By default, choose a name that no existing file has.

    Raises:
        UserError: The suffix of `output` is not a supported format, or its folder does not exist.
    """
    if output is None:
        names = (Path("plot.png" if n == 1 else f"plot-{n}.png") for n in count(1))
        return next(name for name in names if not name.exists())
    if output.suffix.lower() not in SUFFIXES:
        raise UserError(f"--output {output}: end the name with one of {', '.join(SUFFIXES)}")
    if not output.absolute().parent.is_dir():
        raise UserError(f"--output {output}: there is no folder {output.parent}. Create it first")
    return output


def chart_of_experiment(name: str | None, workspace: Path, figure: Figure) -> alt.TopLevelMixin:
    """Return a chart of an experiment.

    Args:
        name: The name of the experiment. If None, the latest experiment is used.
        workspace: The workspace folder.
        figure: What to draw. If no field is set, return the chart of the experiment's answer.

    Raises:
        UserError: There is no such experiment, or the figure cannot be drawn.
    """
    with opened(workspace) as (_, ledger):
        latest = (experiment.name for experiment in ledger.experiments())
        name = experiment_called(ledger, name) if name else next(latest, None)
        if name is None:
            raise UserError("this workspace has no experiment yet. Start one with quorumlab run")
        experiment = find_experiment(ledger, name)
        config = readable_config(experiment)
        findings, results = stored_findings(ledger, experiment)
        steps_of = partial(steps_in_parts, ledger)
        if figure == Figure():
            for _, charts in findings.charts(steps_of):
                for chart in charts.values():
                    return chart
        if not findings.is_sample:
            raise UserError(
                f"{name} has no factors to draw results over. Its charts are in its report"
            )
        source = source_of(findings, results, ledger, config, steps_of)
        return draw(within(figure, config.comparison.where), source)


def chart_of_table(
    sources: Sequence[str], workspace: Path, request: Request, sheet: str | None, figure: Figure
) -> tuple[alt.TopLevelMixin, list[str]]:
    """Return a chart of another program's table, and the notes on how the table was read.

    Args:
        sources: Files, a folder, or `mlflow:NAME`.
        workspace: The workspace folder, which is used for an `mlflow:` source.
        request: The columns that identify points, seeds, runs and steps.
        sheet: The sheet to read from a workbook.
        figure: What to draw.

    Raises:
        UserError: The table cannot be read, or the figure cannot be drawn.
    """
    keys = [*request.points, *(name for name in request.seeds if name != ROW), *request.columns]
    tables = read_tables(sources, keys, workspace, sheet)
    request = replace(request, command=("quorumlab", "plot", *sources))
    table = results_of_table(tables, request)
    axis_values = [*figure.y, *([figure.x] if figure.x not in (None, STEP) else [])]
    operands = [
        name for text in axis_values for name in formula_of(str(text), table.metrics).operands
    ]
    settings = table.runs[0].point
    results = [
        name
        for name in operands
        if (name not in settings and name.isidentifier()) or parse_expression(name)
    ]
    if set(results) - {name for run in table.runs for name in run.metrics}:
        table = results_of_table(tables, replace(request, metrics=tuple(dict.fromkeys(results))))
    try:
        return draw(figure, Source(table.runs)), [*table.notes, *table.warnings]
    except UserError as error:
        if not error.code.endswith("-factor"):
            raise
        advice = "If that is another column of the table, add it to --point"
        raise UserError(error, code=error.code, advice=advice) from error


def write_chart(chart: alt.TopLevelMixin, file: Path) -> None:
    """Write a chart in the format of the file's suffix."""
    drawing = drawing_of("plot", chart)
    suffix = file.suffix.lower()
    is_page = suffix == ".html"
    write_whole(file, figure_page(drawing) if is_page else drawing.draw().content(suffix))
