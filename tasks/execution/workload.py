"""The driver's account of what each worker executes, what waits, and how long that will take."""

from __future__ import annotations

import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from statistics import fmean

from quorumlab.sim_core.runs.activity import Activity, Executing
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.runs.watch import Heartbeat


@dataclass
class _Worker:
    """A worker, while it has a batch."""

    place: str
    runs: dict[str, tuple[RunSpec, int]]
    """The batch's runs that are not over, in order, each with the step at which it starts."""
    since: float
    """When it was done with its previous run."""
    process_id: int | None
    heartbeat: Heartbeat | None = None

    @property
    def is_compiling(self) -> bool:
        """Whether it has last reported that it compiles the model for a run that is not over."""
        beat = self.heartbeat
        return beat is not None and beat.is_compiling and beat.run_key in self.runs

    def current(self) -> tuple[tuple[str, ...], int]:
        """Return the runs that it executes, and their step. A short run ends before any heartbeat."""
        beat = self.heartbeat
        if beat is not None and (keys := tuple(k for k in beat.run_keys if k in self.runs)):
            return keys, beat.look.step
        key, (_, step) = next(iter(self.runs.items()))
        return (key,), step


class Workload:
    """The runs of a round that are not over. Thread-safe."""

    def __init__(
        self, points: Sequence[Sequence[RunSpec]] = (), clock: Callable[[], float] = time.monotonic
    ) -> None:
        """`points` has the runs of each point."""
        self._clock = clock
        self._lock = threading.Lock()
        self._n_left = Counter({runs[0].point: len(runs) for runs in points})
        self._seconds = defaultdict[str, float](float)
        self._n_timed = defaultdict[str, float](float)
        self._workers: dict[int, _Worker] = {}
        """By the index of the batch."""

    def place(
        self,
        batch: int,
        place: str,
        runs: Sequence[tuple[RunSpec, int]],
        process_id: int | None = None,
    ) -> None:
        """Note that a worker has begun a batch. Each run comes with the step at which it starts."""
        with self._lock:
            by_key = {run[0].run_key: run for run in runs}
            self._workers[batch] = _Worker(place, by_key, self._clock(), process_id)

    def hear(self, batch: int, heartbeat: Heartbeat) -> None:
        """Note what a worker has reported."""
        with self._lock:
            if (worker := self._workers.get(batch)) is not None:
                worker.heartbeat = heartbeat
                if heartbeat.is_compiling:  # it says nothing about how long runs take
                    worker.since = self._clock()
                for key in heartbeat.returned:
                    del worker.runs[key]

    def end(self, spec: RunSpec, batch: int = -1, *, is_finished: bool = False) -> None:
        """Note that a run is over. Only one that a worker has finished tells how long the others take."""
        with self._lock:
            self._n_left[spec.point] -= 1
            worker = self._workers.get(batch)
            if worker and spec.run_key in worker.runs:
                (_, first) = worker.runs.pop(spec.run_key)
                now = self._clock()
                if is_finished and first < spec.steps:
                    self._seconds[spec.point] += now - worker.since
                    self._n_timed[spec.point] += (spec.steps - first) / spec.steps
                worker.since = now

    def leave(self, batch: int) -> None:
        """Note that a batch has no worker any more."""
        with self._lock:
            self._workers.pop(batch, None)

    def activity(self) -> Activity:
        """Return what is going on now. A point without a finished run counts as an average one."""
        with self._lock:
            usual = {point: self._seconds[point] / n for point, n in self._n_timed.items()}
            waiting = self._n_left.copy()
            found = []
            for worker in filter(lambda each: each.runs, self._workers.values()):
                keys, step = worker.current()
                (spec, first) = worker.runs[keys[0]]
                seconds = self._clock() - worker.since
                of_all = usual[spec.point] * len(keys) if spec.point in usual else None
                run = Executing(
                    keys,
                    worker.place,
                    seconds,
                    step,
                    spec.steps,
                    of_all,
                    worker.is_compiling,
                    worker.process_id,
                )
                found.append((spec.point, first, run))
                waiting[spec.point] -= len(keys)
        executing = sorted((each for _, _, each in found), key=lambda each: -each.seconds)
        left = _seconds_left([each for each in found if not each[2].is_late], waiting, usual)
        return Activity(time.time(), tuple(executing), waiting.total(), left)


def _seconds_left(
    executing: Sequence[tuple[str, int, Executing]], waiting: Counter[str], usual: dict[str, float]
) -> float | None:
    """Share the remaining work among the busy workers. Each comes with its point and first step."""
    by_steps = {
        point: each.seconds / len(each.run_keys) * each.steps / (each.step - first)
        for point, first, each in executing
        if each.step > first
    }
    known = by_steps | usual
    if not executing or not known:
        return None
    average = fmean(known.values())
    remaining = []
    for point, first, each in executing:
        whole = known.get(point, average) * len(each.run_keys) * (each.steps - first) / each.steps
        if each.seconds > whole and point not in known:  # it is no average point
            return None
        remaining.append(max(0.0, whole - each.seconds))
    total = sum(remaining) + sum(n * known.get(point, average) for point, n in waiting.items())
    return max(*remaining, total / len(executing))
