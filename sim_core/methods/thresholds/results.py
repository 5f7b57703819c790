"""Read the value of `y` from each run: a number, or with `x: step` one for each step."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import NamedTuple

import numpy as np

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.figures.tables.over_steps import entries_over_time, series_names
from quorumlab.sim_core.figures.tables.source import Source
from quorumlab.sim_core.figures.tables.table import Entry
from quorumlab.sim_core.figures.tables.values import (
    entries_of,
    evaluated,
    formula_of,
    with_values,
)
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.results.events import Values
from quorumlab.sim_core.results.means.per_draw import per_draw
from quorumlab.sim_core.results.outcomes.formulas import setting_of
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.series.aligned_runs import AlignedRuns
from quorumlab.sim_core.results.series.curves import DrawMeans
from quorumlab.sim_core.results.series.steps import steps_in_parts
from quorumlab.sim_core.runs.run_row import ENDED, State
from quorumlab.sim_core.settings.figures import STEP
from quorumlab.sim_core.text.formatting import some


class PointRuns(NamedTuple):
    """The replicates of a point, up to the first that has not ended."""

    values: Values
    """`[n_runs, n_steps]`, with one step for a single number. NaN where a run has no value."""
    has_failed: Sequence[bool]


def single_values(records: Sequence[RunRecord], y: str, ledger: Ledger) -> dict[str, PointRuns]:
    """Return the runs of each point, by label.

    Raises:
        UserError: `y` is not one number of each run.
    """
    finished = [run for run in records if run.state == State.FINISHED]
    names = [entry.name for entry in entries_of(y, finished)]
    if names != [y]:
        raise UserError(f"y: {y} has several values. Choose one of {some(names)}")
    return {
        label: _point_runs(runs, {r.replicate: [r.metrics.get(y)] for r in runs}, 1)
        for label, runs in _ended(with_values(records, [y], ledger)).items()
    }


def values_over_steps(
    records: Sequence[RunRecord], y: str, ledger: Ledger
) -> tuple[Values, dict[str, PointRuns]]:
    """Return the steps, and the runs of each point. A run that stopped early keeps its final value.

    Raises:
        UserError: `y` has no values at several steps.
    """
    steps_of = partial(steps_in_parts, ledger)
    source = Source(records, ledger=ledger, steps_of=steps_of)
    series = series_names(source, source.examples)
    entries_over_time([Entry(y, y)], series, source, None)
    formula = formula_of(y, series)
    used = [name for name in formula.operands if name in series]
    aligned = AlignedRuns(steps_of, source.finished, used)
    if not used or not all(map(aligned.has_steps, used)):
        raise UserError(
            f"x: {STEP} needs a series with values at two steps or more, but {y} has none"
        )
    steps = aligned.grid(used)
    draws = DrawMeans(records)
    rows: dict[str, dict[int, Values]] = {}
    for batch in aligned.batches(aligned.labels, len(steps)):
        operands = {name: aligned.values(batch, name, steps) for name in used} | {STEP: steps}
        for name in set(formula.operands) - operands.keys():
            operands[name] = np.array([[setting_of(run, name)] for run in batch.records], float)
        values = evaluated(formula, operands, (len(batch.records), len(steps)))
        for run, row in zip(batch.records, values, strict=True):
            for mean in draws.add(y, [run], row[np.newaxis])[1]:
                number = run.replicate if run.draw is None else run.draw
                rows.setdefault(batch.label, {})[number] = mean
    return steps, {
        label: _point_runs(runs, rows.get(label, {}), len(steps))
        for label, runs in _ended(records).items()
    }


def _ended(records: Sequence[RunRecord]) -> dict[str, list[RunRecord]]:
    """Return the first runs of each point. Quick runs end first, so later ones are no fair sample."""
    points: dict[str, list[RunRecord]] = {}
    waiting = set[str]()
    for run in per_draw(records):
        runs = points.setdefault(run.label, [])
        if run.state not in ENDED:
            waiting.add(run.label)
        elif run.label not in waiting:
            runs.append(run)
    return points


def _point_runs(
    runs: Sequence[RunRecord], rows: Mapping[int, Collection[float | None]], n_steps: int
) -> PointRuns:
    lacking = [None] * n_steps
    values = np.array([rows.get(run.replicate, lacking) for run in runs], dtype=float)
    return PointRuns(values.reshape(-1, n_steps), [run.state != State.FINISHED for run in runs])
