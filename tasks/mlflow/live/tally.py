"""Running counts and means of an experiment. Each finished run is read from the ledger once."""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.experiments import in_parts
from quorumlab.sim_core.ledger.run_queries import keys_in_order
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.results.means.survivors import LOST
from quorumlab.sim_core.results.records.record import RunRecord, whole_runs
from quorumlab.sim_core.results.records.units import UNITS, common_units
from quorumlab.sim_core.results.stored_runs import run_records
from quorumlab.sim_core.runs.run_row import ENDED, RunRow, State
from quorumlab.sim_core.settings.metrics.expressions import LENGTH
from quorumlab.sim_core.settings.metrics.meanings import Meanings, from_json
from quorumlab.tasks.mlflow.contents.descriptions import error_of_run
from quorumlab.tasks.mlflow.contents.names import first_result


@dataclass
class PointTally:
    """The running counts and means of a point."""

    first: RunRecord
    states: Counter[str] = field(default_factory=Counter)
    means: defaultdict[str, float] = field(default_factory=lambda: defaultdict(float))
    n_values: Counter[str] = field(default_factory=Counter)
    is_published: bool = True
    """Whether MLflow already has the point's final result."""
    error: str = ""
    """The error of the point's first failed run, in Markdown."""

    def add(self, record: RunRecord) -> None:
        """Add a finished run to the means."""
        for name, value in record.metrics.items():
            if value is not None and not math.isnan(value):
                self.n_values[name] += 1
                self.means[name] += (value - self.means[name]) / self.n_values[name]

    def mean(self, name: str) -> float:
        """Return the mean so far, or NaN if it is infinite or there is none (`survivors.py`)."""
        mean = self.means.get(name, math.nan)
        n_ended = sum(self.states[state] for state in (State.FINISHED, *LOST))
        is_whole = self.n_values[name] == n_ended or self.first.meanings.skips_missing(name)
        return mean if is_whole and math.isfinite(mean) else math.nan


class Tally:
    """The running counts and means of an experiment."""

    def __init__(self, ledger: Ledger, name: str, *, has_means: bool) -> None:
        """Create an empty tally."""
        self.ledger = ledger
        self.name = name
        self.has_means = has_means
        self.points: dict[int, PointTally] = {}
        self.states = Counter[str]()
        self._state_of: dict[str, str] = {}
        self._unread: dict[str, None] = {}
        self._has_read_all = False
        self._ended: set[int] = set()
        """The points for the next `read` to return. They are kept if a read fails halfway."""
        self._metrics: dict[str, None] = {}
        self._meanings = Meanings()
        self._experiment: Experiment | None = None
        """It is slow to read with many points, so it is read again only if a round has added some."""
        self._with_units: dict[str, RunRow] = {}
        """The first run with each set of units, used to keep the unit of each mean constant."""

    def read(self, changed: Iterable[str]) -> list[int]:
        """Read the changed runs, and return the indexes of the points in which runs have ended.

        The first call reads all runs of the experiment.
        """
        self._unread |= dict.fromkeys(changed)
        unread = list(self._unread) if self._has_read_all else keys_in_order(self.ledger, self.name)
        for keys in in_parts(unread):
            self._read([key for key in keys if self._state_of.get(key) != State.FINISHED])
        self._unread.clear()
        self._has_read_all = bool(self._state_of)
        ended = self._ended
        self._ended = set()
        return sorted(ended)

    def _read(self, keys: Sequence[str]) -> None:
        """Add one chunk of runs to the tally. Reading in chunks limits memory use."""
        rows = self.ledger.runs_of(self.name, keys=keys)
        firsts = {row.point: row for row in reversed(rows) if row.point not in self.points}
        needed = [row for row in rows if self._is_in_mean(row) or firsts.get(row.point) is row]
        for row, record in zip(needed, self._records(needed), strict=True):
            if row.point not in self.points:
                self.points[row.point] = PointTally(record)
            if self._is_in_mean(row):
                self.points[row.point].add(record)
                self._metrics |= dict.fromkeys(record.metrics)
                self._meanings = record.meanings
        for row in rows:
            self._count(row)
        self._ended.update(row.point for row in rows if row.state in ENDED)

    def first_metric(self) -> str | None:
        """Return the metric whose mean the live runs show, or None until a run has finished."""
        # Records have the length metric only if they are read together with a run that stopped
        # early.
        named = tuple(name for name in self._meanings.named if name != LENGTH)
        main = replace(self._meanings, named=named).main(self._metrics)
        return first_result(main, next(iter(self.points.values())).first)

    def _is_in_mean(self, row: RunRow) -> bool:
        return self.has_means and row.state == State.FINISHED

    def _count(self, row: RunRow) -> None:
        point = self.points[row.point]
        previous_state = self._state_of.get(row.run_key)
        for states in (self.states, point.states):
            states[row.state] += 1
            if previous_state is not None:
                states[previous_state] -= 1
        if row.error and not point.error:
            point.error = error_of_run(row.run_key, point.first.label, row.state, row.error)
        point.is_published &= row.published and row.has_result
        self._state_of[row.run_key] = row.state

    def _records(self, rows: Sequence[RunRow]) -> Sequence[RunRecord]:
        if not rows:
            return []
        experiment = self._experiment
        if experiment is None or any(row.point >= len(experiment.points) for row in rows):
            experiment = find_experiment(self.ledger, self.name)
            self._experiment = experiment
        for row in rows:
            if row.has_result:
                self._with_units.setdefault(repr(row.details.get(UNITS)), row)
        declared = from_json(experiment.metrics or {})
        records = run_records(
            self.ledger,
            self.name,
            [point["label"] for point in experiment.points],
            [point["values"] for point in experiment.points],
            units=common_units([*self._with_units.values(), *rows], declared),
            with_series=False,
            rows=rows,
        )
        return whole_runs(records)
