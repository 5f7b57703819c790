"""The results of runs as the rows that Mesa's `batch_run` returns."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.results.outcomes.formulas import is_length_ambiguous
from quorumlab.sim_core.results.records.categories import categories_of
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.tables.run_tables import RunTables, table_names
from quorumlab.sim_core.runs.points.point_values import plain_name
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.expressions import LENGTH, RUN_LENGTH

Row = dict[str, Any]
OF_A_TABLE = ("replicate", "step", "agent_type")


def batch_rows(workspace: Path, records: Sequence[RunRecord]) -> Iterator[Row]:
    """Yield a row for each finished run and agent, at the last step or as set by `collect.every`.

    For a run that has collected nothing, the row holds the run's metrics and categories.

    Raises:
        UserError: a model has collected several times in a step, and only some collections are kept.
    """
    finished = [run for run in records if run.state == State.FINISHED]
    model, agents = (Collections(workspace, finished, name) for name in ("model", "agents"))
    for number, run in enumerate(sorted(records, key=lambda run: run.replicate)):
        if run.state != State.FINISHED:
            continue
        model_rows = model.of(run)
        agent_rows = agents.of(run)
        settings = _settings(run)
        steps = sorted({*model_rows, *agent_rows}) or [n_steps(run)]
        metrics = {} if model_rows or agent_rows else _results(run, settings)
        every = run.config.get("collect", {}).get("every") or 0
        last = max(agent_rows, default=0)
        if every > 1 and any(step < last and step not in agent_rows for step in model_rows):
            raise UserError(
                "the model's table and the agents' table have kept different steps, so their rows "
                "cannot be joined. Use collect.every=1"
            )
        for step in steps if every > 0 else steps[-1:]:
            row = {"RunId": number, "iteration": run.replicate, "Step": step, **settings}
            row |= model_rows[step][-1] if step in model_rows else metrics
            for agent in agent_rows.get(step) or [{}]:
                yield row | {"AgentID" if k == "agent" else k: value for k, value in agent.items()}


def column_of(metric: str, runs: Sequence[RunRecord]) -> str:
    """Return the column of a metric. The number of steps leaves `length` to a parameter of that name."""
    return RUN_LENGTH if metric == LENGTH and any(map(is_length_ambiguous, runs)) else metric


def seed_name(run: RunRecord) -> str:
    """Return the column of a run's seed."""
    return run.config.get("seed_parameter") or "seed"


def n_steps(run: RunRecord) -> int:
    """Return the steps that a run has taken. `run.steps` includes those after it has stopped."""
    return int(min(run.steps, run.details.get(LENGTH, run.steps)))


def _results(run: RunRecord, settings: Row) -> Row:
    """Return the metrics, followed by the categories whose names are not already in use."""
    taken = {"RunId", "iteration", "Step", *settings, *run.metrics}
    categories = {name: value for name, value in categories_of(run).items() if name not in taken}
    metrics = {column_of(name, [run]): value for name, value in run.metrics.items()}
    return metrics | categories


def _settings(run: RunRecord) -> Row:
    varied = {plain_name(key): value for key, value in {**run.point, **(run.drawn or {})}.items()}
    return {**run.config.get("parameters", {}), **varied, seed_name(run): run.model_seed}


class Collections:
    """One of the tables that runs fill step by step."""

    def __init__(self, workspace: Path, runs: Sequence[RunRecord], name: str) -> None:
        """Locate the table `name` of each run, without reading it."""
        self._tables = RunTables(workspace, runs, name) if name in table_names(runs) else None
        parts = self._tables.parts if self._tables else []
        self._parts = {id(part.run): part for part in parts if part.stored.last_step is not None}

    def of(self, run: RunRecord) -> dict[float, list[Row]]:
        """Return the rows of a run by step."""
        rows_by_step = defaultdict(list)
        if self._tables and (part := self._parts.get(id(run))):
            for row in self._tables.read(part).to_pylist():
                rows_by_step[row["step"]].append(
                    {
                        column.removeprefix("metrics."): value
                        for column, value in row.items()
                        if column not in OF_A_TABLE
                    }
                )
        return rows_by_step

    def last(self) -> tuple[dict[int, float], dict[int, Row]]:
        """Return the step and the row of each run's last collection, by the run's `number`."""
        steps, rows = {}, {}
        for part in self._parts.values():
            if collected := self.of(part.run):
                steps[part.run.number] = step = max(collected)
                rows[part.run.number] = collected[step][-1]
        return steps, rows
