"""Runs that results ask for: more replicates, or the next points of an optimisation."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Protocol

from quorumlab.sim_core.analysis.optimisation.trials import Trial, aim_of, parse_constraint
from quorumlab.sim_core.analysis.results import ExperimentResults, collect_results
from quorumlab.sim_core.analysis.stopping import counts_so_far
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.model_registry import directed, load_model
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs
from quorumlab.tasks.register import write_plan
from quorumlab.tasks.session import Session


class PointSearch(Protocol):
    """Chooses the points of an optimisation."""

    def trials_of(self, results: ExperimentResults) -> tuple[list[Point], list[Trial]]:
        """Return the points so far and their trials."""

    def next_plan(
        self, points: Sequence[Point], trials: Sequence[Trial], n_replicates: Mapping[str, int]
    ) -> Plan:
        """Return the plan with the next runs added, if there are any."""


def next_round(
    session: Session, plan: Plan, search: PointSearch | None, n_executed: int
) -> Plan | None:
    """Register the runs that results ask for, and return the grown plan; None if there are none.

    Raises:
        OwnershipLost: the experiment was deleted meanwhile.
    """
    ledger, config = session.ledger, session.config
    expect_named_metrics(ledger, config, plan.name)
    n_replicates = Counter(planned.point for planned in plan.runs)
    if (until := config.experiment.until) is not None:
        experiment, rows = session.experiment(), ledger.runs_of(plan.name)
        wanted = counts_so_far(rows, len(plan.configs), until, config.experiment.replicates)
        counts = [max(n, n_replicates[point]) for point, n in enumerate(wanted)]
        more = plan_runs(config, plan.points, counts)
    elif search is not None:
        experiment = session.experiment()
        points, trials = search.trials_of(collect_results(ledger, plan.name))
        labelled = {plan.labels[point]: n for point, n in n_replicates.items()}
        more = search.next_plan(points, trials, labelled)
        left = max(0, config.optimise.trials - len(trials)) * config.experiment.replicates
        seconds = session.elapsed() / max(1, n_executed) * left
        session.listener.tried(aim_of(config), trials, config.optimise.trials, seconds)
    else:
        return None
    if len(more.runs) == len(plan.runs):
        return None
    write_plan(session, more, experiment)
    return more


def expect_named_metrics(ledger: Ledger, config: ExperimentConfig, name: str) -> None:
    """Check metric names in the settings against the first results, if the model declares no metrics.

    Raises:
        ConfigurationError: naming the one that is missing; what is committed stays.
    """
    if load_model(config.model).metrics:
        return
    known = {metric for run in ledger.runs_of(name) for metric in run.metrics}
    search, until = config.optimise, config.experiment.until
    named = {
        "comparison.metrics": config.comparison.metrics,
        "comparison.cost": config.comparison.cost,
        "experiment.until.metrics": until.metrics if until else (),
        "optimise.metric": [search.metric] if search.metric else (),
        "optimise.constraints": [parse_constraint(text).metric for text in search.constraints],
    }
    for key, metrics in named.items() if known else ():
        expect_known("metric", directed(metrics), sorted(known | {"cost"}), key)
