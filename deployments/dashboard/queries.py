"""Ledger queries that several pages share."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd
from sqlalchemy import event, func, select

from quorumlab.sim_core.analysis.comparison.factors import Factor
from quorumlab.sim_core.analysis.comparison.sweeps.layout import Layout
from quorumlab.sim_core.analysis.frames import steps_in_parts
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.analysis.series import stored_series
from quorumlab.sim_core.built_in.adapter.model import NETWORK
from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.entries import METRIC_COUNTS, METRIC_VALUES
from quorumlab.sim_core.findings.figures.arrangement import arrange
from quorumlab.sim_core.findings.figures.marks import Subject
from quorumlab.sim_core.findings.figures.over_factors import over_factors
from quorumlab.sim_core.findings.figures.over_steps import courses_of
from quorumlab.sim_core.findings.figures.roles import POINT
from quorumlab.sim_core.findings.figures.source import Source
from quorumlab.sim_core.findings.figures.table import Entry, FigureTable
from quorumlab.sim_core.ledger.access import find_experiment, state_of
from quorumlab.sim_core.ledger.engine import open_for_reading
from quorumlab.sim_core.ledger.experiments import LINKED_RUNS, OWN_COLUMNS
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import EXPERIMENT_RUNS, RUNS
from quorumlab.sim_core.metrics.meanings import Meanings
from quorumlab.sim_core.metrics.names import COLUMNS, PREFIX
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.system.folders.workspace import existing_workspace, read_ledger_settings

MAX_CURVES = 12
MAX_ROWS = 500_000
"""Maximum number of ledger rows read for a chart."""
METRICS: Any = ENTRY_TABLES["metrics"]
USES = EXPERIMENT_RUNS.c


@contextmanager
def open_ledger(folder: Path) -> Iterator[Ledger]:
    """Open the ledger of a workspace for reading. It changes only if an earlier release wrote it.

    Raises:
        WorkspaceError: there is none, or it cannot be read.
    """
    workspace = existing_workspace(folder)
    engine = open_for_reading(workspace.database, read_ledger_settings(workspace))
    if engine.dialect.name == "sqlite":  # PostgreSQL's transactions are read-only
        event.listen(engine, "connect", lambda opened, _: opened.execute("PRAGMA query_only=1"))
    ledger = Ledger(engine, CheckpointFolder(workspace.checkpoints), attempts=1)
    try:
        yield ledger
    finally:
        ledger.dispose()


def experiments(ledger: Ledger) -> dict[str, str]:
    """Return the state of each experiment, the latest first."""
    return {found.name: state_of(ledger, found) for found in ledger.experiments()}


def run_table(ledger: Ledger, name: str) -> pd.DataFrame:
    """Return one row per run of an experiment. The column `run` is its key."""
    columns = [
        RUNS.c.run_key.label("run"),
        USES.point,
        USES.replicate,
        OWN_COLUMNS["state"].label("state"),
        USES.steps_done.label("steps"),
        USES.horizon.label("of"),
        OWN_COLUMNS["wall_seconds"].label("seconds"),
        OWN_COLUMNS["error"].label("error"),
        RUNS.c.id,
        RUNS.c.detail,
        USES.ledger_head.label("head"),
        func.coalesce(RUNS.c.config["model"].as_string(), NETWORK.name).label("model"),
        RUNS.c.config["simulation"]["nodes"].as_integer().label("nodes"),
    ]
    wanted = (
        select(*columns)
        .select_from(LINKED_RUNS)
        .where(USES.experiment == name)
        .order_by(USES.point, USES.replicate)
    )
    labels = point_labels(ledger, name)
    with ledger.reading() as connection:
        table = pd.read_sql(wanted, connection)
    table["point"] = [labels[index] for index in table["point"]]
    return table


def point_labels(ledger: Ledger, name: str) -> list[str]:
    """Return the labels of an experiment's points.

    Raises:
        UserError: there is no experiment of this name.
    """
    return [str(point["label"]) for point in find_experiment(ledger, name).points]


def newest_step(ledger: Ledger, name: str) -> dict[str, int]:
    """Return sums over the newest step of each run: `nodes_up` and `pending` proposals."""
    wanted = (
        select(func.sum(METRICS.c.nodes_up), func.sum(METRICS.c.pending))
        .select_from(EXPERIMENT_RUNS)
        .join(METRICS, (METRICS.c.run == USES.run) & (METRICS.c.step == USES.steps_done - 1))
        .where(USES.experiment == name)
    )
    with ledger.reading() as connection:
        nodes_up, pending = connection.execute(wanted).one()
    return {"nodes_up": int(nodes_up or 0), "pending": int(pending or 0)}


def step_metric_names(ledger: Ledger, name: str) -> list[str]:
    """Return the metrics that an experiment has for each step, the main ones first."""
    if _is_network(ledger, name):
        names = [*METRIC_COUNTS, *METRIC_VALUES]
        meanings = Meanings(NETWORK.metrics)
    else:
        results = collect_results(ledger, name)
        started = {record.point_index: record for record in results.records if record.steps}
        names = list(stored_series(ledger, list(started.values())[:MAX_CURVES]))
        meanings = results.meanings
    return list(dict.fromkeys([*meanings.main(names), *names]))


def models_by_experiment(ledger: Ledger) -> dict[str, str]:
    """Return the model of each experiment, the latest first."""
    return {each.name: str(each.config["model"]) for each in ledger.experiments()}


def _is_network(ledger: Ledger, name: str) -> bool:
    return bool(find_experiment(ledger, name).config.get("model", NETWORK.name) == NETWORK.name)


def metric_curves(ledger: Ledger, name: str, metric: str) -> list[FigureTable]:
    """Return the table of a metric over the steps so far, with a curve for each of the first 12 points.

    If the runs have a single step, return the table of the points' means. The list is empty if no
    run has a value yet.
    """
    records = [r for r in collect_results(ledger, name).records if r.point_index < MAX_CURVES]
    n_points = len({record.label for record in records})
    is_network = _is_network(ledger, name)
    n_steps = max(1, *(r.steps if is_network else r.ledger_rows for r in records))
    n_replicates = max(1, MAX_ROWS // (n_points * n_steps))
    # A run that is under way counts with the steps that it has.
    started = [
        replace(record, state=State.FINISHED)
        for record in records
        if record.replicate < n_replicates and record.steps
    ]
    if not started:
        return []
    time = readable_config(find_experiment(ledger, name)).output.time
    source = Source(started, steps_of=partial(steps_in_parts, ledger), time=time)
    labels = tuple(source.examples)
    layout = Layout(labels, (Factor(POINT, labels),), True, True)
    column = PREFIX + metric if metric in COLUMNS else metric
    courses = courses_of(source, arrange(layout, None, [0]), [column])
    if courses or all(run.metrics.get(metric) is None for run in started):
        return list(courses.values())
    return [over_factors(Subject(source, arrange(layout, 0), (Entry(metric, metric),)), "curves")]
