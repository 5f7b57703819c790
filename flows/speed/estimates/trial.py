"""Simulate runs of one point as a worker would, within a time limit and without leaving anything."""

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
from quorumlab.sim_core.ledger.checkpoint_rows import KEPT_CHECKPOINTS
from quorumlab.sim_core.model_interface.capabilities import Checkpointing, Rehearsing
from quorumlab.sim_core.model_interface.simulation import (
    ExecutionOptions,
    Progress,
    Replicate,
    Simulation,
)
from quorumlab.sim_core.runs.checkpoint_parts import in_parts
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate_replicates

STEPPING_SECONDS = 2.0
"""How long steps are timed. The time of a longer run is extrapolated."""
STORED_SHARE = 0.25
"""Share of the timed steps of such a run that are simulated again, to see what they store."""


@dataclass(frozen=True)
class TriedRun:
    """A run that was tried. Figures are for its full horizon."""

    spec: RunSpec
    """As it was simulated, which may be with a shorter horizon."""
    segments: Sequence[Segment]
    """Empty if the time was over first. `seconds` is then a lower bound."""
    seconds: float
    share: float = 1.0
    """Share of the full horizon that the segments cover."""
    n_values: float = 0.0
    """Values in the series of a run."""
    model_mb: float = 0.0
    """Memory of the model's own process, if it has one."""
    part_bytes: int = 0
    """Size of the parts of the large checkpoints that a run keeps. The segments lack them."""


class _TimeIsOver(Exception):
    """Ends a trial early, with the time of the whole run. If `n_steps` is 0, that is a lower bound."""

    def __init__(self, seconds: float, n_steps: int) -> None:
        self.seconds = seconds
        self.n_steps = n_steps


class _Observer:
    """Starts a simulation and stands in for it, to time the steps and to see the progress."""

    def __init__(
        self, spec: RunSpec, deadline: float = math.inf, stepping_seconds: float = math.inf
    ) -> None:
        self._model = spec.model
        self._steps = spec.steps
        self._most_seconds = deadline - time.monotonic()
        self._stepping_seconds = stepping_seconds
        self.stopwatch = Stopwatch()
        self.n_values = 0
        self.model_mb = 0.0
        self._first: tuple[float, int] | None = None
        """When steps were first reported, and how many. What came before is not repeated by later steps."""

    def seconds(self) -> float:
        """Return the time so far, as far as every run takes it."""
        # The built-in model compiles each function once. A plug-in may compile anew in every run.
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

        found = self._simulation.advance(to_step, observe)
        for progress in found:
            self.n_values += sum(np.size(values) for values in progress.metrics.values())
            self.model_mb = max(self.model_mb, progress.rss_mb)
        return found

    def _check_time(self, n_done: int) -> None:
        if n_done >= self._steps:
            return
        now = self.stopwatch.seconds()
        spent = self.seconds()  # compiling is not extrapolated
        if self._first is None and n_done > 0:
            self._first = now, n_done
        since, n_before = self._first or (now, n_done)
        is_late = spent > self._most_seconds
        if n_done > n_before and (is_late or now - since > self._stepping_seconds):
            rest = (self._steps - n_done) * (now - since) / (n_done - n_before)
            raise _TimeIsOver(spent + rest, n_done)
        if is_late:
            raise _TimeIsOver(spent, 0)


def warm_up(spec: RunSpec) -> None:
    """Load or compile a model, which a worker does only once."""
    spec.model.check(spec.config)
    if Rehearsing.of(spec.model).is_first_step_slow:
        simulation = spec.model.start(spec.config, [Replicate(spec.seed, 0)], ExecutionOptions())
        simulation.advance(1, lambda _: None)


def try_run(spec: RunSpec, deadline: float) -> TriedRun:
    """Simulate a run, or its first steps. `deadline` is a time of `time.monotonic`.

    Raises:
        QuorumlabError: the run fails.
    """
    try:
        return _whole_run(spec, _Observer(spec, deadline, STEPPING_SECONDS))
    except _TimeIsOver as over:
        seconds = over.seconds
        n_steps = over.n_steps
    if n_steps == 0:
        return TriedRun(spec, (), seconds)
    short = _shortened(spec, max(1, int(n_steps * STORED_SHARE)), seconds)
    warm_up(short)  # a model's process ends with a run that is stopped
    trial = _whole_run(short, _Observer(short))
    share = short.steps / spec.steps
    return replace(trial, seconds=seconds, share=share, n_values=trial.n_values / share)


def time_together(specs: Sequence[RunSpec], stepping_seconds: float) -> float:
    """Return the seconds for each of some replicates that advance together.

    Raises:
        QuorumlabError: a run fails.
    """
    observer = _Observer(specs[0], stepping_seconds=stepping_seconds)
    try:
        deque(_simulate(specs, observer), maxlen=0)
    except _TimeIsOver as over:
        return over.seconds / len(specs)
    return observer.seconds() / len(specs)


def _whole_run(spec: RunSpec, observer: _Observer) -> TriedRun:
    segments = []
    part_bytes = Counter[int]()
    for item in chain.from_iterable(map(in_parts, _simulate([spec], observer))):
        if isinstance(item, Segment):
            segments.append(item)
        else:
            part_bytes[item.step] += len(item.content)
    kept = sum(list(part_bytes.values())[-KEPT_CHECKPOINTS:])
    seconds = observer.seconds()
    n_values = observer.n_values or spec.steps * len(spec.model.series)
    return TriedRun(
        spec, segments, seconds, n_values=n_values, model_mb=observer.model_mb, part_bytes=kept
    )


def _simulate(specs: Sequence[RunSpec], observer: _Observer) -> Iterator[Segment]:
    in_one_piece = [replace(spec, partitions=1) for spec in specs]
    with observer.stopwatch.without_compiling():
        yield from simulate_replicates(in_one_piece, [None] * len(specs), start=observer.start)


def _shortened(spec: RunSpec, horizon: int, seconds: float) -> RunSpec:
    """Return the beginning of a run that takes `seconds`, with as many checkpoints as the whole run keeps."""
    first_seconds = Checkpointing.of(spec.model).first_checkpoint_seconds
    simulation = spec.config.simulation.model_copy(update={"steps": horizon})
    return replace(
        spec,
        config=spec.config.model_copy(update={"simulation": simulation}),
        checkpoint_every=min(spec.checkpoint_every, math.ceil(horizon / KEPT_CHECKPOINTS)),
        times_checkpoints=spec.times_checkpoints and seconds < first_seconds,
    )
