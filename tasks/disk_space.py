"""Say how large the tables of runs will be, and refuse what the disk cannot hold.

`tasks/register.py` asks this for a model whose runs may have tables.
"""

from __future__ import annotations

import math
import shutil
import time
from collections.abc import Mapping
from functools import partial
from statistics import fmean

from rich.filesize import decimal

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.ledger.attempts import attempts_at
from quorumlab.sim_core.ledger.choice import with_result
from quorumlab.sim_core.ledger.run_queries import parts_of
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.model_interface.recording import Recording, TableSizes
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.planned_runs import PlannedRuns
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.text.messages import listed

MOST_POINTS = 12
ENOUGH_SECONDS = 0.5
"""The first and the last point are tried. If the user asks for more steps, so are others within this time."""
MOST_SECONDS = 30.0
"""A point that takes longer is left out of the estimate."""
NOTABLE_BYTES = 100e6


def note_on_tables(config: ExperimentConfig, runs: PlannedRuns) -> str:
    """Return what to say about the tables of the runs that are still to be simulated, if anything.

    Raises:
        ConfigurationError: they would not fit on the disk, or exceed the limit of a run.
    """
    points = {own.point: own for own in runs.by_point}
    sizes = _sizes({point: specs[0] for point, specs in points.items()})
    if not sizes:
        return ""
    weights = [len(points[point]) for point in sizes]
    kept, whole, least = (
        round(len(runs) * fmean(of_points, weights))
        for of_points in zip(*((s.kept, s.whole, s.least) for s in sizes.values()), strict=True)
    )
    first = next(iter(sizes.values()))
    place = config.workspace.expanduser().absolute()
    free = free_bytes(config)
    copies = 1 + _n_checkpoints(config, runs[0].spec)
    also = " with their checkpoints" if copies > 1 else ""
    room = free / copies
    if kept > room and (first.is_chosen or not first.may_end_early):
        advice = "Run fewer replicates or steps, or choose a workspace on a larger disk"
        if least < room:
            every = math.ceil(2 * whole / (room - least)) if 4 * least < room else -1
            advice += f". Or keep fewer steps, as with collect.every={every}"
        raise ConfigurationError(
            f"the tables of {len(runs):,} runs would take about {decimal(copies * kept)}{also}, but {place} has "
            f"{decimal(free)} free",
            key="collect.every",
            advice=advice,
        )
    largest = max(sizes.values(), key=lambda each: each.share_of_limit)
    if largest.share_of_limit > 1 and largest.is_chosen and largest.kept > largest.least:
        every = math.ceil(2 * largest.share_of_limit * largest.whole / largest.kept)
        raise ConfigurationError(
            f"the tables of one run would be {largest.share_of_limit:.1f} times as large as a run may have",
            key="collect.every",
            advice=f"Keep fewer steps, as with collect.every={every}",
        )
    if first.shortened:
        return (
            f"{listed(first.shortened)}: only the last step is kept. Every step would take about "
            f"{decimal(whole)} in the new runs; for that, set collect.every=1"
        )
    if first.is_chosen or kept > NOTABLE_BYTES:
        return f"about {decimal(copies * kept)}{also}, of {decimal(free)} that are free"
    return ""


def free_bytes(config: ExperimentConfig) -> int:
    """Return the free space on the disk of the workspace, which need not exist yet."""
    place = config.workspace.expanduser().absolute()
    return shutil.disk_usage(next(p for p in (place, *place.parents) if p.exists())).free


def _n_checkpoints(config: ExperimentConfig, spec: RunSpec) -> int:
    """Return how many checkpoints a run is sure to keep. Each holds a copy of the run's tables."""
    if spec.times_checkpoints or getattr(config, "checkpoints", None) is False:
        return 0
    return min(2, math.ceil(spec.steps / spec.checkpoint_every))


def _sizes(points: Mapping[int, RunSpec]) -> dict[int, TableSizes]:
    every = list(points)
    began = time.monotonic()
    found = dict[int, TableSizes]()
    spread = every[:: max(1, len(every) // MOST_POINTS)]
    for number, point in enumerate(dict.fromkeys([*every[-1:], *spread])):
        is_chosen = any(each.is_chosen for each in found.values())
        is_late = time.monotonic() > began + ENOUGH_SECONDS
        if (number > 1 and (is_late or not is_chosen)) or (is_late and not is_chosen):
            break
        spec = points[point].resolved()
        model = Recording.of(spec.model)
        poll = partial(_expect_time, time.monotonic() + min(spec.max_seconds, MOST_SECONDS))
        if model.may_have_tables(spec.config) and (sizes := model.table_sizes(spec.config, poll)):
            found[point] = sizes
    return found


def _expect_time(deadline: float) -> None:
    if time.monotonic() > deadline:
        raise ModelFailed("it takes too long to try")


def without_result(ledger: Ledger, plan: Plan) -> PlannedRuns:
    """Return the runs that no experiment in the workspace has finished."""
    finished: set[str] = set()
    for specs in parts_of(run.spec for run in plan.runs):
        with ledger.reading() as connection:
            found = attempts_at(connection, plan.name, specs)
        finished.update(s.run_key for s in specs if with_result(s, found.get(s.run_key, ())))
    return plan.runs.without(finished)
