"""Runs that results ask for: more replicates, the next points of a search, or a further round."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Protocol

from quorumlab.sim_core.analysis.records import metric_names
from quorumlab.sim_core.analysis.results import ExperimentResults, collect_results
from quorumlab.sim_core.analysis.series import expect_named
from quorumlab.sim_core.config.metrics import named_metrics
from quorumlab.sim_core.methods.search.trials import Trial, aim_of
from quorumlab.sim_core.methods.until.stopping import counts_so_far
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs
from quorumlab.sim_core.text.messages import similar_names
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


def expect_no_misspelt_metric(session: Session) -> None:
    """Check the metrics in the settings against the first results, before more runs are spent.

    A plain name that is like no other may be one that only later runs report.

    Raises:
        ConfigurationError: one is an expression over no series, or nearly the name of a metric.
    """
    records = collect_results(session.ledger, session.name, with_series=False).records
    known = metric_names(records)
    for key, metrics in named_metrics(session.config.model_dump(mode="json")).items():
        doubtful = [
            name for name in metrics if "(" in name or similar_names(name, known, likeness=0.8)
        ]
        expect_named(session.ledger, records, doubtful, key)


def rounds(
    session: Session, plan: Plan, search: PointSearch | None, n_executed: Callable[[], int]
) -> Iterator[Plan]:
    """Yield registered plans. Each must be executed before the next is asked for."""
    if session.config.calibrate.is_set:
        from quorumlab.tasks.execution.calibration_rounds import calibration_rounds  # slow

        yield from calibration_rounds(session, plan)
        return
    current: Plan | None = plan
    while current is not None:
        yield current
        current = next_round(session, current, search, n_executed())


def next_round(
    session: Session, plan: Plan, search: PointSearch | None, n_executed: int
) -> Plan | None:
    """Register the runs that results ask for, and return the grown plan; None if there are none.

    Raises:
        ConfigurationError: the settings name a metric that no run has; the runs are kept.
        OwnershipLost: the experiment was deleted meanwhile.
    """
    ledger, config = session.ledger, session.config
    named = named_metrics(config.model_dump(mode="json"))
    if not any(named.values()):
        return None
    experiment, results = (
        session.experiment(),
        collect_results(ledger, plan.name, with_series=False),
    )
    for key, metrics in named.items():  # only results show which metrics a user's model has
        expect_named(ledger, results.records, metrics, key)
    n_replicates = Counter(planned.point for planned in plan.runs)
    if (until := config.experiment.until) is not None:
        wanted = counts_so_far(
            results.records, len(plan.configs), until, config.experiment.replicates
        )
        counts = [max(n, n_replicates[point]) for point, n in enumerate(wanted)]
        more = plan_runs(config, plan.points, counts)
    elif search is not None:
        points, trials = search.trials_of(results)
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
