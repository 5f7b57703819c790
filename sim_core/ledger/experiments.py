"""Experiments and their runs in the ledger database: what is planned, finished, valid, published."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Any

from sqlalchemy import (
    ColumnElement,
    Connection,
    Table,
    Text,
    cast,
    func,
    literal_column,
    select,
    text,
    update,
)
from sqlalchemy.dialects import sqlite

from quorumlab.sim_core.ledger.engine import as_json
from quorumlab.sim_core.ledger.row_checks import checked_experiment, checked_runs, read_json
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
from quorumlab.sim_core.ledger.transactions import Database, execute_many
from quorumlab.sim_core.runs.draws import DRAWN, Drawn
from quorumlab.sim_core.runs.run_row import RunRow, State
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
BEFORE_DRAW = f',"{DRAWN}":'
PLAN_RUN = """
    INSERT INTO run (run_key, config, model_version, seed, replicate, detail,
        epoch, state, steps, wall_seconds, cpu_seconds, peak_rss_mb, tries)
    VALUES (?, ?, ?, ?, ?, ?, 0, 'planned', 0, 0, 0, 0, 0) ON CONFLICT DO NOTHING"""
USE_RUN = """
    INSERT INTO experimentrun (experiment, run, point, replicate, horizon, published)
    SELECT ?, id, ?, ?, ?, false FROM run WHERE run_key = ?
    ON CONFLICT (experiment, run) DO UPDATE SET point = excluded.point, horizon = excluded.horizon,
        published = experimentrun.horizon = excluded.horizon AND experimentrun.published"""


def planned_run(spec: RunSpec, settings: dict[str, Any]) -> dict[str, Any]:
    """Return the columns of a run, besides its key, that follow from its specification."""
    return {
        "config": settings,
        "seed": spec.seed,
        "replicate": spec.replicate,
        "model_version": spec.model.version(),
        "detail": spec.detail,
    }


def _with_draw(settings: str, drawn: Drawn | None) -> str:
    """Return the text of a run's settings, given that of its point."""
    return f"{settings[:-1]}{BEFORE_DRAW}{as_json(drawn)}}}" if drawn else settings


def _read_settings(text: Any, read_once: Callable[[Any], Any]) -> Any:
    """Return a run's settings. What the runs of a point share is parsed and stored once."""
    if isinstance(text, str) and BEFORE_DRAW in text:
        start, _, end = text.rpartition(BEFORE_DRAW)
        shared, drawn = read_once(f"{start}}}"), read_json(end[:-1])
        if isinstance(shared, dict) and isinstance(drawn, dict):
            return shared | {DRAWN: drawn}
    return read_once(text)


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
        if self.engine.dialect.name == "sqlite":
            return sqlite.insert(table)
        from sqlalchemy.dialects import postgresql  # slow to import

        return postgresql.insert(table)

    def register(self, experiment: Experiment, planned: Sequence[tuple[int, RunSpec]]) -> None:
        """Write an experiment, and point and specification of its runs; those that exist are shared."""
        columns = experiment.model_dump()
        configs = {id(spec.config): spec for _, spec in planned}  # which runs of a point share
        settings = {
            key: (as_json(spec.model.identity(spec.config)), spec.model.version())
            for key, spec in configs.items()
        }
        runs = [
            (s.run_key, _with_draw(text, s.drawn), version, s.seed, s.replicate, s.detail)
            for _, s in planned
            for text, version in [settings[id(s.config)]]
        ]
        uses = [(experiment.name, point, s.replicate, s.steps, s.run_key) for point, s in planned]
        changing = {k: v for k, v in columns.items() if k not in ("name", "created_at")}

        def write(connection: Connection) -> None:
            statement = self._insert(EXPERIMENTS).values(**columns)
            connection.execute(
                statement.on_conflict_do_update(index_elements=["name"], set_=changing)
            )
            execute_many(connection, PLAN_RUN, runs)
            execute_many(connection, USE_RUN, uses)

        self.write(write)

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

    def runs_of(
        self, name: str, *, begun_only: bool = False, replicates: range | None = None
    ) -> list[RunRow]:
        """Return the runs of an experiment with their summaries, by point and replicate.

        `begun_only` leaves out those that were never claimed, and `replicates` all other replicates.
        A run that has finished only at another experiment's horizon is planned in this one.

        Raises:
            LedgerFailed: a row is damaged.
        """
        statement = (
            select(
                *(column for column in RUNS.c if column.name != "config"),
                cast(RUNS.c.config, Text).label("config"),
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
        if begun_only:
            statement = statement.where(RUNS.c.epoch != 0)
        if replicates is not None:
            is_among = EXPERIMENT_RUNS.c.replicate.between(replicates.start, replicates.stop - 1)
            statement = statement.where(is_among)
        with self.reading() as connection:
            found = connection.execute(statement)
            names, rows = list(found.keys()), found.all()
        runs, read_once = [dict(zip(names, row, strict=True)) for row in rows], cache(read_json)
        for run in runs:  # the replicates of a point have the same text
            run["config"] = _read_settings(run["config"], read_once)
            if run["state"] == State.FINISHED and run["summary"] is None:
                run["state"] = State.PLANNED.value
        return checked_runs(name, runs)

    def experiments_using(self, runs: Sequence[int]) -> list[str]:
        """Return the names of the experiments that have any of these runs, in alphabetical order."""
        names, found = select(EXPERIMENT_RUNS.c.experiment).distinct(), set[str]()
        with self.reading() as connection:
            for part in in_parts(runs):
                found.update(connection.scalars(names.where(among(EXPERIMENT_RUNS.c.run, part))))
        return sorted(found)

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
                if connection.scalar(select(table.c.run).limit(1)) is None:
                    continue  # most tables are the network's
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
        rows = [(found, name, run) for run, found in mlflow_runs.items()]
        statement = "UPDATE experimentrun SET mlflow_run_id = ?, published = true WHERE experiment = ? AND run = ?"
        self.write(lambda connection: execute_many(connection, statement, rows))

    def set_validated(self, fingerprints: Iterable[tuple[int, int, str]]) -> None:
        """Mark runs, by number and horizon, as valid, with the fingerprint of what was checked."""
        statement = "UPDATE summary SET validated = ? WHERE run = ? AND horizon = ?"
        if rows := [(found, run, horizon) for run, horizon, found in fingerprints]:
            self.write(lambda connection: execute_many(connection, statement, rows))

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
