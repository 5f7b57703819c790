"""Simulate short runs in one fork, and check them before they are stored.

A fork for each run can take longer than the run. With `isolation=shared`, the model's process restores a
fork after a run, and uses it again (`user_models/model_process/sharing`). The driver says for how long that
is tried (`tasks/execution/fork_sharing.py`). This module is the worker's part. It forms *groups* of runs:

1. It simulates runs in the shared fork for up to `GROUP_SECONDS`, and holds back their segments.
2. It repeats the last of them in a new fork. That finds state in compiled code, which the fork cannot see.
3. If both give the same, it passes the group on. Otherwise it simulates the whole group again, with a fork
   for each run, and tells the driver to stop the sharing.

A failure in the shared fork never counts. The run is simulated again in a fork of its own, so an exception,
a crash or a limit is charged exactly as without sharing, and the runs before it are kept. The same happens
to a run that turns out to be long, or that is about to do something that must not happen twice.

For example, in a batch of 1,000 runs of 10 ms, the runs 500 and 1,000 are simulated twice. If run 700
crashes, run 699 is repeated, the runs 501 to 699 are passed on, and run 700 crashes again on its own.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from itertools import chain
from typing import Any

from quorumlab.sim_core.errors import QuorumlabError
from quorumlab.sim_core.model_interface.shared_forks import SharedForks
from quorumlab.sim_core.runs.run_files import PRINTED, FilePart
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, SharingReport

GROUP_SECONDS = 5.0
"""This is the most work that a kill can lose, and the longest that the progress display stands still."""
MAX_RUN_SECONDS = 4.0
"""The first run also waits while the model's process records its objects, which can take 2 s."""
MAX_GROUP_BYTES = 64 << 20
MIN_RUNS_PER_FAILURE = 10
"""If failures are more frequent, trying each run twice costs more than the sharing saves."""
DIFFERS = "a run gave other results when it was repeated in a new fork"
NOT_REPEATED = "a run could not be repeated in a new fork"

Advance = Callable[[RunSpec, str], Generator[Any]]
"""Simulates a run from step 0 with a value of `ExecutionOptions.sharing`, and yields its items."""
Group = list[tuple[RunSpec, list[Any]]]
"""Runs with the items that are held back."""


def may_share(spec: RunSpec, checkpoint: bytes | None) -> bool:
    """Return whether a job is an ordinary run that the driver wants in a shared fork."""
    return spec.may_share_fork and checkpoint is None and not spec.is_checked


def simulate_sharing(
    specs: Sequence[RunSpec], advance: Advance, take: Callable[[str], bool]
) -> Iterator[Any]:
    """Yield the items of runs, of which as many as possible share a fork.

    Args:
        specs: The runs, for which `may_share` holds.
        advance: Simulates one run.
        take: Reserves a run by its key, or returns False if it was left to another worker.
    """
    waiting = (spec for spec in specs if take(spec.run_key))
    obstacle = _obstacle_to(specs[0])
    again: list[RunSpec] = []
    while obstacle is None:
        held, failed = _simulate_group(waiting, advance)
        if not held and not failed:
            return
        report = _check(held, advance) if held else SharingReport()
        if report.obstacle is not None:
            obstacle = report.obstacle
            again = [spec for spec, _ in held] + failed
            break
        checked = (item for _, items in held for item in items)
        alone = (item for spec in failed for item in advance(spec, ""))
        yield from _with_report(chain(checked, alone), report)
        obstacle = _obstacle_to(specs[0])
        if failed and len(held) < MIN_RUNS_PER_FAILURE:
            break
    rest = (item for spec in chain(again, waiting) for item in advance(spec, ""))
    yield from rest if obstacle is None else _with_report(rest, SharingReport(obstacle=obstacle))


def _obstacle_to(spec: RunSpec) -> str | None:
    try:
        return SharedForks.of(spec.model).obstacle_to_sharing(spec.config)
    except QuorumlabError:  # each run then reports why
        return "the model cannot be loaded"


def _simulate_group(waiting: Iterator[RunSpec], advance: Advance) -> tuple[Group, list[RunSpec]]:
    """Return the next group, and the run whose failure has ended it, if there is one."""
    held: Group = []
    n_bytes = 0
    end = time.monotonic() + GROUP_SECONDS
    for spec in waiting:
        items = _attempt(spec, advance, "shared")
        if items is None:
            return held, [spec]
        held.append((spec, items))
        n_bytes += sum(map(_size_of, items))
        if n_bytes > MAX_GROUP_BYTES or time.monotonic() > end or _obstacle_to(spec) is not None:
            break
    return held, []


def _attempt(spec: RunSpec, advance: Advance, sharing: str) -> list[Any] | None:
    """Return all items of a run, or None if it has failed, or is too long or too large to hold back."""
    limited = replace(spec, max_seconds=min(spec.max_seconds, MAX_RUN_SECONDS))
    items = []
    n_bytes = 0
    with closing(advance(limited, sharing)) as coming:
        for item in coming:
            n_bytes += _size_of(item)
            if n_bytes > MAX_GROUP_BYTES or not isinstance(item, (Segment, FilePart)):
                return None
            items.append(item)
    return items


def _check(held: Group, advance: Advance) -> SharingReport:
    """Repeat the last run of a group in a new fork."""
    spec, items = held[-1]
    repeated = _attempt(spec, advance, "alone")
    if repeated is None:
        return SharingReport(obstacle=NOT_REPEATED)
    if _results_of(repeated) != _results_of(items):
        return SharingReport(obstacle=DIFFERS)
    return SharingReport(len(held))


def _results_of(items: Sequence[Any]) -> list[object]:
    """Return what a run has given. The hash covers its steps. What it prints may include the time."""
    last = _segments(items)[-1]
    files = {name: content for name, content in last.files.items() if name != PRINTED}
    parts = [item.content for item in items if type(item) is FilePart]
    return [last.head, last.metrics, last.details.get("categories"), files, parts]


def _with_report(items: Iterable[Any], report: SharingReport) -> Iterator[Any]:
    """Yield the items, with the report in the last segment of the first run."""
    is_sent = False
    for item in items:
        if isinstance(item, Segment) and item.is_last and not is_sent:
            is_sent = True
            yield replace(item, resources=replace(item.resources, sharing=report))
        else:
            yield item


def _segments(items: Sequence[Any]) -> list[Segment]:
    return [item for item in items if isinstance(item, Segment)]


def _size_of(item: Any) -> int:
    if isinstance(item, FilePart):
        return len(item.content)
    return item.n_bytes if isinstance(item, Segment) else 0
