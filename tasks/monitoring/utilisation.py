"""Measure how busy workers were, and suggest improvements.

Times are seconds since the experiment began to simulate.
"""

from __future__ import annotations

import json
import os
import platform
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from quorumlab.sim_core.ledger.database.operations import Operations

MIN_SHARE = 0.1
"""Advice is given only if the workers were waiting for at least this share of the time."""
MIN_SECONDS = 10.0
"""Advice is given only if the workers waited at least this many seconds on average."""
LITTLE = "there is little to gain"
ADVICE = {
    "start": "start-up took most of the rest: try more runs at once, or executor=processes",
    "tail": "the last batches kept few workers busy: try more runs at once, or shorter ones",
    "between": "they waited for work: raise executor.max_in_flight or checkpoint.every",
}


@dataclass(frozen=True)
class WorkerId:
    """A worker process."""

    node: str
    """The host name. On a Ray cluster the node ID follows, as a host may have several nodes."""
    pid: int


@dataclass(frozen=True)
class BatchExecution:
    """The execution of a batch on a worker.

    It begins with the batch's first step, and ends with the last step or when the worker dies.
    """

    batch: int
    runs: int
    place: WorkerId
    began: float
    ended: float


@dataclass(frozen=True)
class Utilisation:
    """How busy the workers were.

    Each share is a fraction of the total time of all workers, up to the end of the last batch.
    """

    workers: int
    nodes: dict[str, float]
    """Seconds that workers were busy, by node."""
    seconds: float
    busy_share: float
    start_share: float
    """The share of time spent waiting for the first batch to begin."""
    tail_share: float
    """The share of time spent waiting for the last batches to end."""
    between_share: float
    """The share of time spent waiting for the next batch."""
    advice: str

    def __str__(self) -> str:
        """Return the utilisation as a sentence."""
        workers = "1 worker" if self.workers == 1 else f"{self.workers} workers"
        where = f" on {len(self.nodes)} nodes" if len(self.nodes) > 1 else ""
        return (
            f"{workers}{where}, busy {self.busy_share:.0%} of {self.seconds:.1f} s; {self.advice}"
        )


class Occupancy:
    """Records which worker executes each batch. Thread-safe."""

    def __init__(
        self, clock: Callable[[], float] = time.monotonic, operations: Operations | None = None
    ) -> None:
        """Start the clock. The time that batches wait for a worker is timed as `executor.wait`."""
        self._clock = clock
        self._began = clock()
        self._operations = operations or Operations()
        self._executions: list[BatchExecution] = []

    @contextmanager
    def batch(self, index: int, runs: int) -> Iterator[Callable[[WorkerId], None]]:
        """Record a batch during the block.

        Call the yielded function when a worker starts the batch.
        """
        begun: list[tuple[WorkerId, float]] = []
        entered = self._clock()

        def placed(place: WorkerId) -> None:
            now = self._clock()
            begun.append((place, now - self._began))
            self._operations.record("executor.wait", now - entered)

        try:
            yield placed
        finally:
            ended = self._clock() - self._began
            self._executions.extend(BatchExecution(index, runs, *start, ended) for start in begun)

    def stays(self) -> list[BatchExecution]:
        """Return the finished executions, ordered by start time.

        An execution counts as ended once its worker starts the next batch, even though the last
        rows of the earlier batch may not have reached the ledger yet.
        """
        executions = sorted(
            self._executions, key=lambda execution: (execution.began, execution.batch)
        )
        next_start: dict[WorkerId, float] = {}
        clipped = []
        for execution in reversed(executions):
            ended = min(execution.ended, next_start.get(execution.place, execution.ended))
            clipped.append(replace(execution, ended=ended))
            next_start[execution.place] = execution.began
        return clipped[::-1]


def here() -> WorkerId:
    """Return the `WorkerId` of this process."""
    return WorkerId(platform.node() or "localhost", os.getpid())


def _worker_slots(executions: Sequence[BatchExecution]) -> dict[WorkerId, WorkerId]:
    """Map each worker to the original worker that it replaces, or else to itself.

    A dead worker and its replacements are then counted as one worker.

    >>> dead, new = WorkerId("a", 1), WorkerId("a", 2)
    >>> batches = [BatchExecution(0, 1, dead, 0.0, 4.0), BatchExecution(1, 1, new, 5.0, 9.0)]
    >>> _worker_slots(batches)[new].pid
    1
    """
    ends = {execution.place: execution.ended for execution in executions}
    slots: dict[WorkerId, WorkerId] = {}
    free_from: dict[WorkerId, float] = {}
    for execution in executions:
        if execution.place not in slots:
            free = (
                s
                for s, free_time in free_from.items()
                if s.node == execution.place.node and free_time <= execution.began
            )
            slots[execution.place] = next(free, execution.place)
            free_from[slots[execution.place]] = ends[execution.place]
    return slots


def summarised(stays: Sequence[BatchExecution]) -> Utilisation:
    """Return the workers' utilisation, with advice on how to improve it.

    >>> one, two = WorkerId("a", 1), WorkerId("a", 2)
    >>> str(summarised([BatchExecution(0, 5, one, 0.0, 100.0), BatchExecution(1, 5, two, 0.0, 40.0)]))
    '2 workers, busy 70% of 100.0 s; the last batches kept few workers busy: try more runs at once, or shorter ones'
    """
    first = dict[WorkerId, float]()
    last = dict[WorkerId, float]()
    nodes: dict[str, float] = defaultdict(float)
    slots = _worker_slots(stays)
    for execution in stays:  # ordered by start time
        first.setdefault(slots[execution.place], execution.began)
        last[slots[execution.place]] = execution.ended
        nodes[execution.place.node] += execution.ended - execution.began
    end = max(last.values())
    total = len(first) * end or 1.0
    busy = sum(nodes.values()) / total
    waited = {
        "start": sum(first.values()) / total,
        "tail": sum(end - ended for ended in last.values()) / total,
    }
    waited["between"] = max(0.0, 1.0 - busy - sum(waited.values()))
    worst = max(waited, key=lambda name: waited[name])
    matters = waited[worst] >= MIN_SHARE and waited[worst] * end >= MIN_SECONDS
    return Utilisation(
        workers=len(first),
        nodes={name: round(seconds, 3) for name, seconds in sorted(nodes.items())},
        seconds=round(end, 3),
        busy_share=round(busy, 4),
        **{f"{name}_share": round(share, 4) for name, share in waited.items()},
        advice=ADVICE[worst] if matters else LITTLE,
    )


def trace(stays: Sequence[BatchExecution]) -> str:
    """Return the executions as a trace for Perfetto or Chrome, in microseconds."""
    nodes = {
        name: n
        for n, name in enumerate(dict.fromkeys(execution.place.node for execution in stays), 1)
    }
    events: list[dict[str, Any]] = [
        {"ph": "M", "name": "process_name", "pid": number, "args": {"name": name}}
        for name, number in nodes.items()
    ]
    events += [
        {
            "ph": "X",
            "cat": "simulate",
            "name": f"batch {execution.batch}",
            "pid": nodes[execution.place.node],
            "tid": execution.place.pid,
            "ts": round(execution.began * 1e6),
            "dur": round((execution.ended - execution.began) * 1e6),
            "args": {"runs": execution.runs},
        }
        for execution in stays
    ]
    return json.dumps({"traceEvents": events, "displayTimeUnit": "ms"}, indent=1) + "\n"
