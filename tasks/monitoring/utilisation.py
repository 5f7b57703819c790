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

from quorumlab.sim_core.ledger.operations import Operations

MIN_SHARE = 0.1
MIN_SECONDS = 10.0
"""Minimum share and duration of waiting that lead to advice."""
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
    """The host's name. On a Ray cluster, the node's id follows, since a host may have several nodes."""
    pid: int


@dataclass(frozen=True)
class BatchExecution:
    """A batch at a worker, from its first step until its last, or until the worker died."""

    batch: int
    runs: int
    place: WorkerId
    began: float
    ended: float


@dataclass(frozen=True)
class Utilisation:
    """How busy workers were. Shares are of the time of all workers until the last batch ended."""

    workers: int
    nodes: dict[str, float]
    """Seconds that workers were busy, by node."""
    seconds: float
    busy_share: float
    start_share: float
    """Waiting for the first batch to begin."""
    tail_share: float
    """Waiting for the last batches to end."""
    between_share: float
    """Waiting for the next batch."""
    advice: str

    def __str__(self) -> str:
        """Return it as a sentence."""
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
        """Begin now; how long batches wait for a worker is timed as `executor.wait`."""
        self._clock = clock
        self._began = clock()
        self._operations = operations or Operations()
        self._stays: list[BatchExecution] = []

    @contextmanager
    def batch(self, index: int, runs: int) -> Iterator[Callable[[WorkerId], None]]:
        """Record a batch during the block. Call the yielded function when a worker starts it."""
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
            self._stays.extend(BatchExecution(index, runs, *at, ended) for at in begun)

    def stays(self) -> list[BatchExecution]:
        """Return the finished executions, ordered by start time.

        A worker that has another batch is done with the one before, whose last rows may still be on
        their way into the ledger.
        """
        found = sorted(self._stays, key=lambda stay: (stay.began, stay.batch))
        next_at: dict[WorkerId, float] = {}
        clipped = []
        for stay in reversed(found):
            ended = min(stay.ended, next_at.get(stay.place, stay.ended))
            clipped.append(replace(stay, ended=ended))
            next_at[stay.place] = stay.began
        return clipped[::-1]

    def utilisation(self) -> Utilisation | None:
        """Return how busy workers were until the last batch ended; None without any."""
        stays = self.stays()
        return summarised(stays) if stays else None


def here() -> WorkerId:
    """Return the id of this process."""
    return WorkerId(platform.node() or "localhost", os.getpid())


def _seats(stays: Sequence[BatchExecution]) -> dict[WorkerId, WorkerId]:
    """Return each worker's first predecessor, or itself. A replacement is no further worker.

    >>> dead, new = WorkerId("a", 1), WorkerId("a", 2)
    >>> _seats([BatchExecution(0, 1, dead, 0.0, 4.0), BatchExecution(1, 1, new, 5.0, 9.0)])[new].pid
    1
    """
    ends = {stay.place: stay.ended for stay in stays}
    seats: dict[WorkerId, WorkerId] = {}
    free_from: dict[WorkerId, float] = {}
    for stay in stays:
        if stay.place not in seats:
            free = (
                s for s, at in free_from.items() if s.node == stay.place.node and at <= stay.began
            )
            seats[stay.place] = next(free, stay.place)
            free_from[seats[stay.place]] = ends[stay.place]
    return seats


def summarised(stays: Sequence[BatchExecution]) -> Utilisation:
    """Return how busy workers were, and what would help.

    >>> one, two = WorkerId("a", 1), WorkerId("a", 2)
    >>> str(summarised([BatchExecution(0, 5, one, 0.0, 100.0), BatchExecution(1, 5, two, 0.0, 40.0)]))
    '2 workers, busy 70% of 100.0 s; the last batches kept few workers busy: try more runs at once, or shorter ones'
    """
    first = dict[WorkerId, float]()
    last = dict[WorkerId, float]()
    nodes: dict[str, float] = defaultdict(float)
    seats = _seats(stays)
    for stay in stays:  # in the order of their beginning
        first.setdefault(seats[stay.place], stay.began)
        last[seats[stay.place]] = stay.ended
        nodes[stay.place.node] += stay.ended - stay.began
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
    nodes = {name: n for n, name in enumerate(dict.fromkeys(stay.place.node for stay in stays), 1)}
    events: list[dict[str, Any]] = [
        {"ph": "M", "name": "process_name", "pid": number, "args": {"name": name}}
        for name, number in nodes.items()
    ]
    events += [
        {
            "ph": "X",
            "cat": "simulate",
            "name": f"batch {stay.batch}",
            "pid": nodes[stay.place.node],
            "tid": stay.place.pid,
            "ts": round(stay.began * 1e6),
            "dur": round((stay.ended - stay.began) * 1e6),
            "args": {"runs": stay.runs},
        }
        for stay in stays
    ]
    return json.dumps({"traceEvents": events, "displayTimeUnit": "ms"}, indent=1) + "\n"
