"""Choose the outcomes of runs in the ledger, and read their values. `outcomes.py` has the rules."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from quorumlab.sim_core.analysis.metric_columns import MetricColumns, RunMetrics
from quorumlab.sim_core.analysis.outcomes import with_outcomes
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.series import with_courses, with_expressions
from quorumlab.sim_core.analysis.state_counts import with_all_states
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.metrics.outcomes import Outcome

OF_AGENTS = ".std"


def with_stored_outcomes(
    ledger: Ledger, runs: Sequence[RunRecord], kept: Sequence[Outcome] = ()
) -> list[RunRecord]:
    """Return the runs of one or more experiments with the same outcomes. See `with_outcomes`."""
    runs = with_all_states(runs)  # those of all the experiments
    if not any(run.courses for run in runs):
        runs = with_courses(ledger, runs)
    problems: list[str] = []

    def evaluate(names: Sequence[str]) -> list[RunMetrics]:
        of_agents = [name for name in names if name.endswith(OF_AGENTS)]
        found = with_expressions(ledger, runs, [name for name in names if name not in of_agents])
        try:
            found = _with_spreads(ledger, found, of_agents)
        except UserError as error:  # a lost table must not cost the whole answer
            problems.append(f"The spread among agents is left out: {error}")
        columns = MetricColumns()
        return [columns.add({n: r.metrics[n] for n in names if n in r.metrics}) for r in found]

    chosen = with_outcomes(runs, evaluate, kept=kept)
    if not problems:
        return chosen
    first, *others = chosen
    meanings = replace(first.meanings, notes=(*first.meanings.notes, *problems))
    return [replace(first, meanings=meanings), *others]


def _with_spreads(
    ledger: Ledger, runs: Sequence[RunRecord], names: Sequence[str]
) -> list[RunRecord]:
    """Return runs with those spreads that their tables give."""
    found = with_expressions(ledger, runs, names)
    # Runs of early releases have no tables, and a lone agent has no spread.
    lacking = {name for name in names if all(run.metrics.get(name) is None for run in found)}
    if not lacking:
        return found
    columns = MetricColumns()
    return [
        replace(
            run, metrics=columns.add({k: v for k, v in run.metrics.items() if k not in lacking})
        )
        for run in found
    ]
