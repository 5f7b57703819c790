"""Write and read the series of runs as arrays. Other modules do not know how they are stored."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Any

import numpy as np
from numpy.typing import NDArray
from sqlalchemy import Connection, select

from quorumlab.sim_core.ledger.experiments import in_parts
from quorumlab.sim_core.ledger.rows import insert_rows
from quorumlab.sim_core.ledger.tables import RUNS, entry_table
from quorumlab.sim_core.ledger.transactions import Database
from quorumlab.sim_core.runs.series import Series
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.simulation import STEP_METRIC

TABLE = entry_table(STEP_METRIC)
RUNS_AT_ONCE = 50


def insert_series(connection: Connection, segments: Iterable[tuple[int, Segment, int]]) -> None:
    """Write the series of segments, each given with its run and the first step that is new."""
    rows = [
        (run, step, name, None if math.isnan(value) else value)
        for run, segment, first_new in segments
        if first_new < segment.next_step
        for name, values in segment.series.items()
        for step, value in enumerate(values[first_new - segment.first_step :].tolist(), first_new)
    ]
    rows.sort(key=itemgetter(0, 1))  # in the order of the primary key, pages fill up
    insert_rows(connection, TABLE, rows)


def read_series(
    ledger: Database, horizons: Mapping[int, int], names: Collection[str] | None = None
) -> Iterator[tuple[int, Series]]:
    """Yield the number and the series of each run that has any, a few runs in memory at a time.

    `horizons` has the steps to read of each run, and `names` limits the series. Those of a run
    of one step, such as the lists that a function returns, may be longer than the run.
    """
    runs = list(horizons)
    for first in range(0, len(runs), RUNS_AT_ONCE):
        part = runs[first : first + RUNS_AT_ONCE]
        wanted = select(TABLE).where(TABLE.c.run.in_(part)).order_by(TABLE.c.run)
        if names is not None:
            wanted = wanted.where(TABLE.c.name.in_(list(names)))
        with ledger.reading() as connection:
            rows = connection.execute(wanted).all()
            single = select(RUNS.c.id).where(RUNS.c.id.in_(part), RUNS.c.steps == 1)
            whole = set(connection.execute(single).scalars())
        for run, own in groupby(rows, key=itemgetter(0)):
            yield run, _arrays(own, None if run in whole else horizons[run])


def _arrays(rows: Iterator[Sequence[Any]], horizon: int | None) -> Series:
    found: dict[str, dict[int, float | None]] = {}
    for _, step, name, value in rows:
        if step >= 0 and (horizon is None or step < horizon):
            found.setdefault(name, {})[step] = value
    return {name: by_step([*found[name]], [*found[name].values()]) for name in sorted(found)}


def by_step(steps: Any, values: Any) -> NDArray[np.float64]:
    """Return an array that has each value at its step.

    >>> by_step([0, 2], [1.0, 3.0]).tolist()
    [1.0, nan, 3.0]
    """
    array = np.full(np.max(steps) + 1, np.nan)
    array[steps] = values
    return array


def series_names(ledger: Database, runs: Sequence[int]) -> list[str]:
    """Return the names of the series that any of the runs has."""
    names: set[str] = set()
    with ledger.reading() as connection:
        for part in in_parts(runs):
            wanted = select(TABLE.c.name).where(TABLE.c.run.in_(part)).distinct()
            names.update(connection.execute(wanted).scalars())
    return sorted(names)
