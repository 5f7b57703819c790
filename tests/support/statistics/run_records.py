"""Runs as the ledger gives them, made up for tests of comparisons, reports and searches.

Make rows with `record` or `records`, add the lists, and pass them to `as_runs`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from quorumlab.sim_core.built_in.adapter.metric_meanings import METRICS
from quorumlab.sim_core.ledger.earlier.plain_warnings import from_stored
from quorumlab.sim_core.results.record import PointFacts, RunRecord
from quorumlab.sim_core.results.runs import Runs
from quorumlab.sim_core.settings.metrics.meanings import Meanings, merged

NETWORK = Meanings(METRICS)
OF_POINT = {
    "label": "label",
    "point_index": "index",
    "point": "values",
    "config": "config",
    "origin": "origin",
    "seed_is_given": "has_given_seeds",
    "is_deterministic": "is_deterministic",
}
"""The keywords that describe a run's point, with their fields in `PointFacts`."""


class Row(RunRecord):
    """A run together with the meanings that `as_runs` gives to its experiment."""

    meanings: Meanings = NETWORK


def record(label: str, replicate: int, metrics: dict[str, Any], **changes: Any) -> Row:
    """Return a finished run of a point. `changed` lists the keywords."""
    row = Row(
        f"{label}{replicate}",
        PointFacts(label),
        metrics,
        replicate=replicate,
        seed=1,
        steps=1,
        horizon=1,
    )
    return changed(row, **changes)


def changed(row: Row, **changes: Any) -> Row:
    """Return a row with other `meanings`, fields of `RunRecord`, or keywords in `OF_POINT`."""
    meanings = changes.pop("meanings", row.meanings)
    of_point = {OF_POINT[name]: changes.pop(name) for name in OF_POINT if name in changes}
    if stored := changes.get("details", {}).get("warnings"):
        changes.setdefault("model_warnings", tuple(map(from_stored, stored)))
    row = row._replace(point=replace(row.point, **of_point), **changes)
    row.meanings = meanings
    return row


def records(label: str, seed: int = 1, **values: Sequence[float | None] | np.ndarray) -> list[Row]:
    """Return a run per value; every metric has the same number of values."""
    n = len(next(iter(values.values())))
    return [
        record(label, i, {metric: v[i] for metric, v in values.items()}, seed=seed)
        for i in range(n)
    ]


def as_runs(rows: Iterable[Row] | Runs, meanings: Meanings | None = None) -> Runs:
    """Return the columns of some rows. Rows with equal facts about their point share them."""
    if isinstance(rows, Runs):
        return rows if meanings is None else rows.with_meanings(meanings)
    rows = list(rows)
    points: dict[str, PointFacts] = {}

    def shared(point: PointFacts) -> PointFacts:
        known = points.setdefault(point.label, point)
        is_same = all(getattr(known, name) == getattr(point, name) for name in OF_POINT.values())
        return known if is_same else point

    return Runs.of(
        (row._replace(point=shared(row.point)) for row in rows),
        merged(row.meanings for row in rows) if meanings is None else meanings,
    )


def rows_of(runs: Iterable[Row] | Runs) -> list[Row]:
    """Return the rows of some runs, to be read or changed one at a time."""
    if not isinstance(runs, Runs):
        return list(runs)
    return [
        changed(Row(*run), metrics=dict(run.metrics), meanings=runs.meanings) for run in runs.each()
    ]


def with_changes(runs: Iterable[Row] | Runs, **changes: Any) -> Runs:
    """Return the runs with the same changes to each. A function gets the row and gives the value."""

    def of(row: Row) -> dict[str, Any]:
        return {name: new(row) if callable(new) else new for name, new in changes.items()}

    return as_runs(changed(row, **of(row)) for row in rows_of(runs))
