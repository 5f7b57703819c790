"""The stage `plan`: from a configuration and its points to runs."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.runs.plan import Plan, Point, plan_runs
from quorumlab.tasks.machine import refuse_what_does_not_fit


def plan_experiment(config: ExperimentConfig, points: Sequence[Point]) -> Plan:
    """Return the runs of an experiment. Without points, the configuration is the only one.

    Raises:
        UserError: a point or a data file cannot be used, or the runs do not fit into memory.
    """
    plan = plan_runs(config, points)
    limit = config.limits.max_estimated_mb
    refuse_what_does_not_fit(plan.configs, len(plan.runs), config.executor, limit)
    return plan
