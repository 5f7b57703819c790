"""Ledger queries that several pages share."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pandas as pd
from sqlalchemy import Table, case, event, func, select

from quorumlab.sim_core.ledger.access import find_experiment, state_of
from quorumlab.sim_core.ledger.engine import open_for_reading
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import EXPERIMENT_RUNS, RUNS, SUMMARIES, entry_table
from quorumlab.sim_core.models.network.tables import ENTRY_TABLES
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.simulation import STEP_METRIC
from quorumlab.sim_core.workspace import existing_workspace, read_ledger_settings

MAX_CURVES = 12
MAX_ROWS = 500_000
"""Maximum number of ledger rows read for a chart."""
METRICS: Any = ENTRY_TABLES["metrics"]
STEP_METRICS: Table = entry_table(STEP_METRIC)
USES = EXPERIMENT_RUNS.c
STEPS_DONE = case((RUNS.c.steps < USES.horizon, RUNS.c.steps), else_=USES.horizon)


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
    # A longer experiment may continue a run that this one has finished.
    is_finished = (RUNS.c.state == "running") & SUMMARIES.c.run.is_not(None)
    has_summary = (SUMMARIES.c.run == RUNS.c.id) & (SUMMARIES.c.horizon == USES.horizon)
    columns = [
        RUNS.c.run_key.label("run"),
        USES.point,
        USES.replicate,
        case((is_finished, "finished"), else_=RUNS.c.state).label("state"),
        STEPS_DONE.label("steps"),
        USES.horizon.label("of"),
        RUNS.c.wall_seconds.label("seconds"),
        RUNS.c.error,
        RUNS.c.id,
        RUNS.c.detail,
        func.coalesce(SUMMARIES.c.head, RUNS.c.head).label("head"),
        RUNS.c.config["model"].as_string().label("model"),
        RUNS.c.config["simulation"]["nodes"].as_integer().label("nodes"),
    ]
    wanted = (
        select(*columns)
        .join(EXPERIMENT_RUNS, USES.run == RUNS.c.id)
        .outerjoin(SUMMARIES, has_summary)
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
        .join(RUNS, RUNS.c.id == USES.run)
        .join(METRICS, (METRICS.c.run == RUNS.c.id) & (METRICS.c.step == STEPS_DONE - 1))
        .where(USES.experiment == name)
    )
    with ledger.reading() as connection:
        nodes_up, pending = connection.execute(wanted).one()
    return {"nodes_up": int(nodes_up or 0), "pending": int(pending or 0)}


def step_metric_names(ledger: Ledger, name: str) -> list[str]:
    """Return the metrics that an experiment has for each step."""
    mine = select(USES.run).where(USES.experiment == name).limit(1).scalar_subquery()
    wanted = select(STEP_METRICS.c.name).where(STEP_METRICS.c.run == mine, STEP_METRICS.c.step == 0)
    with ledger.reading() as connection:
        found = list(connection.execute(wanted).scalars())
    return found or [column for column in METRICS.c.keys() if column not in ("run", "step")]  # noqa: SIM118


def metric_curves(ledger: Ledger, name: str, metric: str, max_points: int) -> pd.DataFrame:
    """Return the mean of a metric over replicates: point, step, mean, runs.

    Args:
        ledger: An open ledger.
        name: The experiment; its first 12 points are read.
        metric: One of `step_metric_names`.
        max_points: Rows to return at most. Steps between them are left out.
    """
    labels = point_labels(ledger, name)[:MAX_CURVES]
    table, value = METRICS, METRICS.c.get(metric)
    if value is None:
        table = select(STEP_METRICS).where(STEP_METRICS.c.name == metric).subquery()
        value = table.c.value
    with ledger.reading() as connection:
        longest = select(func.max(STEPS_DONE)).join(EXPERIMENT_RUNS, USES.run == RUNS.c.id)
        steps = connection.execute(longest.where(USES.experiment == name)).scalar_one() or 1
        every = -(-steps * len(labels) // max_points)
        mean = func.avg(value).label("mean")
        wanted = (
            select(USES.point, table.c.step, mean, func.count(value).label("runs"))
            .join(table, table.c.run == USES.run)
            .where(USES.experiment == name, USES.point < len(labels))
            .where(USES.replicate < max(1, MAX_ROWS // (steps * len(labels))))
            .where(table.c.step < USES.horizon, table.c.step % every == 0, value.is_not(None))
            .group_by(USES.point, table.c.step)
            .order_by(USES.point, table.c.step)
        )
        found = pd.read_sql(wanted, connection)
    found["point"] = [labels[index] for index in found["point"]]
    return found.astype({"mean": float})
