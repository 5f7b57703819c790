"""Register an experiment and its runs in the ledger, also those that results ask for later."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Sequence

from quorumlab.flows.config.search import is_optimisation, next_plan, stored_trials
from quorumlab.sim_core.analysis.optimisation.trials import aim_of, parse_constraint
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.analysis.stopping import counts_so_far
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.ledger.growth import check_growth, has_results
from quorumlab.sim_core.ledger.retention import delete_experiment
from quorumlab.sim_core.ledger.row_checks import stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.model_registry import directed, load_model
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs
from quorumlab.sim_core.workspace import open_workspace
from quorumlab.tasks.experiment_run import ExperimentRun
from quorumlab.tasks.machine import refuse_what_does_not_fit


def open_run(config: ExperimentConfig, points: Sequence[Point]) -> ExperimentRun:
    """Plan an experiment, open its workspace and register it.

    Raises:
        UserError: the configuration, a data file or the workspace cannot be used.
        ExperimentConflict: the name exists and is another experiment.
    """
    plan = plan_runs(config, points)
    limit = config.limits.max_estimated_mb
    refuse_what_does_not_fit(plan.configs, len(plan.runs), config.executor, limit)
    run = ExperimentRun(config, plan, open_workspace(config.workspace))
    try:
        _register(run, points)
    except BaseException:
        run.close()
        raise
    return run


def add_runs(run: ExperimentRun) -> bool:
    """Register the runs that results ask for; return whether there are any.

    These are more replicates with `experiment.until`, or the next points of an optimisation.

    Raises:
        OwnershipLost: the experiment was deleted meanwhile.
    """
    ledger, config, plan = run.ledger, run.config, run.plan
    expect_named_metrics(ledger, config, plan.name)
    if config.experiment.until is None and not is_optimisation(config):
        return False
    run.expect_experiment()
    experiment = ledger.experiment(plan.name)
    assert experiment is not None
    n_replicates = Counter(planned.point for planned in plan.runs)
    points: Sequence[Point]
    if (until := config.experiment.until) is not None:
        points, rows = stored_points(experiment)[1], ledger.runs_of(plan.name)
        wanted = counts_so_far(rows, len(plan.configs), until, config.experiment.replicates)
        counts = [max(n, n_replicates[point]) for point, n in enumerate(wanted)]
        more = plan_runs(config, points, counts)
    else:
        points, trials = stored_trials(config, collect_results(ledger, plan.name))
        labelled = {plan.labels[point]: n for point, n in n_replicates.items()}
        more, points = next_plan(config, points, trials, labelled)
        left = max(0, config.optimise.trials - len(trials)) * config.experiment.replicates
        seconds = (time.monotonic() - run.began) / max(1, run.n_executed) * left
        run.listener.tried(aim_of(config), trials, config.optimise.trials, seconds)
    if len(more.runs) == len(plan.runs):
        return False
    _write(run, points, more, experiment)
    return True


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


def _register(run: ExperimentRun, points: Sequence[Point]) -> None:
    """Register an experiment, with the runs that earlier commands have added."""
    ledger, config, plan = run.ledger, run.config, run.plan
    existing = ledger.experiment(plan.name)
    if existing is not None and existing.key != plan.key and not has_results(ledger, existing):
        delete_experiment(ledger, plan.name)
        existing = None
    if existing is not None:
        if is_optimisation(config) and len(existing.points) > len(points):
            points = stored_points(existing)[1]  # chosen since the caller read them
            plan = plan_runs(config, points)
        check_growth(existing, plan, config)
        if config.experiment.until is not None or is_optimisation(config):
            rows = ledger.runs_of(plan.name)
            registered = Counter(row.point for row in rows)
            n_replicates = {row.run_key: registered[row.point] for row in rows}
            first = [run.spec.run_key for run in plan.runs if run.spec.replicate == 0]
            least = config.experiment.replicates
            plan = plan_runs(
                config, points, [max(least, n_replicates.get(key, 0)) for key in first]
            )
    _write(run, points, plan, existing)


def _write(
    run: ExperimentRun, points: Sequence[Point], plan: Plan, existing: Experiment | None
) -> None:
    """Write an experiment and its runs to the ledger, and go on with that plan."""
    now = time.time()
    settings = [point.settings for point in points] or [{}]
    has_grown = existing is not None and existing.key != plan.key
    experiment = Experiment(
        name=plan.name,
        key=plan.key,
        revision=(existing.revision + has_grown) if existing else 1,
        state="running",
        config=run.config.model_dump(mode="json"),
        points=[
            {"label": label, "settings": part, "values": values}
            for label, part, values in zip(plan.labels, settings, plan.values, strict=True)
        ],
        environment=run.environment,
        created_at=existing.created_at if existing else now,
        updated_at=now,
    )
    run.ledger.register(experiment, [(planned.point, planned.spec) for planned in plan.runs])
    run.plan = plan
