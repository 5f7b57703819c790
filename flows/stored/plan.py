"""Rebuild the plan of an experiment from the ledger."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.ledger.run_queries import each_run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import method_of, planner_of
from quorumlab.sim_core.methods.history import stored_round
from quorumlab.sim_core.runs.planning.plan import Plan
from quorumlab.sim_core.runs.run_row import RunRow
from quorumlab.sim_core.runs.simulate import RunSpec


def stored_plan(
    ledger: Ledger, experiment: Experiment, rows: Iterable[RunRow] | None = None
) -> Plan:
    """Return the plan of a stored experiment.

    Args:
        ledger: The ledger that holds the experiment.
        experiment: The stored experiment.
        rows: The runs that the plan must include. It may include others too. By default, all runs
            of the experiment.
    """
    rows = each_run(ledger, experiment.name) if rows is None else rows
    config, points = stored_points(experiment)
    config = config.model_copy(update={"workspace": ledger.workspace})
    is_sample = method_of(config).traits.is_sample
    return planner_of(config).plan(stored_round(points, rows, is_sample=is_sample))


def stored_spec(plan: Plan, row: RunRow) -> RunSpec | None:
    """Look up a stored run in its experiment's plan, and return the run's specification.

    Return None if the plan lacks the run, or if the current code gives the run a different key.
    """
    for runs in plan.runs.by_point:
        if runs.point == row.point and row.replicate in runs.replicates:
            (spec,) = runs.only([row.replicate])
            return spec if spec.run_key == row.run_key else None
    return None


def spec_of(ledger: Ledger, run_key: str, names: Sequence[str] = ()) -> RunSpec:
    """Rebuild the specification of a run. If given, `names` are the experiments to search.

    Raises:
        UserError: the code of the model or a data file has changed since the run.
    """
    for experiment in ledger.experiments():
        if not names or experiment.name in names:
            for row in ledger.runs_of(experiment.name, keys=[run_key]):
                if (spec := stored_spec(stored_plan(ledger, experiment, [row]), row)) is not None:
                    return spec
    raise UserError(
        f"run {run_key[:12]} cannot be replayed: the code of the model, a data file or the way "
        "quorumlab runs the model has changed since that run. Use the commit and packages that "
        "summary.json names"
    )
