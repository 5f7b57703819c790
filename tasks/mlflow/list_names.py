"""Let MLflow's list tell points apart, although it shows only the beginning of their names.

The points `delivery_interval-5_reorder_threshold-2` and `delivery_interval-10_reorder_threshold-2` would both
appear as `delivery_inter`. So they are listed as `5, 2 (delivery_interval-5_reorder_threshold-2)` and so on.

Users' scripts search for `run_name = LABEL`, which must keep working. MLflow stores a name twice: its pages show
the column `runs.name`, and its searches and frames read the tag `mlflow.runName`. Its API always sets both, so this
module changes the column itself. That is possible only in the workspace's own database.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path

from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.errors import ServiceUnavailable
from quorumlab.sim_core.findings.point_words import PointWords
from quorumlab.sim_core.text.messages import shortened
from quorumlab.tasks.mlflow.database import DATABASE

SHOWN = 14
"""About so many characters of a nested run's name fit into the list."""
MAX_VALUES = 100
WAIT_SECONDS = 30.0


def listed_names(runs: Sequence[RunRecord]) -> dict[str, str]:
    """Return the names for the list by label. The result is empty if the labels themselves will do."""
    labels = {run.label for run in runs}
    if len({label[:SHOWN] for label in labels}) == len(labels):
        return {}
    names = {}
    for label, (name, values) in PointWords.of(runs).pieces.items():
        if values:
            start = ", ".join(filter(None, [*(text for _, text in values), name]))
            names[label] = f"{shortened(start, MAX_VALUES)} ({label})"
    return names


def show_names(workspace: Path, names: Mapping[str, str], run_ids: Mapping[str, str]) -> None:
    """Give runs their `listed_names`, unless a user has renamed them. Both mappings are by label.

    Raises:
        ServiceUnavailable: the database cannot be written.
    """
    rows = [(names[label], run_id, label) for label, run_id in run_ids.items() if label in names]
    if not rows:
        return
    path = workspace / DATABASE
    try:
        with closing(sqlite3.connect(path, timeout=WAIT_SECONDS)) as database, database:
            database.executemany("UPDATE runs SET name = ? WHERE run_uuid = ? AND name = ?", rows)
    except sqlite3.Error as error:
        raise ServiceUnavailable(f"{path} cannot be written: {error}") from error
