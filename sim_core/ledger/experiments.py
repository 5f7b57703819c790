"""Experiments and their runs in the ledger database: what is planned, finished, valid, published."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sqlalchemy import ColumnElement, Connection, Table, func, literal_column, select, text, update
from sqlalchemy.dialects import postgresql, sqlite

from quorumlab.sim_core.ledger.row_checks import checked_experiment, checked_runs
from quorumlab.sim_core.ledger.tables import (
    CHECKPOINTS,
    EXPERIMENT_RUNS,
    EXPERIMENTS,
    RUNS,
    SERIES,
    SUMMARIES,
    Experiment,
    row_tables,
)
from quorumlab.sim_core.ledger.transactions import Database
from quorumlab.sim_core.run_row import RunRow, State
from quorumlab.sim_core.runs.simulate import RunSpec

KEYS_AT_ONCE = 1_000
"""Values in one IN (...)."""
ERASED: dict[str, Any] = {
    "state": State.PLANNED,
    "steps": 0,
    "head": None,
    "claimed_at": None,
    "wall_seconds": 0.0,
    "cpu_seconds": 0.0,
    "peak_rss_mb": 0.0,
    "error": None,
    "tries": 0,
}
"""A run's row before anything happens, except its epoch."""


def planned_run(spec: RunSpec, settings: dict[str, Any]) -> dict[str, Any]:
    """Return the columns of a run, besides its key, that follow from its specification."""
    return {
        "config": settings,
        "seed": spec.seed,
        "replicate": spec.replicate,
        "model_version": spec.model.version(),
        "detail": spec.detail,
    }


def in_parts(values: Sequence[Any]) -> list[Sequence[Any]]:
    """Return values in parts that fit into one IN (...)."""
    return [values[at : at + KEYS_AT_ONCE] for at in range(0, len(values), KEYS_AT_ONCE)]


def among(column: ColumnElement[int], runs: Sequence[int]) -> ColumnElement[bool]:
    """Return the condition that a column has one of some thousand run numbers.

    They are written into the statement, since SQLAlchemy takes long to bind so many values.

    >>> print(among(RUNS.c.id, [3, 1]))
    run.id IN (3,1)
    """
    return column.op("IN", is_comparison=True)(
        literal_column(f"({','.join(f'{n:d}' for n in runs)})")
    )


class ExperimentTables(Database):
    """Reads and writes the rows of experiments and their runs."""

    def _insert(self, table: Table) -> Any:
        """Return an INSERT that supports ON CONFLICT."""
        return (sqlite if self.engine.dialect.name == "sqlite" else postgresql).insert(table)

    def register(self, experiment: Experiment, planned: Sequence[tuple[int, RunSpec]]) -> None:
        """Write an experiment, and point and specification of its runs; those that exist are shared."""
        columns = experiment.model_dump()
        configs = {id(spec.config): spec for _, spec in planned}  # which runs of a point share
        settings = {key: spec.model.identity(spec.config) for key, spec in configs.items()}
        changing = {k: v for k, v in columns.items() if k not in ("name", "created_at")}

        def write(connection: Connection) -> None:
            statement = self._insert(EXPERIMENTS).values(**columns)
            connection.execute(
                statement.on_conflict_do_update(index_elements=["name"], set_=changing)
            )
            for part in in_parts(planned):
                self._plan(connection, experiment.name, part, settings)

        self.write(write)

    def _plan(
        self,
        connection: Connection,
        name: str,
        planned: Sequence[tuple[int, RunSpec]],
        settings: Mapping[int, dict[str, Any]],
    ) -> None:
        rows = [
            {
                "run_key": spec.run_key,
                "epoch": 0,
                **planned_run(spec, settings[id(spec.config)]),
                **ERASED,
            }
            for _, spec in planned
        ]
        connection.execute(self._insert(RUNS).on_conflict_do_nothing(), rows)
        keys = [spec.run_key for _, spec in planned]
        found = connection.execute(
            select(RUNS.c.run_key, RUNS.c.id).where(RUNS.c.run_key.in_(keys))
        )
        ids = dict(found.tuples().all())
        statement = self._insert(EXPERIMENT_RUNS)
        new = statement.excluded
        statement = statement.on_conflict_do_update(
            index_elements=["experiment", "run"],
            set_={
                "point": new.point,
                "published": (EXPERIMENT_RUNS.c.horizon == new.horizon)
                & EXPERIMENT_RUNS.c.published,
                "horizon": new.horizon,
            },
        )
        uses = [
            {
                "experiment": name,
                "run": ids[spec.run_key],
                "point": point,
                "replicate": spec.replicate,
                "horizon": spec.steps,
                "published": False,
            }
            for point, spec in planned
        ]
        connection.execute(statement, uses)

    def experiment(self, name: str) -> Experiment | None:
        """Return the row of an experiment, or None.

        Raises:
            LedgerFailed: the row is damaged.
        """
        with self.reading() as connection:
            row = connection.execute(select(EXPERIMENTS).where(EXPERIMENTS.c.name == name))
            found = row.mappings().one_or_none()
        return checked_experiment(dict(found)) if found else None

    def has_experiment(self, name: str) -> bool:
        """Return whether there is an experiment."""
        with self.reading() as connection:
            found = connection.execute(select(EXPERIMENTS.c.name).where(EXPERIMENTS.c.name == name))
            return found.first() is not None

    def experiments(self) -> list[Experiment]:
        """Return all experiments, the latest first.

        Raises:
            LedgerFailed: a row is damaged.
        """
        with self.reading() as connection:
            rows = connection.execute(select(EXPERIMENTS).order_by(EXPERIMENTS.c.updated_at.desc()))
            return [checked_experiment(dict(row)) for row in rows.mappings()]

    def set_experiment(self, name: str, *, was: str | None = None, **values: Any) -> None:
        """Change columns of an experiment, with `was` only if that is its state."""
        statement = update(EXPERIMENTS).where(EXPERIMENTS.c.name == name)
        if was is not None:
            statement = statement.where(EXPERIMENTS.c.state == was)
        self.execute(statement.values(updated_at=time.time(), **values))

    def runs_of(self, name: str, keys: Sequence[str] | None = None) -> list[RunRow]:
        """Return the runs of an experiment with their summaries, by point and replicate.

        With `keys`, some thousands at most, it returns these runs only.

        Raises:
            LedgerFailed: a row is damaged.
        """
        statement = (
            select(
                RUNS,
                EXPERIMENT_RUNS.c.point,
                EXPERIMENT_RUNS.c.horizon,
                EXPERIMENT_RUNS.c.mlflow_run_id,
                EXPERIMENT_RUNS.c.published,
                SUMMARIES.c.metrics.label("summary"),
                SUMMARIES.c.head.label("summary_head"),
                SUMMARIES.c.validated,
                SUMMARIES.c.details,
            )
            .join(EXPERIMENT_RUNS, EXPERIMENT_RUNS.c.run == RUNS.c.id)
            .outerjoin(
                SUMMARIES,
                (SUMMARIES.c.run == RUNS.c.id) & (SUMMARIES.c.horizon == EXPERIMENT_RUNS.c.horizon),
            )
            .where(EXPERIMENT_RUNS.c.experiment == name)
            .order_by(EXPERIMENT_RUNS.c.point, EXPERIMENT_RUNS.c.replicate)
        )
        if keys is not None:
            statement = statement.where(RUNS.c.run_key.in_(keys))
        with self.reading() as connection:
            found = connection.execute(statement)
            names, rows = list(found.keys()), found.all()
        return checked_runs(name, [dict(zip(names, row, strict=True)) for row in rows])

    def has_steps(self, name: str) -> bool:
        """Return whether any run of an experiment has committed a step."""
        begun = select(RUNS.c.id).join(EXPERIMENT_RUNS, EXPERIMENT_RUNS.c.run == RUNS.c.id)
        begun = begun.where(EXPERIMENT_RUNS.c.experiment == name, RUNS.c.steps > 0)
        with self.reading() as connection:
            return connection.execute(begun.limit(1)).first() is not None

    def row_counts(self, runs: Sequence[int]) -> dict[int, int]:
        """Return how many entries and blocks the ledger has of each run. Each value is an entry."""
        counts: dict[int, int] = dict.fromkeys(runs, 0)
        with self.reading() as connection:
            for table in row_tables():
                n_rows = func.sum(SERIES.c.n_values) if table is SERIES else func.count()
                grouped = select(table.c.run, n_rows).group_by(table.c.run)
                for part in in_parts(runs):
                    wanted = grouped.where(among(table.c.run, part))
                    for run, count in connection.execute(wanted).all():
                        counts[run] += int(count)
        return counts

    def count_checkpoints(self, name: str) -> int:
        """Return how many checkpoints the runs of an experiment have."""
        mine = select(EXPERIMENT_RUNS.c.run).where(EXPERIMENT_RUNS.c.experiment == name)
        with self.reading() as connection:
            found = connection.execute(select(func.count()).where(CHECKPOINTS.c.run.in_(mine)))
            return found.scalar_one()

    def set_published(self, name: str, mlflow_runs: Mapping[int, str | None]) -> None:
        """Mark runs of an experiment, by their numbers, as complete in MLflow, and in which run."""
        values = [{"name": name, "run": run, "id": found} for run, found in mlflow_runs.items()]
        statement = "UPDATE experimentrun SET mlflow_run_id = :id, published = true"
        self.execute(text(f"{statement} WHERE experiment = :name AND run = :run"), values)

    def set_validated(self, fingerprints: Iterable[tuple[int, int, str]]) -> None:
        """Mark runs, by number and horizon, as valid, with the fingerprint of what was checked."""
        values = [{"run": run, "to": to, "found": found} for run, to, found in fingerprints]
        statement = "UPDATE summary SET validated = :found WHERE run = :run AND horizon = :to"
        if values:
            self.execute(text(statement), values)

    def quarantine(self, name: str, reasons: Mapping[str, str]) -> None:
        """Quarantine runs of an experiment, given by run key with the reason; release its other runs."""
        mine = select(EXPERIMENT_RUNS.c.run).where(EXPERIMENT_RUNS.c.experiment == name)
        held = RUNS.c.id.in_(mine) & (RUNS.c.state == State.QUARANTINED)
        values = [{"key": key, "reason": reason} for key, reason in sorted(reasons.items())]
        statement = "UPDATE run SET state = 'quarantined', error = :reason WHERE run_key = :key"

        def replace_all(connection: Connection) -> None:
            """Release all first: a list of the exceptions could exceed the database's limit."""
            connection.execute(update(RUNS).where(held).values(state=State.FINISHED, error=None))
            if values:
                connection.execute(text(statement), values)

        self.write(replace_all)
