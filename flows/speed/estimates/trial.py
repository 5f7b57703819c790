"""Simulate runs of one point as a worker would, within a time limit and without storing results."""

from __future__ import annotations

import math
import time
from collections import Counter, deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any

import numpy as np

from quorumlab.flows.speed.estimates.stopwatch import Stopwatch
from quorumlab.sim_core.ledger.stored_runs.checkpoint_rows import KEPT_CHECKPOINTS
from quorumlab.sim_core.model_interface.binder import Binder
from quorumlab.sim_core.model_interface.capabilities import Checkpointing, Rehearsing
from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.model_interface.simulation import (
    ExecutionOptions,
    Progress,
    Replicate,
    Simulation,
)
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate_replicates
from quorumlab.sim_core.runs.worker.checkpoint_parts import in_parts

STEPPING_SECONDS = 2.0
"""The time limit for timing a run's steps. If the run takes longer, it is stopped and its total
time is extrapolated."""
STORED_SHARE = 0.25
"""The share of a long run's timed steps that are simulated again, to measure their storage."""


@dataclass(frozen=True)
class TriedRun:
    """The trial of one run. Its measurements are extrapolated to the run's full number of steps."""

    spec: RunSpec
    """The run as it was simulated, possibly with a shorter horizon."""
    segments: Sequence[Segment]
    """The run's segments. If the trial hit its time limit before any step could be timed, there are
    none, and `seconds` is a lower bound."""
    seconds: float
    share: float = 1.0
    """Share of the full horizon that the segments cover."""
    n_values: float = 0.0
    """The total number of values in all series of the run."""
    model_mb: float = 0.0
    """Memory of the model's own process, if it has one."""
    part_bytes: int = 0
    """The size of the large checkpoints that the run keeps. These are transferred in separate
    parts, so `segments` does not contain them."""


class _TimeIsOver(Exception):
    """Raised to end a trial early, with the estimated time of the whole run.

    If `n_steps` is 0, that time is a lower bound.
    """

    def __init__(self, seconds: float, n_steps: int) -> None:
        self.seconds = seconds
        self.n_steps = n_steps


class _Observer:
    """A proxy that starts a simulation, times its steps, and observes its progress."""

    def __init__(
        self, spec: RunSpec, deadline: float = math.inf, stepping_seconds: float = math.inf
    ) -> None:
        self._model = spec.model
        self._steps = spec.steps
        self._max_seconds = deadline - time.monotonic()
        self._stepping_seconds = stepping_seconds
        self.stopwatch = Stopwatch()
        self.n_values = 0
        self.model_mb = 0.0
        self._first_report: tuple[float, int] | None = None
        """The time and the step count of the first progress report.

        The time before that report is start-up work, which later steps do not repeat.
        """

    def seconds(self) -> float:
        """Return the elapsed time. Compile time counts only if each run may have to compile."""
        # The built-in model compiles each function once. A plug-in may compile again in every run.
        compiles_once = type(self._model).__module__.startswith("quorumlab.")
        return self.stopwatch.seconds() + (0 if compiles_once else self.stopwatch.compile_seconds())

    def start(
        self, settings: Any, replicates: Sequence[Replicate], options: ExecutionOptions
    ) -> Simulation:
        self._simulation = self._model.start(settings, replicates, replace(options, is_trial=True))
        return self

    def advance(self, to_step: int, after_step: Callable[[int], None]) -> Sequence[Progress]:
        def observe(n_done: int) -> None:
            after_step(n_done)
            self._check_time(n_done)

        results = self._simulation.advance(to_step, observe)
        for progress in results:
            self.n_values += sum(np.size(values) for values in progress.metrics.values())
            self.model_mb = max(self.model_mb, progress.rss_mb)
        return results

    def _check_time(self, n_done: int) -> None:
        if n_done >= self._steps:
            return
        now = self.stopwatch.seconds()
        spent = self.seconds()  # compiling is not extrapolated
        if self._first_report is None and n_done > 0:
            self._first_report = now, n_done
        since, n_before = self._first_report or (now, n_done)
        is_late = spent > self._max_seconds
        is_due = is_late or now - since > self._stepping_seconds
        if n_done > n_before and is_due and self._steps != OPEN:  # its rest is unknown
            remaining = (self._steps - n_done) * (now - since) / (n_done - n_before)
            raise _TimeIsOver(spent + remaining, n_done)
        if is_late:
            raise _TimeIsOver(spent, 0)


def warm_up(spec: RunSpec, binder: Binder) -> None:
    """Load or compile a model before it is timed, because a worker does that work only once."""
    binder.check(spec.config)
    if Project.of(spec.model).may_return_tables:  # this import takes as long as many short runs
        import quorumlab.sim_core.runs.records.arrow  # noqa: F401
    if Rehearsing.of(spec.model).is_first_step_slow:
        simulation = spec.model.start(spec.config, [Replicate(spec.seed, 0)], ExecutionOptions())
        simulation.advance(1, lambda _: None)


def try_run(spec: RunSpec, binder: Binder, deadline: float) -> TriedRun:
    """Simulate a run, or its first steps. `deadline` is a `time.monotonic()` value.

    Raises:
        QuorumlabError: the run fails.
    """
    try:
        return _try_whole_run(spec, _Observer(spec, deadline, STEPPING_SECONDS))
    except _TimeIsOver as over:
        seconds = over.seconds
        n_steps = over.n_steps
    if n_steps == 0:
        return TriedRun(spec, (), seconds)
    short = _shorten_run(spec, max(1, int(n_steps * STORED_SHARE)), seconds)
    warm_up(short, binder)  # stopping the run has ended the model's process
    trial = _try_whole_run(short, _Observer(short))
    share = short.steps / spec.steps
    return replace(trial, seconds=seconds, share=share, n_values=trial.n_values / share)


def time_together(specs: Sequence[RunSpec], stepping_seconds: float) -> float:
    """Return the seconds per replicate for replicates that advance together.

    Args:
        specs: the replicates of one point.
        stepping_seconds: the time limit for timing the steps. If the runs take longer, they are
            stopped and their total time is extrapolated.

    Raises:
        QuorumlabError: a run fails.
    """
    observer = _Observer(specs[0], stepping_seconds=stepping_seconds)
    try:
        deque(_simulate(specs, observer), maxlen=0)
    except _TimeIsOver as over:
        return over.seconds / len(specs)
    return observer.seconds() / len(specs)


def _try_whole_run(spec: RunSpec, observer: _Observer) -> TriedRun:
    segments = []
    part_bytes = Counter[int]()
    for item in chain.from_iterable(map(in_parts, _simulate([spec], observer))):
        if isinstance(item, Segment):
            segments.append(item)
        else:
            part_bytes[item.step] += len(item.content)
    kept_bytes = sum(list(part_bytes.values())[-KEPT_CHECKPOINTS:])
    seconds = observer.seconds()
    n_values = observer.n_values or spec.steps * len(spec.model.series)
    return TriedRun(
        spec,
        segments,
        seconds,
        n_values=n_values,
        model_mb=observer.model_mb,
        part_bytes=kept_bytes,
    )


def _simulate(specs: Sequence[RunSpec], observer: _Observer) -> Iterator[Segment]:
    in_one_piece = [replace(spec, partitions=1) for spec in specs]
    with observer.stopwatch.without_compiling():
        yield from simulate_replicates(in_one_piece, [None] * len(specs), start=observer.start)


def _shorten_run(spec: RunSpec, horizon: int, seconds: float) -> RunSpec:
    """Return a run shortened to `horizon` steps, with as many checkpoints as the full run keeps.

    `seconds` is the estimated time of the full run.
    """
    first_seconds = Checkpointing.of(spec.model).first_checkpoint_seconds
    simulation = spec.config.simulation.model_copy(update={"steps": horizon})
    return replace(
        spec,
        config=spec.config.model_copy(update={"simulation": simulation}),
        checkpoint_every=min(spec.checkpoint_every, math.ceil(horizon / KEPT_CHECKPOINTS)),
        times_checkpoints=spec.times_checkpoints and seconds < first_seconds,
    )
