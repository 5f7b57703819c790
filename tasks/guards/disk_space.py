"""Estimate the size of the runs' output tables, and check that the tables fit on the disk.

`tasks/stages/register.py` calls this module if the model's runs may produce tables.
"""

from __future__ import annotations

import math
import shutil
import time
from collections.abc import Mapping
from functools import partial
from statistics import fmean

from rich.filesize import decimal

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.ledger.run_queries import parts_of
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.stored_runs.attempts import attempts_at
from quorumlab.sim_core.ledger.stored_runs.choice import with_result
from quorumlab.sim_core.model_interface.project import Project, TableSizes
from quorumlab.sim_core.runs.planning.plan import Plan
from quorumlab.sim_core.runs.planning.planned_runs import PlannedRuns
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.messages import listed

MOST_POINTS = 12
ENOUGH_SECONDS = 0.5
"""Time budget for measuring the table sizes of more than one point.

The last point is measured first, then the first point. If the user has chosen which steps to keep,
other points follow until this time is used up. If the user has not chosen the steps, no other
points are measured, and the first point is measured only if there is time left.
"""
MOST_SECONDS = 30.0
"""A point that takes longer than this to measure is left out of the estimate."""
NOTABLE_BYTES = 100e6


def note_on_tables(config: ExperimentConfig, runs: PlannedRuns) -> str:
    """Return a note on how large the tables of the given runs will be, or an empty string.

    Raises:
        ConfigurationError: the tables would not fit on the disk, or would exceed the size limit for
            one run.
    """
    points = {point_runs.point: point_runs for point_runs in runs.by_point}
    sizes = _measure_table_sizes({point: specs[0] for point, specs in points.items()})
    if not sizes:
        return ""
    weights = [len(points[point]) for point in sizes]
    kept, whole, least = (
        round(len(runs) * fmean(point_sizes, weights))
        for point_sizes in zip(*((s.kept, s.whole, s.least) for s in sizes.values()), strict=True)
    )
    first = next(iter(sizes.values()))
    workspace = config.workspace.expanduser().absolute()
    free = free_bytes(config)
    copies = 1 + _n_checkpoints(config, runs[0].spec)
    checkpoint_note = " with their checkpoints" if copies > 1 else ""
    free_per_copy = free / copies
    if kept > free_per_copy and (first.is_chosen or not first.may_end_early):
        advice = "Run fewer replicates or steps, or choose a workspace on a larger disk"
        if least < free_per_copy:
            every = (
                math.ceil(2 * whole / (free_per_copy - least)) if 4 * least < free_per_copy else -1
            )
            advice += f". Or keep fewer steps, as with collect.every={every}"
        raise ConfigurationError(
            f"the tables of {len(runs):,} runs would take about {decimal(copies * kept)}"
            f"{checkpoint_note}, but {workspace} has {decimal(free)} free",
            key="collect.every",
            advice=advice,
        )
    largest = max(sizes.values(), key=lambda size: size.share_of_limit)
    if largest.share_of_limit > 1 and largest.is_chosen and largest.kept > largest.least:
        every = math.ceil(2 * largest.share_of_limit * largest.whole / largest.kept)
        raise ConfigurationError(
            f"the tables of one run would be {largest.share_of_limit:.1f} times as large as the "
            "limit for a run",
            key="collect.every",
            advice=f"Keep fewer steps, as with collect.every={every}",
        )
    if kept > free_per_copy:
        return (
            f"about {decimal(copies * kept)}{checkpoint_note} unless runs end early, but only "
            f"{decimal(free)} are free. To keep fewer steps, set collect.every"
        )
    if first.shortened:
        return (
            f"{listed(first.shortened)}: only the last step is kept. Every step would take about "
            f"{decimal(whole)} in the new runs; for that, set collect.every=1"
        )
    if first.is_chosen or kept > NOTABLE_BYTES:
        return f"about {decimal(copies * kept)}{checkpoint_note}, of {decimal(free)} that are free"
    return ""


def free_bytes(config: ExperimentConfig) -> int:
    """Return the free space on the workspace's disk. The workspace need not exist yet."""
    place = config.workspace.expanduser().absolute()
    return shutil.disk_usage(next(p for p in (place, *place.parents) if p.exists())).free


def _n_checkpoints(config: ExperimentConfig, spec: RunSpec) -> int:
    """Return the minimum number of checkpoints that a run keeps.

    Each checkpoint holds a copy of the run's tables.
    """
    if spec.times_checkpoints or getattr(config, "checkpoints", None) is False:
        return 0
    return min(2, math.ceil(spec.steps / spec.checkpoint_every))


def _measure_table_sizes(points: Mapping[int, RunSpec]) -> dict[int, TableSizes]:
    all_points = list(points)
    began = time.monotonic()
    sizes_by_point = dict[int, TableSizes]()
    sampled_points = all_points[:: max(1, len(all_points) // MOST_POINTS)]
    for number, point in enumerate(dict.fromkeys([*all_points[-1:], *sampled_points])):
        is_chosen = any(size.is_chosen for size in sizes_by_point.values())
        is_late = time.monotonic() > began + ENOUGH_SECONDS
        if (number > 1 and (is_late or not is_chosen)) or (is_late and not is_chosen):
            break
        spec = points[point].resolved()
        model = Project.of(spec.model)
        poll = partial(_check_deadline, time.monotonic() + min(spec.max_seconds, MOST_SECONDS))
        if model.may_have_tables(spec.config) and (sizes := model.table_sizes(spec.config, poll)):
            sizes_by_point[point] = sizes
    return sizes_by_point


def _check_deadline(deadline: float) -> None:
    if time.monotonic() > deadline:
        raise ModelFailed("it takes too long to try")


def without_result(ledger: Ledger, plan: Plan) -> PlannedRuns:
    """Return the runs that no experiment in the workspace has finished."""
    finished: set[str] = set()
    for specs in parts_of(run.spec for run in plan.runs):
        with ledger.reading() as connection:
            attempts = attempts_at(connection, plan.name, specs)
        finished.update(s.run_key for s in specs if with_result(s, attempts.get(s.run_key, ())))
    return plan.runs.without(finished)
