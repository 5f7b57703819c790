"""Decide how many replicates each point gets under `experiment.until`.

There are two rules. With a target width, a point gets further batches of replicates until the 95 %
interval of each metric is narrow enough, or until it has the maximum. With `best`, a point gets them
while it can still be the best one (`sim_core.inference.selection`).

For example, take batches of 10, `half_width=0.5`, and a metric with a standard deviation of 1. The
half-width is about 0.72 after 10 replicates and 0.47 after 20, so the point stops at 20.

The rule starts from the first batch each time, and only looks at the replicates 0 to n - 1 once all of
them have a result. Looking at whatever has finished would favour fast runs, and would make the decision
depend on interruptions and on the order in which runs end.

A point without a mean gets no further replicates, since they could not give it one.

Such rules tend to stop slightly early, because a sample whose spread is small by chance stops first
(Chow & Robbins 1965; Law & Kelton 1982). docs/guides/answers.md says what that means for users.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from quorumlab.sim_core.inference.selection import Race, Selection, race_of, select_best
from quorumlab.sim_core.results.events import ROUNDING, are_many
from quorumlab.sim_core.results.means.intervals import Interval, interval
from quorumlab.sim_core.results.means.survivors import LOST, has_mean
from quorumlab.sim_core.results.records.metric_columns import RunMetrics
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.settings.design import UntilConfig
from quorumlab.sim_core.settings.metrics.meanings import Direction, Meanings, directed


@dataclass(frozen=True)
class Stop:
    """The state of the stopping rule for one point."""

    replicates: int
    reached: bool
    """Whether all intervals are narrow enough, or the point has won or lost.

    If not, the point has hit `maximum` or is still running.
    """
    half_widths: dict[str, float | None]
    """Half-width of each metric's interval, or None with fewer than two values."""


def is_narrow(found: Interval, until: UntilConfig) -> bool:
    """Return whether an interval meets the target width.

    >>> found = interval([0.8, 0.9, 1.0])
    >>> until = UntilConfig(metrics=["f1"], half_width=0.3)
    >>> is_narrow(found, until), is_narrow(found, UntilConfig(metrics=["f1"], relative=0.1))
    (True, False)
    """
    half = found.half_width
    if half is None or found.mean is None:
        return False
    if (found.sd or 0.0) <= ROUNDING * abs(found.mean) and not are_many(found.n):
        return False  # equal values may only mean that a rare outcome has not occurred yet
    by_width = until.half_width is not None and half <= until.half_width
    return by_width or (until.relative is not None and half <= until.relative * abs(found.mean))


def stop_of(ended: Sequence[RunMetrics], until: UntilConfig, meanings: Meanings) -> Stop:
    """Evaluate the stopping rule on the metrics of a point's replicates. A lost run has none."""
    intervals = {}
    for name in directed(until.metrics):
        values = [metrics.get(name) for metrics in ended]
        intervals[name] = interval(values if has_mean(values, name, meanings) else [])
    return Stop(
        replicates=sum(map(bool, ended)),
        reached=all(is_narrow(found, until) for found in intervals.values()),
        half_widths={name: found.half_width for name, found in intervals.items()},
    )


def counts_so_far(
    records: Sequence[RunRecord], n_points: int, until: UntilConfig, batch: int
) -> list[int]:
    """Return how many replicates each point should have, given the results so far.

    A point gets another batch only after all its earlier replicates have a result.

    `batch` replicates are added at a time.
    """
    if (race := race_of(until, batch)) is not None:
        return _selection(records, n_points, race).counts
    known: list[dict[int, RunMetrics]] = [{} for _ in range(n_points)]
    for record in records:
        if record.state == "finished":
            known[record.point_index][record.replicate] = record.metrics
    meanings = meanings_of(records)
    return [_count_so_far(summaries, until, batch, meanings) for summaries in known]


def _selection(records: Sequence[RunRecord], n_points: int, race: Race) -> Selection:
    ((name, better),) = directed([race.metric]).items()
    sign = 1 if (better or meanings_of(records).of(name).better) == Direction.HIGHER else -1
    scores: list[dict[int, float]] = [{} for _ in range(n_points)]
    for record in records:
        if record.state == "finished":
            value = record.metrics.get(name)
            scores[record.point_index][record.replicate] = (
                math.nan if value is None else sign * value
            )
    return select_best(scores, race)


def _count_so_far(
    summaries: Mapping[int, RunMetrics], until: UntilConfig, batch: int, meanings: Meanings
) -> int:
    n = until.minimum or batch
    while n < until.maximum and all(replicate in summaries for replicate in range(n)):
        finished = [summaries[replicate] for replicate in range(n)]
        if stop_of(finished, until, meanings).reached or _is_hopeless(finished, until, meanings):
            break
        n = min(n + (until.step or batch), until.maximum)
    return n


def _is_hopeless(finished: Sequence[RunMetrics], until: UntilConfig, meanings: Meanings) -> bool:
    """Return whether a mean is infinite or missing, so that no further replicate can make it precise."""
    for name in directed(until.metrics):
        values = [metrics.get(name) for metrics in finished]
        is_missing = not (has_mean(values, name, meanings) or meanings.skips_missing(name))
        if is_missing or any(math.isinf(value or 0.0) for value in values):
            return True
    return False


def stops_of(
    records: Sequence[RunRecord], labels: Sequence[str], until: UntilConfig | None, batch: int
) -> dict[str, Stop]:
    """Evaluate the stopping rule for each point. Return an empty dict if there is no rule."""
    if until is None:
        return {}
    ended: dict[str, list[RunMetrics]] = {label: [] for label in labels}
    for record in records:
        if record.state == "finished" or record.state in LOST:
            ended[record.label].append({} if record.state in LOST else record.metrics)
    if (race := race_of(until, batch)) is not None:
        selection = _selection(records, len(labels), race)
        undecided = set(selection.remaining if len(selection.remaining) > 1 else ())
        return {
            x: Stop(sum(map(bool, ended[x])), k not in undecided, {}) for k, x in enumerate(labels)
        }
    meanings = meanings_of(records)
    return {label: stop_of(runs, until, meanings) for label, runs in ended.items()}
