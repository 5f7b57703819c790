"""Count each measurement of time or memory once, however many runs share it.

Replicates that advance together in a batch get equal shares of one measured time. Runs in one
process have the same peak memory, until one of them exceeds it. Ten such runs look like ten
measurements without any noise, so the slightest difference between two points would be significant.

The ledger does not record which runs share a measurement. However, clocks are so precise that equal
stored values identify such runs, even in old ledgers. For example, the times 1.3, 1.3, 1.3, 1.7 and
1.7 are two measurements, and `per_measurement` returns two runs for the tests instead of five.
"""

from __future__ import annotations

import math
from collections.abc import Hashable, Sequence
from dataclasses import replace
from itertools import pairwise
from statistics import fmean

from quorumlab.sim_core.results.events import are_events
from quorumlab.sim_core.results.records.metric_columns import MetricColumns, RunMetrics
from quorumlab.sim_core.results.records.record import RunRecord, meanings_of
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.settings.metrics.expressions import parse_threshold
from quorumlab.sim_core.settings.metrics.names import COST, RESOURCES

PEAK = "peak_rss_mb"
NEGLIGIBLE = 0.1
"""Resources in a cost are ignored if they vary by less than this share of each gap.

A gap is the difference between the mean costs of two points.
"""


def resources_behind(records: Sequence[RunRecord], metric: str) -> set[str]:
    """Return the measures of time and memory that a metric, a threshold or a cost is made of."""
    parts = meanings_of(records).cost_parts if _subject(metric) == COST else [metric]
    return set(map(_subject, parts)).intersection(RESOURCES)


def _subject(metric: str) -> str:
    threshold = parse_threshold(metric)
    return metric if threshold is None else threshold.metric


def is_measured(records: Sequence[RunRecord], metric: str) -> bool:
    """Return whether points may differ in a metric only because of measured time or memory."""
    if not resources_behind(records, metric) or not any(run.stored.ledger_head for run in records):
        return False
    if metric != COST:
        return True
    runs = [run for run in records if _has_value(run, COST)]
    points = dict[str, list[RunRecord]]()
    for run in runs:
        points.setdefault(run.label, []).append(run)
    means = sorted(_mean(point_runs, COST) for point_runs in points.values())
    gap = min((high - low for low, high in pairwise(means)), default=0.0)
    costs = [run.timing.cost for run in runs] or [0.0]
    return max(costs) - min(costs) >= NEGLIGIBLE * gap


def shared_measurements(
    records: Sequence[RunRecord], metric: str
) -> dict[str, list[list[RunRecord]]]:
    """Return the runs grouped by measurement, for the points with shared measurements."""
    if not is_measured(records, metric):
        return {}
    names = [PEAK] if PEAK in resources_behind(records, metric) else ["wall_seconds", "cpu_seconds"]
    points: dict[str, list[RunRecord]] = {}
    for run in records:
        if _has_value(run, metric):
            points.setdefault(run.label, []).append(run)
    shared = {}
    for label, runs in points.items():
        readings = list(
            zip(*([run.metrics.get(name) for run in runs] for name in names), strict=True)
        )
        if len(set(readings)) < len(runs):
            groups: dict[Hashable, list[RunRecord]] = {}
            for reading, run in zip(readings, runs, strict=True):
                groups.setdefault(reading, []).append(run)
            shared[label] = list(groups.values())
    return shared


def per_measurement(records: Sequence[RunRecord], metric: str) -> Sequence[RunRecord]:
    """Return one run for each measurement of a metric, or `records` itself if none is shared.

    These runs get a seed that no other point has, since they are not paired. Their values keep the
    spread of the measurements, and are centred on the mean of all runs, which the tables show.
    """
    shared = shared_measurements(records, metric)
    if not shared:
        return records
    kept = [run for run in records if run.label not in shared or not _has_value(run, metric)]
    seeds = {label: -number for number, label in enumerate(shared, 1)}
    columns = MetricColumns()

    def unpaired(run: RunRecord, place: int, metrics: RunMetrics) -> RunRecord:
        seed = seeds[run.label]
        return replace(run, seed=seed, replicate=place, seed_is_given=False, metrics=metrics)

    kept = [
        unpaired(run, index, run.metrics) if run.label in shared else run
        for index, run in enumerate(kept)
    ]
    for groups in shared.values():
        values = [_mean(runs, metric) for runs in groups]
        overall = fmean(values, [len(runs) for runs in groups])
        shift = 0.0 if are_events(values) else overall - fmean(values)
        for runs, value in zip(groups, values, strict=True):
            kept.append(unpaired(runs[0], len(kept), columns.add({metric: value + shift})))
    return kept


def _has_value(run: RunRecord, metric: str) -> bool:
    value = run.metrics.get(metric)
    return run.state == State.FINISHED and value is not None and math.isfinite(value)


def _mean(runs: Sequence[RunRecord], metric: str) -> float:
    return sum((run.metrics[metric] or 0.0) for run in runs) / len(runs)
