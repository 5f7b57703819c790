"""The time, memory and disk space of a whole command, from trials of its runs.

Trials measure the model and the ledger. What quorumlab and its libraries add is in the constants below,
which `tests/benchmarks/estimates.py` checks against real commands.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.flows.speed.benchmarks.samples import seconds_of
from quorumlab.flows.speed.estimates.storage import Stored
from quorumlab.flows.speed.estimates.trial import TriedRun
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.methods.planner import POINT_MB, RUN_MB
from quorumlab.sim_core.model_interface.capabilities import Placement, Sizing
from quorumlab.sim_core.model_registry import load_model
from quorumlab.sim_core.runs.batch import may_share_steps, prefix_groups, shared_steps
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.planned_runs import PlannedRuns
from quorumlab.sim_core.system.machine.operating_system import usable_memory_mb
from quorumlab.tasks.execution.capacity import n_workers
from quorumlab.tasks.execution.open_executor import worth_starting
from quorumlab.tasks.mlflow.content import MAX_POINTS


class Cost(NamedTuple):
    """Seconds on the reference machine, megabytes of resident memory, and megabytes on disk."""

    seconds: float = 0.0
    memory_mb: float = 0.0
    disk_mb: float = 0.0


PROGRAM = Cost(3.3, 250, 0.2)
PREFECT = Cost(4.5, 320, 5.7)
"""With its server, and with Great Expectations."""
MLFLOW = Cost(1.3, 60, 1.5)
PLOTS = Cost(1.5, 100, 1.0)
RAY = Cost(5.0, 750)
WORKER = Cost(memory_mb=70)
"""Without the model."""
RUN = Cost(0.0008, RUN_MB, 0.0017)
"""With three metrics. Memory and disk space are the growth from 20,000 to 100,000 runs."""
POINT = Cost(0.002, POINT_MB, 0.002)
PUBLISHED_POINT = Cost(0.003, 0, 0.013)
VALUE = Cost(1.5e-6, 0, 3e-6)
"""One value of a series, on its way from the ledger to `steps.parquet`."""
REFERENCE_SECONDS = 0.03
"""What the loop in `slowness` takes on the reference machine."""


@dataclass(frozen=True)
class Totals:
    """What a command will cost."""

    cost: Cost
    n_workers: int
    results_mb: float = 0.0
    """The part of the memory that grows with the runs and points. One process holds all of it."""


def slowness() -> float:
    """Return how many times slower than the reference machine this one runs Python just now."""
    loops = [seconds_of(sum, (n * n for n in range(500_000))) for _ in range(3)]
    return float(np.median(loops)) / REFERENCE_SECONDS


def estimate(
    config: ExperimentConfig,
    plan: Plan,
    missing: PlannedRuns,
    trials: Mapping[int, TriedRun],
    stored: Mapping[int, Stored],
    own_mb: float,
) -> Totals:
    """Return the cost of simulating the missing runs, and of reporting all.

    `own_mb` is the peak memory of this process during the trials.
    """
    work = np.array(
        [Sizing.of(load_model(c.model)).size(c) * c.simulation.steps for c in plan.configs]
    )
    steps = np.array([each.simulation.steps for each in plan.configs])
    points = _points_of(missing)
    seconds = _of_all_points({p: trial.seconds for p, trial in trials.items()}, work)[points]
    n_bytes = _of_all_points({p: each.ledger_bytes for p, each in stored.items()}, work)
    n_bytes += _of_all_points({p: each.file_bytes for p, each in stored.items()}, work / steps)
    values = _of_all_points({p: trial.n_values for p, trial in trials.items()}, steps)
    at_once = np.minimum(_runs_at_once(config, plan), len(missing))[points]
    workers = int(at_once.max(initial=0))
    added = _added(config, plan, workers, float(values[_points_of(plan.runs)].sum()))
    simulating = _duration(seconds * _unshared(missing), at_once)
    total = Cost(
        seconds=added.seconds * slowness() + simulating,
        memory_mb=added.memory_mb + workers * _model_mb(trials, own_mb),
        disk_mb=added.disk_mb + float(n_bytes[points].sum()) / 1e6,
    )
    results = _sum((RUN, len(plan.runs)), (POINT, len(plan.labels)))
    return Totals(total, workers, results.memory_mb)


def _of_all_points(tried: Mapping[int, float], sizes: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return a figure `[n_points]` that grows with size, interpolated between the points that were tried.

    >>> _of_all_points({0: 1.0, 2: 3.0}, np.array([1, 1, 1, 10])).tolist()
    [1.0, 2.0, 3.0, 30.0]
    """
    if not tried:
        return np.zeros(len(sizes))
    known = sorted(tried)
    rates = [tried[point] / sizes[point] for point in known]
    return np.asarray(np.interp(np.arange(len(sizes)), known, rates) * sizes, dtype=np.float64)


def _points_of(runs: PlannedRuns) -> NDArray[np.int64]:
    """Return the index `[n_runs]` of each run's point."""
    points = np.array([own.point for own in runs.by_point], dtype=np.int64)
    return points.repeat([len(own) for own in runs.by_point])


def _unshared(runs: PlannedRuns) -> NDArray[np.float64]:
    """Return the share `[n_runs]` of each run's steps that it does not take over from another."""
    if not may_share_steps([own[0] for own in runs.by_point]):
        return np.ones(len(runs))
    shares = {
        spec.run_key: 1 - shared_steps(spec.resolved()) / spec.steps
        for group in prefix_groups([run.spec for run in runs])
        for spec in group[1:]
    }
    return np.array([shares.get(key, 1.0) for key in runs.run_keys()])


def _duration(seconds: NDArray[np.float64], workers: int | NDArray[np.int64]) -> float:
    """Return how long workers need for runs of these durations. Fewer may fit for a large run.

    >>> _duration(np.array([1.0, 1.0, 1.0, 1.0]), 2), _duration(np.array([9.0, 1.0]), 2)
    (2.0, 9.0)
    """
    return float(max((seconds / workers).sum(), seconds.max())) if len(seconds) else 0.0


def _runs_at_once(config: ExperimentConfig, plan: Plan) -> list[int]:
    """Return how many runs of each point fit side by side."""
    executor = config.executor
    needs = Placement.of(load_model(config.model)).needs(config, plan.configs)
    points = list(map(needs.of_point, plan.configs))
    if executor.uses_other_machines:  # the memory of this machine is no limit there
        points = [replace(each, memory_mb=None) for each in points]
    machine = n_workers(executor), usable_memory_mb()
    return [max(1, each.runs_at_once(*machine)) for each in points]


def _model_mb(trials: Mapping[int, TriedRun], own_mb: float) -> float:
    """Return what the model adds to a worker. A model with its own process has a fork of it for each run."""
    separate_mb = max((trial.model_mb for trial in trials.values()), default=0.0)
    return 2 * separate_mb or max(0.0, own_mb - WORKER.memory_mb)


def _added(config: ExperimentConfig, plan: Plan, workers: int, n_values: float) -> Cost:
    """Return what quorumlab and its libraries add to the cost of the runs."""
    is_tracked = config.tracking.kind != "off"
    executor = worth_starting(config.executor, plan.size, config.workspace).kind
    results = _sum(
        (PLOTS, bool(config.output.plots)),
        (RUN, len(plan.runs)),
        (POINT, len(plan.labels)),
        (VALUE, n_values),
    )
    return _sum(
        (results, 1),
        (Cost(disk_mb=results.disk_mb), is_tracked),  # MLflow keeps copies of the result files
        (PROGRAM, 1),
        (PREFECT, config.orchestrator.kind == "prefect"),
        (MLFLOW, is_tracked),
        (RAY, workers > 0 and executor.startswith("ray")),
        (WORKER, 0 if executor == "inline" else workers),
        (PUBLISHED_POINT, min(len(plan.labels), MAX_POINTS) if is_tracked else 0),
    )


def _sum(*amounts: tuple[Cost, float]) -> Cost:
    """Return the total of costs, each with how often it occurs."""
    return Cost(*np.sum([np.multiply(cost, n) for cost, n in amounts], axis=0).tolist())
