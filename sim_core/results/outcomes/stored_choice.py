"""Choose the outcomes of runs in the ledger, and read their values. `choice.py` has the rules."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.results.outcomes.choice import with_outcomes
from quorumlab.sim_core.results.outcomes.drawn import with_drawn_outcomes
from quorumlab.sim_core.results.outcomes.expressions import with_expressions
from quorumlab.sim_core.results.records.metric_columns import MetricColumns, RunMetrics
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.results.records.state_counts import with_all_states
from quorumlab.sim_core.results.series.stored_series import with_courses
from quorumlab.sim_core.settings.metrics.outcomes import Outcome

OF_AGENTS = ".std"


def with_stored_outcomes(
    ledger: Ledger, runs: Sequence[RunRecord], kept: Sequence[Outcome] = ()
) -> list[RunRecord]:
    """Return the runs of one or more experiments with the same outcomes. See `with_outcomes`."""
    runs = with_all_states(runs)  # the states of all the experiments
    if not any(run.courses for run in runs):
        runs = with_courses(ledger, runs)
    problems: list[str] = []

    def evaluate(names: Sequence[str]) -> list[RunMetrics]:
        spread_names = [name for name in names if name.endswith(OF_AGENTS)]
        evaluated = with_expressions(
            ledger, runs, [name for name in names if name not in spread_names]
        )
        try:
            evaluated = _with_spreads(ledger, evaluated, spread_names)
        except UserError as error:  # a lost table must not prevent the whole answer
            problems.append(f"The spread among agents is left out: {error}")
        columns = MetricColumns()
        return [
            columns.add({name: run.metrics[name] for name in names if name in run.metrics})
            for run in evaluated
        ]

    chosen = with_drawn_outcomes(ledger, with_outcomes(runs, evaluate, kept=kept))
    if not problems:
        return chosen
    first, *others = chosen
    meanings = replace(first.meanings, notes=(*first.meanings.notes, *problems))
    return [replace(first, meanings=meanings), *others]


def _with_spreads(
    ledger: Ledger, runs: Sequence[RunRecord], names: Sequence[str]
) -> list[RunRecord]:
    """Return the runs with the standard deviations among agents that their tables provide."""
    evaluated = with_expressions(ledger, runs, names)
    # Stored runs may have no tables, and a lone agent has no spread.
    lacking = {name for name in names if all(run.metrics.get(name) is None for run in evaluated)}
    if not lacking:
        return evaluated
    columns = MetricColumns()
    return [
        replace(
            run,
            metrics=columns.add(
                {name: value for name, value in run.metrics.items() if name not in lacking}
            ),
        )
        for run in evaluated
    ]
