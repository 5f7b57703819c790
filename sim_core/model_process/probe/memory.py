"""Find the lines that hold memory, with tracemalloc. It sees Python's objects and NumPy's arrays.

tracemalloc is used because it needs only the standard library of the user's Python.
"""

from __future__ import annotations

import gc
import math
import sys
import threading
import time
import tracemalloc
from collections import Counter
from types import FrameType
from typing import NamedTuple

from ..hooks import counters_of_mesa
from ..protocol import PACKAGE_FOLDER, Values, is_own_file
from .clock import Instrument

FRAMES = ((0.3, 24), (2.0, 8), (math.inf, 4))
"""The calls to keep of each stack, by the seconds of a run. Each one slows the run by as much again."""
MAX_STACKS = 2_000
POLL_SECONDS = 0.002
MORE = 1.2
"""A new snapshot is due when the time or the memory has grown by this factor."""
MIN_BYTES = 50_000
OWN_FILES = (PACKAGE_FOLDER, tracemalloc.__file__)

Stack = tuple[tuple[str, int], ...]


class Snapshot(NamedTuple):
    """The bytes that each stack of calls holds at a moment."""

    seconds: float
    """Since the run began, without the time of snapshots."""
    stacks: dict[Stack, int]

    @property
    def size(self) -> int:
        """All its bytes."""
        return sum(self.stacks.values())


class Memory(Instrument):
    """Takes snapshots halfway, at the peak and at the end of a run, and after its model is gone."""

    def __init__(self, n_steps: int, seconds: float) -> None:
        """`n_steps` and `seconds` are those of the same run without tracemalloc."""
        self._half = n_steps // 2
        self._first_seconds = seconds / 10
        self._n_frames = next(n for below, n in FRAMES if seconds < below)
        self._snapshots: list[Snapshot] = []
        self._middle: Snapshot | None = None
        self._objects: Counter[str] = Counter()
        self._outermost: FrameType | None = None
        self._is_over = threading.Event()
        self._lock = threading.Lock()
        self._watcher = threading.Thread(target=self._watch, daemon=True)
        self._began = 0.0
        self._own_bytes = 0.0

    def begin(self) -> None:
        """Start tracing."""
        self._began = time.perf_counter()
        self._watcher.start()
        tracemalloc.start(self._n_frames)
        sys.setprofile(self._keep_outermost)

    def _keep_outermost(self, frame: FrameType, event: str, _: object) -> None:
        """A frame that is referred to keeps its variables, so the last snapshot still has them."""
        if event == "call" and is_own_file(frame.f_code.co_filename):
            self._outermost = frame
            sys.setprofile(None)

    def step(self, number: int) -> None:
        """Take the snapshot of the middle, at a moment like that of the last one."""
        if number == 0:
            sys.setprofile(None)
        elif number == self._half:
            self._objects = _objects_by_type()
            self._middle = self._snapshot()

    def end(self) -> None:
        """Take the last snapshot of the run."""
        sys.setprofile(None)
        self._is_over.set()
        self._watcher.join()
        self._objects = _objects_by_type() - self._objects
        self._snapshot()
        self._outermost = None

    def findings(self) -> Values:
        """Return the stacks of each moment with their bytes. A very short run has no middle."""
        *earlier, last = self._snapshots
        halfway = (each for each in earlier if 0.25 < each.seconds / last.seconds < 0.75)
        middle = self._middle or min(
            halfway, key=lambda each: abs(each.seconds - last.seconds / 2), default=None
        )
        peak = max(self._snapshots, key=lambda each: each.size)
        counters_of_mesa().clear()  # the models that Mesa keeps there are no leak of the user's
        gc.collect()
        moments = {"middle": middle, "peak": peak, "end": last, "after": self._snapshot()}
        tracemalloc.stop()
        memory = {name: list(each.stacks.items()) for name, each in moments.items() if each}
        return {"memory": memory, "objects": self._objects.most_common(MAX_STACKS)}

    def _watch(self) -> None:
        due_seconds = self._first_seconds
        due_bytes = float(MIN_BYTES)
        while not self._is_over.wait(POLL_SECONDS):
            held = tracemalloc.get_traced_memory()[0] - self._own_bytes
            is_late = self._half < 1 and time.perf_counter() - self._began > due_seconds
            if tracemalloc.is_tracing() and (is_late or held > due_bytes):
                taken = self._snapshot()
                due_seconds = MORE * taken.seconds if is_late else due_seconds
                due_bytes = max(due_bytes, MORE * max(held, taken.size))

    def _snapshot(self) -> Snapshot:
        with self._lock:
            seconds = time.perf_counter() - self._began
            used = time.thread_time()
            taken = Snapshot(seconds, _stacks())
            self._snapshots.append(taken)
            self._own_bytes = max(0, tracemalloc.get_traced_memory()[0] - taken.size)
            self._began += time.thread_time() - used
            return taken


def _stacks() -> dict[Stack, int]:
    """Return the largest stacks, the outermost call first, without those of this module."""
    found = {}
    for statistic in tracemalloc.take_snapshot().statistics("traceback")[:MAX_STACKS]:
        stack = tuple((frame.filename, frame.lineno) for frame in statistic.traceback)
        if not any(file == __file__ for file, _ in stack) and not stack[-1][0].startswith(
            OWN_FILES
        ):
            found[stack] = statistic.size
    return found


def _objects_by_type() -> Counter[str]:
    """Count the objects that can refer to others. Those of the imports are frozen, and not listed."""
    gc.collect()
    kinds = Counter(map(type, gc.get_objects()))
    named = Counter[str]()
    for kind, count in kinds.items():
        if kind is not Snapshot:
            named[kind.__qualname__] += count
    return named
